// Takes a snapshot of 100 chunks, and prints the positions of those that are still alive after the last one.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'

const buffers = []

function trackedChunk() {
  const chunk = new Uint8Array(1_024)
  buffers.push(new WeakRef(chunk.buffer))
  return chunk
}

const node = new RaftNode({
  id: 'a',
  bootstrap: [{ id: 'a', address: 'a' }],
  transport: new MemoryNetwork().transport('a'),
  // The store copies each chunk, so it keeps none of the tracked ones.
  ...memoryStorage(),
  stateMachine: {
    apply() {},
    async restore() {},
    async *snapshot() {
      for (let count = 0; count < 100; count++) yield trackedChunk()
      // A weak reference keeps its target alive until the end of the turn in which it was created.
      await nextTurn()
      globalThis.gc()
      console.log(JSON.stringify(buffers.flatMap((buffer, at) => (buffer.deref() ? at : []))))
    },
  },
})
await node.start()
await node.propose(1, { timeoutMs: 60_000 })
await node.takeSnapshot({ timeoutMs: 60_000 })
await node.stop()
