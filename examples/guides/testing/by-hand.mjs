// Scripts one scenario step by step. In a SimulatedCluster, time passes only when you advance it.
import { SimulatedCluster } from 'helios-raft/testing'
import { createStock } from './stock.mjs'

const cluster = new SimulatedCluster({ stateMachine: createStock, seed: 1 })
await cluster.advance(3_000) // a leader is elected
await cluster.settle(cluster.leader.propose({ item: 'bolts', by: 5 }))

const before = cluster.leader.id
await cluster.inject({ type: 'crash', node: 'leader' })
await cluster.advance(3_000) // the others elect another one
const { result } = await cluster.settle(cluster.leader.propose({ item: 'bolts', by: -7 }))
console.log(cluster.leader.id !== before, result)
await cluster[Symbol.asyncDispose]() // or `await using` above
