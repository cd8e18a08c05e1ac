// Three nodes in one process: each writes, and each reads what the others wrote.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { Counter, expect } from './counter.mjs'

const network = new MemoryNetwork()
const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
const machines = bootstrap.map(() => new Counter())
const nodes = bootstrap.map(
  ({ id }, at) =>
    new RaftNode({
      id,
      stateMachine: machines[at],
      transport: network.transport(id),
      bootstrap,
      ...memoryStorage(),
    }),
)
await Promise.all(nodes.map((node) => node.start()))
for (const node of nodes) await node.propose(1, { timeoutMs: 20_000 })
const reads = await Promise.all(nodes.map((node, at) => node.read(() => machines[at].sum)))
expect(
  reads.map(({ value }) => value),
  [3, 3, 3],
)
await Promise.all(nodes.map((node) => node.stop()))
console.log('ok')
