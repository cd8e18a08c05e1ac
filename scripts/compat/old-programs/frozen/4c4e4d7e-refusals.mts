// Frozen at 4c4e4d7e: followers that don't forward proposals. One reads a database whose keys expire, and another
// refuses hundreds of writes on a ManualClock that doesn't advance.
import assert from 'node:assert/strict'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { ManualClock } from 'helios-raft/testing'
import { walStorage } from 'helios-raft/wal'

const network = new MemoryNetwork()
const timeoutMs = 60_000

// With one voter, the leader never changes.
async function startMember(id: string) {
  const machine = new LevelState()
  const node = new RaftNode({
    id,
    bootstrap: [
      { id: 'a', address: 'a' },
      { id: 'b', address: 'b', suffrage: 'learner' },
    ],
    forwardProposals: false,
    transport: network.transport(id),
    stateMachine: machine,
    ...walStorage({ directory: `./refusals-${id}` }),
  })
  await node.start()
  await node.ready({ timeoutMs })
  return { node, db: new ReplicatedLevel({ node, machine }, 'codes', { timeoutMs }) }
}

const [leader, follower] = await Promise.all([startMember('a'), startMember('b')])
await leader.db.put('ada', '1234', { ttlMs: 86_400_000 })
assert.equal(await follower.db.get('ada'), '1234')
for (const { node, db } of [follower, leader]) {
  await db.close()
  await node.stop()
}

const clock = new ManualClock()
const node = new RaftNode({
  id: 'y',
  bootstrap: ['x', 'y', 'z'].map((id) => ({ id, address: id })),
  clock,
  forwardProposals: false,
  transport: network.transport('y'),
  stateMachine: { apply: (count: number) => count, snapshot: () => new Uint8Array(1), async restore() {} },
  ...memoryStorage(),
})
await node.start()
for (let count = 0; count < 500; count++) await assert.rejects(node.propose(count), { code: 'RAFT_NOT_LEADER' })
await clock.settle(node.stop())
