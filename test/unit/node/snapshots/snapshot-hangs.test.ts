// A state machine whose snapshot hangs or is merely slow: when the node abandons it, and that the log is still
// compacted later.
import { describe, expect, it } from 'vitest'
import { CHUNK_PATIENCE_MS, SNAPSHOT_RETRY_MS } from '../../../../src/node/snapshots/snapshotter.js'
import { SnapshotStage } from '../snapshot-stage.js'

const POLICY = { everyEntries: 3, everyBytes: Number.POSITIVE_INFINITY, trailingEntries: 0 }

describe('a snapshot that hangs', () => {
  const hang = (): Promise<void> => new Promise(() => undefined)

  it('a snapshot is abandoned when no chunk arrives in time, and a retry compacts the log', async () => {
    const stage = await new SnapshotStage({ snapshot: POLICY }).start()
    stage.machine.onChunk = (at) => (at === 1 ? hang() : undefined)
    await stage.propose(1, 2)
    const { signal } = stage.machine.snapshots[0]!
    await stage.clock.run(CHUNK_PATIENCE_MS - 500)
    expect([signal.aborted, stage.said('Snapshot failed').length]).toEqual([false, 0])
    await stage.clock.run(1_000)
    expect([signal.aborted, stage.machine.returnCount]).toEqual([true, 1])
    const fields = {
      code: 'RAFT_STATE_MACHINE',
      reason: expect.stringMatching(/gave no chunk of its snapshot for 20\d\d\d ms/),
    }
    expect(stage.said('Snapshot failed')).toMatchObject([{ level: 'warn', fields }])
    stage.machine.onChunk = () => undefined
    await stage.clock.run(SNAPSHOT_RETRY_MS)
    expect(stage.node.status()).toMatchObject({ snapshotIndex: 3, firstIndex: 4 })
    await stage.node.stop()
  })

  it('applying resumes once a snapshot that hangs before its first chunk is abandoned', async () => {
    const stage = await new SnapshotStage({ snapshot: POLICY }).start()
    stage.machine.onSnapshot = () => new Promise(() => undefined)
    await stage.propose(1, 2)
    const waits = stage.node.propose(Uint8Array.of(3), { timeoutMs: 60_000 })
    await stage.clock.run(CHUNK_PATIENCE_MS - 500)
    expect(stage.machine.values).toEqual([1, 2])
    expect(stage.node.status().explanation).toMatch(/^The state machine has been preparing a snapshot for 1\d{4} ms/)
    await stage.clock.run(1_000)
    await waits
    expect(stage.machine.values).toEqual([1, 2, 3])
    await stage.node.stop()
  })

  it('a slow snapshot succeeds, because the timeout is per chunk and doubles after each expiry', async () => {
    const stage = await new SnapshotStage({ snapshot: POLICY }).start()
    const { clock, machine } = stage
    let chunkMs = CHUNK_PATIENCE_MS - 500
    machine.onChunk = () => new Promise((resolve) => void clock.schedule(clock.now() + chunkMs, resolve))
    await stage.propose(1, 2)
    await clock.run(3 * CHUNK_PATIENCE_MS)
    expect([machine.snapshots.length, stage.node.status().snapshotIndex]).toEqual([1, 3])
    chunkMs = 3 * CHUNK_PATIENCE_MS
    await stage.propose(3, 4, 5)
    await clock.run(40 * CHUNK_PATIENCE_MS)
    expect([machine.snapshots.length, stage.node.status().snapshotIndex]).toEqual([3, 6])
    await stage.node.stop()
  })

  it('a process pause is not mistaken for a hung snapshot (H105)', async () => {
    const stage = await new SnapshotStage({ snapshot: POLICY }).start()
    let open = (): void => undefined
    const opened = new Promise<void>((resolve) => {
      open = resolve
    })
    stage.machine.onChunk = () => opened
    await stage.propose(1, 2)
    stage.clock.jump(10 * CHUNK_PATIENCE_MS)
    await stage.clock.run(1_000)
    open()
    await stage.clock.run(100)
    expect(stage.node.status().snapshotIndex).toBe(3)
    await stage.node.stop()
  })
})
