// A healthy majority keeps serving, whatever changes are requested and whatever timeouts the other voters have.
import { afterEach, describe, expect, it } from 'vitest'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster
afterEach(() => cluster.stop())

async function expectRefusalAndService(change: Promise<unknown>) {
  expect(await errorOf(cluster.settled(change))).toMatchObject({ code: 'RAFT_INVALID_CONFIGURATION' })
  expect(await cluster.settled(cluster.leader.propose(bytes(1)))).toMatchObject({ result: 1 })
}

describe('an unforced change that would need a dead node', () => {
  it('removing the former leader right after a transfer is refused if the third voter is dead', async () => {
    cluster = await new TestCluster().start()
    const former = cluster.leader
    const [next, dead] = cluster.followers
    cluster.network.isolate(dead!.id)
    await cluster.clock.run(1_000)
    await cluster.settled(former.transferLeadership(next!.id))
    await expectRefusalAndService(next!.removeMember(former.id))
  })

  it('removing a running voter right after another change is refused if the third voter is dead', async () => {
    cluster = await new TestCluster().start()
    const [running, dead] = cluster.followers
    cluster.network.isolate(dead!.id)
    await cluster.clock.run(1_000)
    await cluster.settled(cluster.leader.updateMember(running!.id, { metadata: { zone: 'east' } }))
    await expectRefusalAndService(cluster.leader.removeMember(running!.id))
  })

  it('demoting a running voter is refused if the leader has just died', async () => {
    cluster = await new TestCluster().start()
    const [caller, running] = cluster.followers
    cluster.network.isolate(cluster.leader.id)
    await expectRefusalAndService(caller!.demote(running!.id))
  })

  it('a sole voter refuses to promote a dead learner that has the whole log', async () => {
    cluster = await new TestCluster({ ids: ['a', 'b'] }).start()
    const { id } = cluster.followers[0]!
    await cluster.settled(cluster.leader.demote(id))
    await cluster.clock.run(500)
    cluster.network.isolate(id)
    await expectRefusalAndService(cluster.leader.promote(id))
  })
})

describe('a voter that campaigns in vain', () => {
  async function startWithShortTimeoutOnA() {
    cluster = new TestCluster({ options: { electionTimeoutMs: 2_000 }, perNode: { a: { electionTimeoutMs: 150 } } })
    for (const node of cluster.nodes.values()) await node.start()
  }

  async function expectLastingLeader() {
    await cluster.clock.run(10_000)
    const { currentTerm } = cluster.node('b').status()
    expect(await cluster.settled(cluster.node('b').propose(bytes(1)))).toMatchObject({ result: 1 })
    await cluster.clock.run(5_000)
    expect(cluster.leader.status().currentTerm).toBe(currentTerm)
  }

  it.each([160, 200, 240, 290, 320, 800])(
    'a cluster with round trips of %i ms elects a lasting leader although its first voter has a timeout of 150 ms',
    { tags: 'slow' },
    async (roundTripMs) => {
      await startWithShortTimeoutOnA()
      cluster.network.latencyMs = roundTripMs / 2
      await expectLastingLeader()
    },
  )

  it.each([320, 800])(
    'a voter with a timeout of 150 ms is elected over round trips of %i ms if no other log can win',
    { tags: 'slow' },
    async (roundTripMs) => {
      await startWithShortTimeoutOnA()
      await cluster.clock.run(1_000)
      cluster.network.isolate('b')
      await cluster.settled(cluster.node('a').propose(bytes(0)))
      cluster.network.isolate('a')
      await cluster.clock.run(300)
      cluster.network.isolate('c')
      cluster.network.latencyMs = roundTripMs / 2
      await expectLastingLeader()
    },
  )

  it('a voter that sends but receives nothing does not block the election of another (H13)', async () => {
    await startWithShortTimeoutOnA()
    cluster.network.latencyMs = 160
    cluster.network.isLost = ({ to }) => to === 'a'
    await expectLastingLeader()
  })
})
