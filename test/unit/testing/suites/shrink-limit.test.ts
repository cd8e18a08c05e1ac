// Shrinking ends at a limit of counts, and a failure says if it reached that limit.
// @module-tag slow
import * as fc from 'fast-check'
import { createStateMachine } from 'helios-raft'
import { simulate, testStateMachine, type WorkloadStep } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { caseOutcome } from '../states/harness.js'

const CUT_SHORT = /shrinking stopped at its limit/i
const MAX_APPLY_COUNT = 200_000

const command = fc.record({ owner: fc.constantFrom('a', 'b', 'c'), size: fc.constantFrom(1, 2) })

/** Returns a factory whose `apply` throws at the command with this number, and counts its calls. */
function throwingAt(commandCount: number): { readonly create: () => any; readonly calls: { count: number } } {
  const calls = { count: 0 }
  const create = (): unknown =>
    createStateMachine({
      initialState: { count: 0 },
      apply(state) {
        // Beyond the maximum, the mistake disappears, so that unlimited shrinking fails the test and doesn't hang it.
        if (++calls.count <= MAX_APPLY_COUNT && ++state.count >= commandCount) throw new Error('full')
      },
    })
  return { create, calls }
}

const order = fc.record({
  item: fc.constantFrom('bolts', 'nuts', 'nails'),
  by: fc.integer({ min: -1000, max: 1000 }),
  note: fc.string(),
})

/** Counts about one in seven orders. */
function countingRareCommands() {
  return createStateMachine({
    initialState: { count: 0 },
    apply(state, { item, by }: { item: string; by: number }) {
      if (item === 'nuts' && by > 100) state.count += 1
    },
  })
}

function messageOf(check: Promise<unknown>): Promise<string> {
  return check.then(
    () => 'passed',
    (error: Error) => error.message,
  )
}

describe('the limit on shrinking', () => {
  it.each([50, 75])(
    'testStateMachine reports a mistake that needs %i commands, and that it stopped shrinking',
    async (count) => {
      const { create, calls } = throwingAt(count)
      const message = await messageOf(testStateMachine(create, { command, seed: 7 }))
      expect(calls.count).toBeLessThan(MAX_APPLY_COUNT)
      expect(message).toMatch(CUT_SHORT)
      expect(message).not.toContain('passed when it ran again')
      expect(/counterexample.*/.exec(message)?.[0].match(/owner/g)).toHaveLength(count)
    },
  )

  it('testStateMachine stops shrinking a short log of large commands, at the same point for the same seed', async () => {
    const create = (): any =>
      createStateMachine({
        initialState: {},
        apply(_, numbers: number[]) {
          if (new Set(numbers).size === numbers.length) throw new Error('no duplicate')
        },
      })
    const large = fc.array(fc.nat(), { minLength: 100, maxLength: 100 })
    const failure = (): Promise<string> => messageOf(testStateMachine(create, { command: large, seed: 7 }))
    const message = await failure()
    expect(message).toMatch(CUT_SHORT)
    expect(await failure()).toBe(message)
  })

  it.each([
    { count: 8, seed: 2, usesFolder: false },
    { count: 8, seed: 3, usesFolder: false },
    { count: 3, seed: 2, usesFolder: true },
  ])(
    'testStateMachine fully shrinks a mistake that needs $count rare commands (seed $seed, folder: $usesFolder)',
    async ({ count, seed, usesFolder }) => {
      const create = (context?: { readonly folder: string }): object => {
        if (usesFolder) expect(context?.folder).toBeDefined()
        return countingRareCommands()
      }
      const invariant = ({ state }: ReturnType<typeof countingRareCommands>): boolean => state.count < count
      const message = await caseOutcome('the invariant holds', create, {
        command: order,
        seed,
        numRuns: 100,
        invariant,
      })
      const smallest = { atMs: 0, command: { item: 'nuts', by: 101, note: '' } }
      expect(message).toContain(`times: ${JSON.stringify(Array(count).fill(smallest))}`)
      expect(message).not.toMatch(CUT_SHORT)
    },
  )

  it('testStateMachine removes all needless commands even if the limit keeps it from simplifying the others', async () => {
    const invariant = ({ state }: ReturnType<typeof countingRareCommands>): boolean => state.count < 14
    const options = { command: order, seed: 2, numRuns: 100, invariant }
    const message = await caseOutcome('the invariant holds', countingRareCommands, options)
    expect(message).toMatch(CUT_SHORT)
    expect(message.match(/"item"/g)).toHaveLength(14)
  })

  it("inputs that the user's code skips with fc.pre don't start the limit, so a case makes all its runs", async () => {
    const numRuns = 4_000
    let instanceCount = 0
    const create = (): object => {
      instanceCount += 1
      return createStateMachine({ initialState: {}, apply() {} })
    }
    let digestCount = 0
    const digest = (): void => fc.pre(++digestCount > 1)
    expect(await caseOutcome('two instances that apply one log', create, { numRuns, digest })).toBe('passed')
    expect(instanceCount).toBeGreaterThan(2 * numRuns)
  })

  it('testStateMachine mentions no limit if shrinking finished', async () => {
    const message = await messageOf(testStateMachine(throwingAt(2).create, { command, seed: 7 }))
    expect(message).toContain('[{"owner":"a","size":1},{"owner":"a","size":1}]')
    expect(message).not.toMatch(CUT_SHORT)
  })

  it.each([
    [2, false],
    [150, true],
  ])('for a mistake that needs %i commands, whether simulate reports its limit is %s', async (count, isCutShort) => {
    const workload = Array.from({ length: count + 5 }, (_, at): WorkloadStep<number> => {
      return { atMs: 10 * at, client: 0, on: 'any', action: { type: 'propose', command: 1 } }
    })
    const message = await messageOf(simulate({ stateMachine: throwingAt(count).create, workload, seed: 1 }))
    expect(message).toContain('full')
    expect(CUT_SHORT.test(message)).toBe(isCutShort)
  })
})
