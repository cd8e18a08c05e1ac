// `raft-commands.long.test.ts` has more runs, and a test of shrinking.
import fc from 'fast-check'
import { raftCommands } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { type Add, Counter } from './machines.js'
import { apply, arbitraries, check, command, type Model, run } from './sums.js'

describe('raftCommands', { timeout: 360_000 }, () => {
  it('a correct state machine passes the model-based test (raftCommands) under crashes, partitions, pauses and lossy links', async () => {
    const { failed, errorInstance } = await run(() => new Counter(), { numRuns: 8 })
    expect(errorInstance).toBeNull()
    expect(failed).toBe(false)
  })

  it("the model-based test (raftCommands) runs the `check` callback at the end, catching a wrong state that no command's result reveals", async () => {
    class Secretive extends Counter {
      override readonly apply = ({ add }: Add): number => {
        this.sum += add === 7 ? 8 : add
        return 0
      }
    }
    const silent = (model: Model, add: Add): number => apply(model, add) * 0
    const commands = raftCommands<Add, number, Model>({ command, check, apply: silent })
    // With only proposals, the states are compared only at the end.
    const { counterexample, errorInstance } = await run(() => new Secretive(), { commands: commands.slice(0, 2) })
    // fast-check always keeps the last command when shrinking.
    const shrunk = [...(counterexample?.[0] ?? [])].map(String)
    expect(shrunk[0]).toMatch(/^propose\(\{"add":7\}\) on/)
    expect(shrunk.length).toBeLessThanOrEqual(2)
    expect(String(errorInstance)).toMatch(
      /n\d has applied all that is committed, but the sum is (8|9), the model says (7|8)/,
    )
  })

  it('each fast-check command from raftCommands prints as a readable call, such as propose(...) or inject(...)', () => {
    const texts = fc.sample(fc.commands(arbitraries(), { size: 'max', maxCommands: 40 }), { seed: 1, numRuns: 20 })
    const shapes = new Set(texts.flatMap((commands) => [...commands].map((one) => /^\w+\(/.exec(String(one))?.[0])))
    expect(shapes).toEqual(new Set(['propose(', 'read(', 'advance(', 'compare(', 'inject(']))
    const injected = texts.flatMap((commands) => [...commands].map(String).filter((text) => text.startsWith('inject')))
    for (const text of injected) expect(JSON.parse(text.slice('inject('.length, -1))).toHaveProperty('type')
  })

  it('raftCommands rejects an unknown fault type', () => {
    const faults = ['melt'] as unknown as ['crash']
    expect(() => raftCommands({ command, apply, check, faults })).toThrow(/unknown fault 'melt' in faults: use crash/)
  })
})
