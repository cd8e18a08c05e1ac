// A client loses the answer to a payment, and retries it on another node. Run it with `node drill.mjs`, in a directory
// without a payer.json. It prints the totals 5 and 13, which shows that the retried payment of 7 is applied once.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { Payer } from './payer.mjs'
import { createPayments } from './payments.mjs'

const network = new MemoryNetwork()
const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
const nodes = bootstrap.map(({ id }) => {
  const stateMachine = createPayments()
  return new RaftNode({ id, bootstrap, stateMachine, transport: network.transport(id), ...memoryStorage() })
})
for (const node of nodes) await node.start()
await nodes[0].ready()

const payer = await Payer.open(nodes[0], 'payer.json')
console.log('paid', await payer.pay({ amount: 5 }))

// The payment of 7 is sent, but its answer is never saved.
payer.write({ pending: { sequence: 2, command: { amount: 7 } } })
await payer.session.propose({ amount: 7 }, { sequence: 2 })
await nodes[0].stop()

const again = await Payer.open(nodes[1], 'payer.json')
console.log(`resumed after ${again.notes.answered} payments`)
console.log('paid', await again.pay({ amount: 1 }))
await again.session.close()
for (const node of nodes) await node.stop()
