// What `status().explanation` says on a follower that hears its leader, but isn't ready.
import { afterEach, describe, expect, test } from 'vitest'
import { bytes, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster
afterEach(() => cluster.stop())

describe('a follower that is not ready', () => {
  test("a follower that has applied its whole log but isn't ready explains that it waits for the leader to confirm that it is up to date", async () => {
    cluster = await new TestCluster().start()
    const { leader, followers, network, clock } = cluster
    network.isLost = ({ message }) => message.type === 'readIndexResponse'
    await cluster.settled(leader.transferLeadership(followers[0]!.id))
    await clock.run(100)
    expect(leader.status()).toMatchObject({
      ready: false,
      explanation: `This node has applied every entry that it knows to be committed, and waits for the leader '${followers[0]!.id}' to confirm that it is up to date.`,
    })
  })

  test('a follower that has committed entries to apply explains that it is catching up', async () => {
    cluster = await new TestCluster().start()
    const { leader, followers, clock } = cluster
    cluster.machine(followers[1]!.id).onApply = () => new Promise(() => undefined)
    await cluster.settled(leader.propose(bytes(1)))
    await cluster.settled(leader.transferLeadership(followers[0]!.id))
    await clock.run(100)
    expect(followers[1]!.status().explanation).toMatch(/^This node is catching up: it has applied 1 of 3 entries/)
  })
})
