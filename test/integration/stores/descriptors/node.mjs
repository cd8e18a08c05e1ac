// A single node whose process runs out of file descriptors while it writes. The descriptors are freed after a few
// failed opens. Prints the number of acknowledged writes, and whether a snapshot works afterwards.
import fs, { closeSync, openSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import workerThreads from 'node:worker_threads'
import './no-reserve.mjs'

const [, , directory] = process.argv
const WRITES = 200
const held = []
let missed = 0

/** Wraps an open function so that the fifth EMFILE frees the held descriptors. */
function watched(open) {
  return async (...args) => {
    try {
      return await open(...args)
    } catch (error) {
      if (error.code === 'EMFILE' && ++missed === 5) for (const file of held.splice(0)) closeSync(file)
      throw error
    }
  }
}

const openHandle = watched(fs.promises.open)
const openFile = watched(
  (path, flags, mode) =>
    new Promise((resolve, reject) => {
      open(path, flags, mode, (error, file) => (error ? reject(error) : resolve(file)))
    }),
)
const { open } = fs
fs.promises.open = openHandle
fs.open = (path, flags, mode, done) => void openFile(path, flags, mode).then((file) => done(null, file), done)
// Without threads of its own, the log makes its calls on this thread's `node:fs`.
Object.assign(workerThreads, { Worker: undefined })
syncBuiltinESMExports()

const { bytesCodec, RaftNode } = await import('helios-raft')
const { TcpTransport } = await import('helios-raft/tcp')
const { FileSnapshotStore } = await import('helios-raft/files')
const { WalLogStore } = await import('helios-raft/wal')

const transport = new TcpTransport({ listen: '127.0.0.1:0' })
let count = 0
const node = new RaftNode({
  id: 'a',
  codec: bytesCodec,
  stateMachine: {
    apply: () => ++count,
    async *snapshot() {
      yield Uint8Array.of(count)
    },
    async restore() {},
  },
  transport,
  bootstrap: [{ id: 'a', address: await transport.listen() }],
  logStore: new WalLogStore({ directory: `${directory}/log`, segmentBytes: 64 * 1024 }),
  snapshotStore: new FileSnapshotStore({ directory: `${directory}/snapshots` }),
})
await node.start()
await node.ready()
try {
  for (;;) held.push(openSync(process.execPath, 'r'))
} catch (error) {
  if (error.code !== 'EMFILE') throw error
}
// Each fills a quarter of a segment, so that new segments are needed all the time.
const writes = Array.from({ length: WRITES }, () => node.propose(new Uint8Array(16 * 1024), { timeoutMs: 20_000 }))
const ends = await Promise.allSettled(writes)
const answered = ends.filter(({ status }) => status === 'fulfilled').length
const { lastIncludedIndex } = await node.takeSnapshot()
await node.stop()
console.log(JSON.stringify({ answered, missed: missed >= 5, isSnapshotWhole: lastIncludedIndex >= WRITES }))
