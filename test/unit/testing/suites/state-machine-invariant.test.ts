// Checks the option `invariant` of testStateMachine, which finds the mistakes that every node makes alike.
import * as fc from 'fast-check'
import { type ApplyContext, combine, createStateMachine } from 'helios-raft'
import { simulate, testStateMachine } from 'helios-raft/testing'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Bank, outcomeOf, payment } from './disk-machines.js'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const SEATS = 3
const customer = fc.constantFrom('ann', 'ben')

/** A box office whose holds expire. A faulty one then forgets to free the seat. */
const officeOf = (holdMs: number, isFaulty: boolean) => () =>
  createStateMachine({
    initialState: { free: SEATS, holds: new Map<string, number>() },
    apply(state, name: string, { timestamp }) {
      for (const [holder, until] of state.holds) {
        if (until > timestamp) continue
        state.holds.delete(holder)
        if (!isFaulty) state.free += 1
      }
      if (state.holds.has(name)) return
      state.free -= 1
      state.holds.set(name, timestamp + holdMs)
    },
  })
type Office = ReturnType<ReturnType<typeof officeOf>>
const correct = officeOf(MINUTE_MS, false)

function keepsSeats({ state }: Office): void {
  if (state.free + state.holds.size !== SEATS) throw new Error('seats were lost')
}

const outcome = (create: () => object, invariant: (machine: never, context: ApplyContext) => unknown, more = {}) =>
  outcomeOf('the invariant holds', create, { command: customer, invariant, numRuns: 20, ...more })

describe('the invariant of testStateMachine', () => {
  it.each([300, 30_000, 15 * MINUTE_MS, DAY_MS / 2, 14 * DAY_MS, 365 * DAY_MS])(
    'an invariant finds a faulty expiry after %i ms',
    { tags: 'slow' },
    async (holdMs) => {
      expect(await outcome(officeOf(holdMs, true), keepsSeats, { numRuns: 100 })).toContain('seats were lost')
    },
  )

  it("a broken invariant is reported with the user's message, the smallest log with its times, and the seed", async () => {
    const lines = (await outcome(officeOf(60 * MINUTE_MS, true), keepsSeats)).split('\n')
    expect(lines).toEqual([
      'the invariant does not hold after command 2: seats were lost',
      expect.stringContaining('contract: '),
      expect.stringMatching(/: \[\{"atMs":0,"command":"ann"\},\{"atMs":3600000,"command":"ann"\}\]$/),
      expect.stringContaining('seed: 7 }'),
    ])
  })

  it.each([1, 2, 3, 4, 5, 6, 7, 8])(
    'a faulty expiry shrinks to two commands with seed %i',
    { tags: 'slow' },
    async (seed) => {
      expect(await outcome(officeOf(15 * MINUTE_MS, true), keepsSeats, { seed })).toContain('after command 2:')
    },
  )

  it('a new bug that breaks the invariant is not reported as a rule that needs a version', {
    tags: 'slow',
  }, async () => {
    const options = { command: customer, invariant: keepsSeats, previous: correct, seed: 1, numRuns: 10 }
    await expect(testStateMachine(officeOf(MINUTE_MS, true), options)).rejects.toThrow('seats were lost')
  })

  it('one invariant serves testStateMachine and simulate, and passes on a correct state machine', {
    tags: 'slow',
  }, async () => {
    await testStateMachine(correct, { command: customer, invariant: keepsSeats, seed: 1, numRuns: 5 })
    const workload = [{ atMs: 3_000, client: 0, on: 'any', action: { type: 'propose', command: 'ann' } }] as const
    await simulate({ stateMachine: correct, workload, invariant: keepsSeats, seed: 1 })
  })

  it('the invariant gets the context of the last apply, at each version, and is not called for a refused command', {
    tags: 'slow',
  }, async () => {
    const versions = new Set<unknown>()
    const create = () =>
      createStateMachine({
        version: 2,
        initialState: { last: {} },
        beforePropose(name: string) {
          if (name === 'ben') throw new Error('refused')
          return name
        },
        apply: (state, _name: string, context) => void Object.assign(state.last, context),
      })
    const invariant = ({ state }: ReturnType<typeof create>, context: ApplyContext) => {
      versions.add(context.version)
      expect(context).toEqual(state.last)
    }
    expect(await outcome(create, invariant)).toBe('passed')
    expect(versions).toEqual(new Set([1, 2]))
  })

  it('an invariant that fails only on a restored state machine blames the snapshot or the restore', async () => {
    const create = () => {
      const office = correct()
      const restore: Office['restore'] = async (chunks, meta) => {
        await office.restore(chunks, meta)
        office.state.free = SEATS
      }
      return { ...office, restore }
    }
    expect(await outcome(create, keepsSeats)).toMatch(/^the invariant .+ `snapshot` and `restore`.*: seats were lost/)
  })

  it('an asynchronous invariant is awaited, and reads a state on disk among combined parts', {
    tags: 'slow',
  }, async () => {
    const create = () => combine({ bank: new Bank(), office: correct() })
    const command = fc.record({ part: fc.constant('bank'), command: payment })
    const below =
      (limit: number) =>
      async ({ parts }: ReturnType<typeof create>) => {
        await Promise.resolve()
        if (new Map(parts.bank.balances()).size >= limit) throw new Error('too many accounts')
      }
    expect(await outcome(create, below(4), { command, numRuns: 5 })).toBe('passed')
    expect(await outcome(create, below(2), { command })).toContain('after command 2: too many accounts')
  })

  it('an invariant that returns false fails, with the advice to throw', async () => {
    expect(await outcome(correct, () => false)).toMatch(/after command 1: it returned false.+throw.+`simulate`/)
  })

  it('an invariant that calls fc.pre fails with a reason, although that error has no message', async () => {
    expect(await outcome(correct, () => fc.pre(false))).toMatch(/after command 1: it threw an error without a message/)
  })

  it('an invariant that changes the state fails', async () => {
    const invariant = ({ state }: Office) => void (state.free += 1)
    expect(await outcome(correct, invariant)).toMatch(/^the invariant must only read the state/)
  })

  it('an invariant that reads the wall clock causes a warning, and one that only asserts does not', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    await outcome(correct, ({ state }: Office) => expect(state.free).toBeLessThan(SEATS), { numRuns: 3 })
    expect(warn).not.toHaveBeenCalled()
    await outcome(correct, () => Date.now(), { numRuns: 3 })
    expect(warn.mock.calls.map(([text]) => text)).toEqual([
      expect.stringMatching(/invariant reads the wall clock \(Date\.now\).+`context\.timestamp`/),
    ])
  })

  it('testStateMachine refuses an invariant that is not a function', async () => {
    const tested = testStateMachine(correct, { command: customer, invariant: true as never })
    await expect(tested).rejects.toThrow(/^invariant is true/)
  })
})
