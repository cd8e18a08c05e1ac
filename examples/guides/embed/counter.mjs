// Three processes count their starts. Run `node counter.mjs a`, `b` and `c` in three terminals.
import { createStateMachine, RaftNode } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import { TcpTransport } from 'helios-raft/tcp'

const addresses = { a: '127.0.0.1:7101', b: '127.0.0.1:7102', c: '127.0.0.1:7103' }
const id = process.argv[2]

const counter = createStateMachine({
  initialState: { count: 0 },
  apply: (state, by) => (state.count += by), // the same commands in the same order on every node
})

const node = new RaftNode({
  id,
  stateMachine: counter,
  transport: new TcpTransport({ listen: addresses[id] }),
  bootstrap: Object.entries(addresses).map(([id, address]) => ({ id, address })),
  ...walStorage({ directory: `./data/${id}` }),
})
process.on('SIGTERM', () => node.stop())
await node.start()
const session = await node.openSession({ timeoutMs: 60_000 }) // retries if the leader changes, and never counts twice
const { result } = await session.propose(1, { timeoutMs: 60_000 }) // committed by a majority, durable, applied here
const { value } = await node.read(() => counter.state.count) // linearizable, on any node
console.log(`${id}: start number ${result}, the count is ${value}`)
