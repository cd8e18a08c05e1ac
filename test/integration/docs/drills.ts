// Programs that put the examples in examples/guides/lock and scheduler through failures on three nodes.

/** The lock holder sleeps past its TTL while the leader stops. */
export const LOCK_DRILL = `
import { setTimeout as wait } from 'node:timers/promises'
import { MemoryNetwork, memoryStorage, presets, RaftNode } from 'helios-raft'
import { createLocks } from './locks.mjs'
import { Storage } from './storage.mjs'

const network = new MemoryNetwork()
const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
const nodes = bootstrap.map(({ id }) => {
  const own = { id, stateMachine: createLocks(), transport: network.transport(id), ...memoryStorage() }
  return new RaftNode({ ...own, bootstrap, ...presets.lan })
})
await Promise.all(nodes.map((node) => node.start()))
await Promise.all(nodes.map((node) => node.ready()))
const leader = nodes.find(({ isLeader }) => isLeader)
const [one, other] = nodes.filter((node) => node !== leader)

const storage = new Storage()
const patient = { timeoutMs: 10_000 }
const [anns, bobs] = [await one.openSession(patient), await other.openSession(patient)]
const acquire = { type: 'acquire', lock: 'report', owner: 'ann', ttlMs: 300 }
const { result: held } = await anns.propose(acquire, patient)
console.log(\`ann writes: \${storage.write({ token: held.token, value: 'by ann' })}\`)

// As if the answer had been lost together with its node: the same call again, on another node.
const elsewhere = await other.openSession({ ...patient, id: anns.id, openedAt: anns.openedAt })
const { result: repeated } = await elsewhere.propose(acquire, { ...patient, sequence: anns.lastSequence })
console.log(\`ann's call, repeated on another node, gets the same token: \${repeated.token === held.token}\`)

// From here on ann sleeps, and the leader leaves.
await leader.stop({ transferMs: 0 })
let bob
do {
  await wait(50)
  bob = (await bobs.propose({ ...acquire, owner: 'bob', ttlMs: 60_000 }, patient)).result
} while (bob.type !== 'held')
console.log(\`bob has a higher token: \${bob.token > held.token}, and writes: \${storage.write({ token: bob.token, value: 'by bob' })}\`)

console.log(\`ann wakes up and writes: \${storage.write({ token: held.token, value: 'by ann, who woke up late' })}\`)
const { result: renewed } = await anns.propose({ type: 'renew', lock: 'report', token: held.token, ttlMs: 300 }, patient)
console.log(\`her lock is \${renewed.type}, and the storage holds '\${storage.value}'\`)
await Promise.all([one, other].map((node) => node.stop({ transferMs: 0 })))
`

export const LOCK_DRILL_PRINTS = `ann writes: true
ann's call, repeated on another node, gets the same token: true
bob has a higher token: true, and writes: true
ann wakes up and writes: false
her lock is lost, and the storage holds 'by bob'
`

/** Each leader is partitioned while it runs jobs, until the next leader has completed a few runs. */
export const SCHEDULER_DRILL = `
import { setTimeout as wait } from 'node:timers/promises'
import { MemoryNetwork, memoryStorage, presets, RaftNode } from 'helios-raft'
import { createSchedule } from './schedule.mjs'
import { startScheduler } from './scheduler.mjs'

const network = new MemoryNetwork()
const ids = ['a', 'b', 'c']
const bootstrap = ids.map((id) => ({ id, address: id }))
const runs = []
const nodes = ids.map((id) => {
  const schedule = createSchedule()
  const own = { id, stateMachine: schedule, transport: network.transport(id), ...memoryStorage() }
  const node = new RaftNode({ ...own, bootstrap, ...presets.lan })
  const work = async ({ job, run }) => void runs.push({ id, name: \`\${job} \${run}\` })
  // A leader that was cut off may see its proposal fail.
  startScheduler({ node, schedule, work, onError: () => {} })
  return node
})
await Promise.all(nodes.map((node) => node.start()))
const session = await nodes[0].openSession({ timeoutMs: 10_000 })
await session.propose({ type: 'add', job: 'mail', everyMs: 20 }, { timeoutMs: 10_000 })

/** The matching node that does the fifth run from now. */
async function busyNode(isMeant = () => true) {
  const from = runs.length
  for (;;) {
    const fifth = runs.slice(from).filter(({ id }) => isMeant(id))[4]
    if (fifth !== undefined) return fifth.id
    await wait(10)
  }
}

for (let fault = 0; fault < 3; fault++) {
  const leader = await busyNode()
  network.partition([leader], ids.filter((id) => id !== leader))
  await busyNode((id) => id !== leader)
  network.heal()
}
await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
const names = runs.map(({ name }) => name)
console.log(\`ran twice: \${names.filter((name, at) => names.indexOf(name) !== at).join(', ') || 'none'}\`)
`
