import type { MemberSpec } from 'helios-raft'
import { afterEach, describe, expect, test } from 'vitest'
import { bytes, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster | undefined
const begin = async (options = {}) => {
  cluster = new TestCluster(options)
  return cluster.start()
}
afterEach(async () => {
  await cluster?.stop()
  cluster = undefined
})

describe('status', () => {
  test('status() reports role, term, indexes and peers on the leader and on a follower', async () => {
    const { leader } = await begin()
    const [follower] = cluster!.followers
    await cluster!.settled(leader.propose(bytes(1)))
    await cluster!.clock.run(100)
    expect(leader.status()).toMatchObject({
      id: leader.id,
      role: 'leader',
      suffrage: 'voter',
      ready: true,
      quorumOk: true,
      leaderContactMs: 0,
      currentTerm: 1,
      votedFor: leader.id,
      firstIndex: 1,
      lastIndex: 2,
      persistedIndex: 2,
      commitIndex: 2,
      lastApplied: 2,
      snapshotIndex: 0,
      leaseRemainingMs: 0,
      pendingProposals: 0,
      uncommittedBytes: 0,
      explanation: null,
    })
    expect(leader.status().peers.map(({ state, matchIndex }) => [state, matchIndex])).toEqual([
      ['replicate', 2],
      ['replicate', 2],
    ])
    expect(follower!.status()).toMatchObject({ role: 'follower', peers: [], leader: { id: leader.id }, quorumOk: true })
    expect(follower!.status().leaderContactMs).toBeLessThanOrEqual(50)
  })

  test('status().commitMs is the recent commit latency on the leader, and null when idle or on a follower', {
    tags: 'slow',
  }, async () => {
    const { leader } = await begin()
    await cluster!.clock.run(20_000)
    expect(leader.status().commitMs).toBeNull()
    await cluster!.settled(leader.propose(bytes(1)))
    // One round trip to a follower: each message takes 1 ms, and writes take no time.
    expect(leader.status().commitMs).toBe(2)
    await cluster!.clock.run(100)
    expect(cluster!.followers.map((node) => node.status().commitMs)).toEqual([null, null])
    await cluster!.clock.run(10_000)
    expect(leader.status().commitMs).toBeNull()
  })

  test('faultTolerance on the leader is the number of further voters that may fail, ignoring learners', async () => {
    const { leader, network, clock } = await begin({ ids: ['a', 'b', 'c', 'd', 'e', 'f'] })
    const [learner, ...voters] = cluster!.followers
    await cluster!.settled(leader.demote(learner!.id))
    expect(voters[0]!.status().faultTolerance).toBeNull()
    const tolerated = [leader.status().faultTolerance]
    const away: string[] = []
    for (const { id } of [voters[0]!, learner!, voters[1]!]) {
      away.push(id)
      network.isolate(...away)
      await clock.run(200)
      tolerated.push(leader.status().faultTolerance)
    }
    expect(tolerated).toEqual([2, 1, 1, 0])
  })

  test.each([
    ['b', 'old'],
    ['e', 'new'],
  ])(
    "during joint consensus, status().faultTolerance is the minimum over the old and new voter sets (node '%s', one of the %s voters, is down)",
    async (away) => {
      const { leader, network, clock } = await begin({ ids: ['a', 'b', 'c', 'd', 'e'] })
      const withVotes = (voters: string): readonly MemberSpec[] =>
        [...'abcde'].map((id) => ({ id, address: `${id}:1`, suffrage: voters.includes(id) ? 'voter' : 'learner' }))
      await cluster!.settled(leader.changeMembership(withVotes('abc')))
      const isJoint = (): boolean => leader.status().configuration.votersOutgoing.length > 0
      network.isLost = ({ message }) => message.type === 'appendEntries' && isJoint()
      leader.changeMembership(withVotes('ade')).catch(() => {})
      await cluster!.runUntil(isJoint)
      expect(leader.status().faultTolerance).toBe(1)
      network.isLost = ({ from, message }) => from === away || message.type === 'appendEntries'
      await clock.run(200)
      expect([isJoint(), leader.status().faultTolerance]).toEqual([true, 0])
    },
  )

  test('status() reports quorumOk false and an explanation when the leader hears from no quorum', async () => {
    const { leader, network, clock } = await begin()
    network.isLost = ({ to }) => to === leader.id
    await clock.run(149)
    await clock.run(10)
    expect(leader.status().explanation).toMatch(/heard no quorum|No leader is known/)
    expect(leader.status().quorumOk).toBe(false)
  })
})

describe('an isolated candidate', () => {
  test("an isolated candidate's explanation names the unreachable voters and their last known addresses", async () => {
    const { network } = await begin()
    const [asking, other] = cluster!.followers
    const { leader } = cluster!
    network.local(asking!.id).peerStatus(other!.id, 'up')
    network.isolate(asking!.id)
    await cluster!.runUntil(() => asking!.status().role === 'preCandidate')
    expect(asking!.status().explanation).toContain(
      `It has no connection to '${leader.id}' (last known at ${leader.id}:1): start any that are not running`,
    )
  })
})

describe('a candidate whose reachable voters withhold their votes', () => {
  test("a candidate's status suggests that it may have been removed if reachable voters keep withholding their votes", async () => {
    const { network, clock } = await begin()
    const [asking, deaf] = cluster!.followers
    network.local(asking!.id).peerStatus(deaf!.id, 'up')
    await clock.run(1_000)
    network.isolate(asking!.id)
    await cluster!.runUntil(() => asking!.status().role === 'preCandidate')
    expect(asking!.status().explanation).not.toMatch(/removed/)
    await clock.run(750)
    await cluster!.runUntil(() => asking!.status().role === 'preCandidate')
    expect(asking!.status().explanation).toContain(
      `'${deaf!.id}' can be reached and did not agree: this node may have been removed from the cluster, ask it for the members`,
    )
    expect(asking!.status().explanation).toContain('If it is still a member, it may lack committed entries.')
    network.local(asking!.id).peerStatus(deaf!.id, 'closed')
    expect(asking!.status().explanation).not.toMatch(/removed/)
  })
})

describe('late timers', () => {
  test('after a process pause, a node handles pending messages before it times out its leader (H105, H16)', async () => {
    const { leader, clock } = await begin()
    const terms = () => [...cluster!.nodes.values()].map((node) => node.status().currentTerm)
    for (let pause = 0; pause < 10; pause++) {
      clock.jump(3_000)
      await clock.run(20)
      expect(terms()).toEqual([1, 1, 1])
    }
    expect(leader.isLeader).toBe(true)
  })

  test('wall clock jumps of a day cause no election, and entry timestamps never decrease (H106, H127)', async () => {
    const { leader, clock } = await begin()
    await cluster!.settled(leader.propose(bytes(1)))
    clock.wallOffset += 86_400_000
    await cluster!.settled(leader.propose(bytes(1)))
    clock.wallOffset -= 2 * 86_400_000
    await cluster!.settled(leader.propose(bytes(1)))
    await clock.run(500)
    const { calls } = cluster!.machine(leader.id)
    const stamps = calls.map(({ timestamp }) => timestamp)
    expect(stamps).toEqual(stamps.toSorted((a, b) => a - b))
    expect(leader.status().currentTerm).toBe(1)
  })
})

describe('a follower at limits.uncommittedBytes', () => {
  test('a follower that has reached limits.uncommittedBytes still accepts the entries that a new leader needs in order to commit earlier entries', async () => {
    const limits = { limits: { uncommittedBytes: 20, commandBytes: 10 }, electionTimeoutMs: 600 }
    const { leader, network, clock } = await begin({ perNode: { a: limits, b: limits } })
    expect(leader.id).toBe('c')
    const propose = () => leader.propose(new Uint8Array(10), { timeoutMs: 60_000 })
    network.isLost = ({ message }) => message.type === 'appendEntriesResponse'
    const proposals = [propose(), propose()]
    await clock.run(5)
    network.isLost = ({ message }) => message.type === 'appendEntries'
    proposals.push(propose())
    await clock.run(5)
    network.isolate('a', 'b', 'c')
    await cluster!.runUntil(() => !leader.isLeader)
    network.isLost = ({ from, to }) => from !== 'c' && to !== 'c'
    await cluster!.runUntil(() => leader.isLeader)
    expect(leader.status().currentTerm).toBeGreaterThan(1)
    expect(await cluster!.settled(Promise.all(proposals))).toMatchObject([{ index: 2 }, { index: 3 }, { index: 4 }])
  })
})
