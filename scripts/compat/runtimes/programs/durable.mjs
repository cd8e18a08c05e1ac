// Runs one incarnation of a node on disk. Arguments: `wal` or `level`, the directory, the sum expected from earlier
// runs, and optionally `kill` to exit without closing anything.
import { MemoryNetwork, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { Counter, expect } from './counter.mjs'

const [store, directory, before, ending] = process.argv.slice(2)
const stateMachine = new Counter()
const node = new RaftNode({
  id: 'a',
  stateMachine,
  transport: new MemoryNetwork().transport('a'),
  bootstrap: [{ id: 'a', address: 'a' }],
  ...(store === 'wal' ? walStorage({ directory }) : levelStorage({ directory })),
})
await node.start()
const { value } = await node.read(() => stateMachine.sum, { timeoutMs: 20_000 })
expect(value, Number(before))
await node.propose(1)
console.log('ok')
if (ending === 'kill') process.kill(process.pid, 'SIGKILL')
await node.stop()
