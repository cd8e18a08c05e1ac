// Checks one of Raft's five invariants on the history of a cluster whose leader crashes.
import { electionSafety, SimulatedCluster } from 'helios-raft/testing'

const stateMachine = () => ({ apply: (command) => command, async *snapshot() {}, async restore() {} })
const cluster = new SimulatedCluster({ stateMachine, seed: 1 })
const moments = []
for (let at = 0; at < 200; at++) {
  if (at === 100) await cluster.inject({ type: 'crash', node: 'leader' })
  await cluster.advance(20)
  moments.push(cluster.inspect()) // each node's Raft state, currentTerm, log, commitIndex, lastApplied
}
const leaders = moments.flat().filter(({ role }) => role === 'leader')
console.log(new Set(leaders.map(({ id, currentTerm }) => `${id} in term ${currentTerm}`)), electionSafety(moments))
await cluster[Symbol.asyncDispose]()
