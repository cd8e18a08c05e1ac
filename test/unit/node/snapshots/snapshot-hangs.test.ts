// A state machine whose snapshot hangs or is merely slow: when the node abandons it, and that the log is still
// compacted later.
import { createReadStream } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { CHUNK_TIMEOUT_MS, SNAPSHOT_RETRY_MS } from '../../../../src/node/snapshots/snapshotter.js'
import { SingleNodeServer } from '../single-node-server.js'

const POLICY = { everyEntries: 3, everyBytes: Number.POSITIVE_INFINITY, trailingEntries: 0 }

describe('a snapshot that hangs', () => {
  const hang = (): Promise<void> => new Promise(() => undefined)

  it('a snapshot is abandoned when no chunk arrives in time, and a retry compacts the log', async () => {
    const server = await new SingleNodeServer({ snapshot: POLICY }).start()
    server.machine.onChunk = (at) => (at === 1 ? hang() : undefined)
    await server.propose(1, 2)
    const { signal } = server.machine.snapshots[0]!
    await server.clock.run(CHUNK_TIMEOUT_MS - 500)
    expect([signal.aborted, server.logged('Snapshot failed').length]).toEqual([false, 0])
    await server.clock.run(1_000)
    expect([signal.aborted, server.machine.returnCount]).toEqual([true, 1])
    const fields = {
      code: 'RAFT_STATE_MACHINE',
      reason: expect.stringMatching(/gave no chunk of its snapshot for 20\d\d\d ms/),
    }
    expect(server.logged('Snapshot failed')).toMatchObject([{ level: 'warn', fields }])
    server.machine.onChunk = () => undefined
    await server.clock.run(SNAPSHOT_RETRY_MS)
    expect(server.node.status()).toMatchObject({ snapshotIndex: 3, firstIndex: 4 })
    await server.node.stop()
  })

  it('a node resumes applying entries after it gives up on a state machine snapshot that hangs before producing its first chunk', async () => {
    const server = await new SingleNodeServer({ snapshot: POLICY }).start()
    server.machine.onSnapshot = () => new Promise(() => undefined)
    await server.propose(1, 2)
    const waits = server.node.propose(Uint8Array.of(3), { timeoutMs: 60_000 })
    await server.clock.run(CHUNK_TIMEOUT_MS - 500)
    expect(server.machine.values).toEqual([1, 2])
    expect(server.node.status().explanation).toMatch(/^The state machine has been preparing a snapshot for 1\d{4} ms/)
    await server.clock.run(1_000)
    await waits
    expect(server.machine.values).toEqual([1, 2, 3])
    await server.node.stop()
  })

  it.each([
    ['with', true],
    ['without', false],
  ])(
    'a file stream %s the signal that arrives after its snapshot was abandoned is closed, and not stored',
    async (_, hasSignal) => {
      const server = await new SingleNodeServer({ snapshot: POLICY }).start()
      let arrive = (_stream: AsyncIterable<Uint8Array>): void => undefined
      server.machine.onSnapshot = () =>
        new Promise((resolve) => {
          arrive = resolve
        })
      await server.propose(1, 2)
      await server.clock.run(CHUNK_TIMEOUT_MS + 500)
      const { signal } = server.machine.snapshots[0]!
      const stream = createReadStream(new URL(import.meta.url), hasSignal ? { signal } : {})
      arrive(stream)
      await new Promise<void>((resolve) => stream.once('close', resolve))
      await server.clock.run(100)
      expect([stream.closed, server.node.status().snapshotIndex]).toEqual([true, 0])
      await server.node.stop()
    },
  )

  it('a slow state machine snapshot eventually succeeds, because the timeout applies to each chunk and doubles after every timed-out attempt', {
    tags: 'slow',
  }, async () => {
    const server = await new SingleNodeServer({ snapshot: POLICY }).start()
    const { clock, machine } = server
    let chunkMs = CHUNK_TIMEOUT_MS - 500
    machine.onChunk = () => new Promise((resolve) => void clock.schedule(clock.now() + chunkMs, resolve))
    await server.propose(1, 2)
    await clock.run(3 * CHUNK_TIMEOUT_MS)
    expect([machine.snapshots.length, server.node.status().snapshotIndex]).toEqual([1, 3])
    chunkMs = 3 * CHUNK_TIMEOUT_MS
    await server.propose(3, 4, 5)
    await clock.run(40 * CHUNK_TIMEOUT_MS)
    expect([machine.snapshots.length, server.node.status().snapshotIndex]).toEqual([3, 6])
    await server.node.stop()
  })

  it('a process pause is not mistaken for a hung snapshot (H105)', async () => {
    const server = await new SingleNodeServer({ snapshot: POLICY }).start()
    let open = (): void => undefined
    const opened = new Promise<void>((resolve) => {
      open = resolve
    })
    server.machine.onChunk = () => opened
    await server.propose(1, 2)
    server.clock.jump(10 * CHUNK_TIMEOUT_MS)
    await server.clock.run(1_000)
    open()
    await server.clock.run(100)
    expect(server.node.status().snapshotIndex).toBe(3)
    await server.node.stop()
  })
})
