// Checks that one bug in a state machine gives one failure under a test runner, in whichever order it runs the cases.
import * as fc from 'fast-check'
import { createStateMachine } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { describe, expect, it, test } from 'vitest'

interface Case {
  readonly name: string
  readonly body: (context?: unknown) => Promise<void>
}

const ALL_NODES = 'all nodes hold the same state'
const CLOCK_ADVICE = /^failed: `apply` reads the wall clock.+use `context.timestamp`/

const machineOf = (read: () => number) => () =>
  createStateMachine({ initialState: { at: 0 }, apply: (state, _command: number) => (state.at = read()) })
const readsClock = machineOf(() => Date.now())
const OPTIONS = { command: fc.constant(1), seed: 1, numRuns: 5 }

async function casesOf(create: typeof readsClock): Promise<Case[]> {
  const cases: Case[] = []
  await testStateMachine(create, OPTIONS, (name, body) => cases.push({ name, body }))
  return cases
}

const named = (cases: readonly Case[], part: string) => cases.find(({ name }) => name.includes(part)) as Case

/** Runs a case as node:test does, whose `skip` returns. */
async function outcomeOf({ body }: Case): Promise<string> {
  const context = {
    outcome: 'passed',
    skip() {
      this.outcome = 'skipped'
    },
  }
  return await body(context).then(
    () => context.outcome,
    (error: Error) => `failed: ${error.message}`,
  )
}

async function inTurn(cases: readonly Case[], run = outcomeOf): Promise<string[]> {
  const outcomes: string[] = []
  for (const each of cases) outcomes.push(await run(each))
  return outcomes
}

describe('testStateMachine after a failure', () => {
  it('a clock in apply fails one case, and all later cases are skipped', async () => {
    const cases = await casesOf(readsClock)
    const outcomes = (await inTurn(cases)).slice(cases.indexOf(named(cases, ALL_NODES)))
    expect(outcomes).toEqual([expect.stringMatching(CLOCK_ADVICE), ...outcomes.slice(1).map(() => 'skipped')])
  })

  it("a diagnosis has no cause that repeats it, and an invariant's failure has the user's error as its cause", async () => {
    const diagnosis = await named(await casesOf(readsClock), ALL_NODES)
      .body()
      .catch((error: unknown) => error)
    expect(diagnosis).toBeInstanceOf(Error)
    expect(diagnosis).not.toHaveProperty('cause')
    const thrown = new Error('broken')
    const invariant = () => Promise.reject(thrown)
    const cases: Case[] = []
    await testStateMachine(readsClock, { ...OPTIONS, invariant }, (name, body) => cases.push({ name, body }))
    await expect(named(cases, 'the invariant holds').body()).rejects.toHaveProperty('cause', thrown)
  })

  it('concurrent cases report only the first failure in the order of the suite', { tags: 'slow' }, async () => {
    const outcomes = await Promise.all((await casesOf(readsClock)).map(outcomeOf))
    expect(outcomes.filter((each) => each.startsWith('failed'))).toEqual([expect.stringMatching(CLOCK_ADVICE)])
  })

  it('a case that runs alone fails by itself, and does not hide a clearer case that runs later', async () => {
    const cases = await casesOf(readsClock)
    expect(await outcomeOf(named(cases, 'apply reads no clock'))).toMatch(/^failed: apply read the wall clock/)
    expect(await outcomeOf(named(cases, ALL_NODES))).toMatch(CLOCK_ADVICE)
  })

  it('a failed case runs again when it is retried, and later cases run once it has passed', async () => {
    let read = () => Date.now()
    const cases = await casesOf(machineOf(() => read()))
    const first = named(cases, ALL_NODES)
    const later = named(cases, 'apply reads no clock')
    expect(await inTurn([first, first])).toEqual([1, 2].map(() => expect.stringMatching(CLOCK_ADVICE)))
    read = () => 1
    expect(await inTurn([first, later])).toEqual(['passed', 'passed'])
  })

  it('a failure skips nothing in another suite', async () => {
    await outcomeOf(named(await casesOf(readsClock), ALL_NODES))
    expect(await outcomeOf(named(await casesOf(machineOf(() => 1)), 'apply reads no clock'))).toBe('passed')
  })

  it('under a runner that cannot skip, later cases run, and those that fail only refer to the first', async () => {
    const cases = await casesOf(readsClock)
    const chosen = [ALL_NODES, 'apply reads no clock', 'does not modify'].map((part) => named(cases, part))
    expect(await inTurn(chosen, ({ body }) => outcomeOf({ name: '', body: () => body() }))).toEqual([
      expect.stringMatching(CLOCK_ADVICE),
      `failed: fix the failure of '${ALL_NODES}' first`,
      'passed',
    ])
  })

  it('a case declares no parameter, which Jest and Mocha would take for a callback, and skips through `this`', async () => {
    const cases = await casesOf(readsClock)
    expect(cases.filter(({ body }) => body.length > 0)).toEqual([])
    await outcomeOf(named(cases, ALL_NODES))
    const { body } = named(cases, 'does not modify')
    expect(await outcomeOf({ name: '', body: (context) => body.call(context) })).toBe('skipped')
  })
})

describe('testStateMachine with a vitest test that has fixtures, and so parses the parameters of each case', () => {
  void testStateMachine(
    machineOf(() => 1),
    { ...OPTIONS, numRuns: 1 },
    test.extend({ port: 1 }),
  )
})

describe('a digest that differs after a restore', () => {
  it.each([ALL_NODES, 'a snapshot of any moment'])('the case "%s" suspects `restore` as well', async (part) => {
    const create = () => {
      const machine = machineOf(() => 1)()
      let count = 0
      const apply: typeof machine.apply = (command, context) => {
        count += 1
        return machine.apply(command, context)
      }
      return { ...machine, apply, digest: () => String(count) }
    }
    expect(await outcomeOf(named(await casesOf(create), part))).toMatch(
      /either `snapshot` and `restore` .+ or `digest`/,
    )
  })
})
