import { raftCommands } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { type Add, Counter, WrongCounter } from './machines.js'
import { apply, check, command, type Model, run } from './sums.js'

describe('raftCommands', { timeout: 360_000 }, () => {
  it('a correct state machine passes the model-based test (raftCommands) under crashes, partitions, pauses and lossy links', async () => {
    const { failed, errorInstance } = await run(() => new Counter())
    expect(errorInstance).toBeNull()
    expect(failed).toBe(false)
  })

  it('a correct state machine passes the model-based test (raftCommands) with a custom list of node, network and disk faults', async () => {
    const faults = ['crash', 'restart', 'stop', 'cut', 'reset', 'heal', 'failWrite', 'hangDisk', 'slowDisk'] as const
    const commands = raftCommands<Add, number, Model>({ command, apply, check, faults })
    const { failed, errorInstance } = await run(() => new Counter(), { commands, seed: 2 })
    expect(errorInstance).toBeNull()
    expect(failed).toBe(false)
  })

  it('the model-based test (raftCommands) catches a state machine bug that affects all nodes equally, and shrinks the counterexample', async () => {
    const { counterexample, errorInstance } = await run(() => new WrongCounter())
    const commands = [...(counterexample?.[0] ?? [])].map(String)
    expect(commands).toHaveLength(5)
    for (const text of commands) expect(text).toMatch(/^propose\(\{"add":1\}\) on n[123]$/)
    expect(String(errorInstance)).toMatch(/propose\(\{"add":1\}\) returned 6, but the model gives 5/)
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
    // Generate only proposals, so that the states are compared only at the end of the run.
    const { counterexample, errorInstance } = await run(() => new Secretive(), { commands: commands.slice(0, 2) })
    // fast-check always keeps the last command when shrinking.
    const shrunk = [...(counterexample?.[0] ?? [])].map(String)
    expect(shrunk[0]).toMatch(/^propose\(\{"add":7\}\) on/)
    expect(shrunk.length).toBeLessThanOrEqual(2)
    expect(String(errorInstance)).toMatch(
      /n\d has applied all that is committed, but the sum is (8|9), the model says (7|8)/,
    )
  })
})
