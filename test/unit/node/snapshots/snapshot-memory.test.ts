// Tests that a node releases the chunks of a snapshot while it is still writing the snapshot (H61). The long test of
// the same name checks this with real files and sockets.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { expect, it } from 'vitest'
import { LiveBuffers } from '../../../support/live-buffers.js'

const CHUNK_BYTES = 1_024

it('a node that writes a snapshot keeps only its first and its latest chunk alive', async () => {
  const live = new LiveBuffers()
  let liveBytes = Number.NaN
  const node = new RaftNode<number, void>({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport: new MemoryNetwork().transport('a'),
    // The store copies each chunk, so it keeps none of the tracked ones.
    ...memoryStorage(),
    stateMachine: {
      apply() {},
      async restore() {},
      async *snapshot() {
        for (let count = 0; count < 100; count++) yield live.track(new Uint8Array(CHUNK_BYTES))
        liveBytes = await live.bytes()
      },
    },
  })
  await node.start()
  await node.propose(1, { timeoutMs: 60_000 })
  await node.takeSnapshot({ timeoutMs: 60_000 })
  await node.stop()
  expect(liveBytes).toBeLessThanOrEqual(2 * CHUNK_BYTES)
})
