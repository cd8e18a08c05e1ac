// Prints the Prometheus metrics of a node after one write. Needs prom-client 15.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { register } from 'prom-client'

const node = new RaftNode({
  id: 'a',
  stateMachine: { apply: (text) => text.length, async *snapshot() {}, async restore() {} },
  transport: new MemoryNetwork().transport('a'),
  bootstrap: [{ id: 'a', address: 'a' }],
  instrumentation: [prometheusInstrumentation({ labels: { cluster: 'orders' } })],
  ...memoryStorage(),
})
await node.start()
await node.propose('hello')
console.log(await register.metrics()) // serve this at /metrics, as register.contentType
await node.stop()
