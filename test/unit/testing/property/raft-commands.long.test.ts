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
})
