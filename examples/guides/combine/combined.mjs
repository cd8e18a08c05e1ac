// Runs two state machines on one node, and proposes to each: `node combined.mjs`.
import { combine, createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'

const counter = () => createStateMachine({ initialState: { count: 0 }, apply: (state, { by }) => (state.count += by) })
const shop = combine({ orders: counter(), visits: counter() })
const bootstrap = [{ id: 'a', address: 'a' }]
const transport = new MemoryNetwork().transport('a')
const node = new RaftNode({ id: 'a', stateMachine: shop, bootstrap, transport, ...memoryStorage() })
await node.start()

const { orders, visits } = shop.through(node) // or through a session
const { result } = await orders.propose({ by: 5 })
await visits.propose({ by: 1 })
await node.propose({ part: 'visits', command: { by: 2 } }) // the long form
console.log(result, (await node.read(() => shop.parts.visits.state.count)).value)
await node.stop()
