// The README's counter on three processes, with TCP and LevelDB. Run `node level-counter.mjs a`, `b` and `c` in three
// terminals. Each start adds one. Kill any of them, the leader too, and start it again: it counts on.
import { createStateMachine, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'

const bootstrap = [
  { id: 'a', address: '127.0.0.1:7101' },
  { id: 'b', address: '127.0.0.1:7102' },
  { id: 'c', address: '127.0.0.1:7103' },
]
const member = bootstrap.find(({ id }) => id === process.argv[2])
if (member === undefined) throw new Error('Pass a, b or c')

const counter = createStateMachine({
  initialState: { count: 0 },
  apply: (state, by) => (state.count += by),
})
const node = new RaftNode({
  id: member.id,
  bootstrap,
  stateMachine: counter,
  transport: new TcpTransport({ listen: member.address }),
  ...levelStorage({ directory: `./counter/${member.id}` }),
})
await node.start()
console.log('waiting for the others')
await node.ready()
await node.propose(1)
console.log('count:', (await node.read(() => counter.state.count)).value)
