// Shrinking ends at a limit of counts, and a failure says if it reached that limit.
import fc from 'fast-check'
import { createStateMachine } from 'helios-raft'
import { simulate, testStateMachine, type WorkloadStep } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'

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

function messageOf(check: Promise<unknown>): Promise<string> {
  return check.then(
    () => 'passed',
    (error: Error) => error.message,
  )
}

describe('the limit on shrinking', { tags: 'slow' }, () => {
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
