// §5.2, leader election: heartbeats, timeouts, votes, and how split votes are resolved.
import { describe, expect, it } from 'vitest'
import { CoreCluster, ofType } from '../support/core-cluster.js'
import { heartbeat, requestVote, SoloCore } from '../support/solo-core.js'

const grant = (term: number) => ({ type: 'requestVoteResponse', term, voteGranted: true }) as const

describe('§5.2: leader election', () => {
  it('a follower does not campaign while it receives heartbeats from a leader', () => {
    const node = new SoloCore({ currentTerm: 1 })
    for (let time = 0; time < 1_000; time += 50) {
      node.receive('b', heartbeat({ term: 1 }))
      node.tick(50)
    }
    expect(node.state.role).toBe('follower')
  })

  // Parity: H LeaderID_Propagated
  it('clusters of 1 to 5 voters elect a leader that every node recognizes', () => {
    for (let size = 1; size <= 5; size++) {
      const voters = ['a', 'b', 'c', 'd', 'e'].slice(0, size)
      const cluster = new CoreCluster({ voters })
      cluster.elect('a')
      expect(cluster.up.filter((node) => node.state.leaderId === 'a')).toHaveLength(size)
    }
  })

  // Parity: W recv_requestvote_dont_grant_vote_if_we_didnt_vote_for_this_candidate
  it('each server votes for at most one candidate per term, first come first served', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'] })
    node.receive('b', requestVote({ term: 1 }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(true)
    node.receive('c', requestVote({ term: 1 }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(false)
  })

  it('H5: a voter grants its vote again when the same candidate repeats its RequestVote in the same term', () => {
    const node = new SoloCore()
    node.receive('b', requestVote({ term: 1 }))
    node.receive('b', requestVote({ term: 1 }))
    expect(node.take('requestVoteResponse').map(({ message }) => message.voteGranted)).toEqual([true, true])
  })

  // Parity: M Persistence: term and vote
  it('H1: a server keeps its vote across a restart', () => {
    const node = new SoloCore()
    node.receive('b', requestVote({ term: 1 }))
    node.crash()
    node.start()
    node.sent = []
    node.receive('c', requestVote({ term: 1 }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(false)
  })

  it('H2: a candidate keeps its vote when it steps down within the same term', () => {
    const node = new SoloCore()
    node.becomeCandidate()
    node.receive('b', heartbeat({ term: 1 }))
    expect(node.state.votedFor).toBe('a')
    node.receive('c', requestVote({ term: 1 }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(false)
  })

  // Parity: W recv_requestvote_response_increase_votes_for_me
  // Parity: W recv_requestvote_response_dont_increase_votes_for_me_when_not_granted
  it('H4: a candidate counts a voter once, and ignores non-voters, pre-votes and votes from other terms', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'], learners: ['l'] })
    node.becomeCandidate(['b', 'c'])
    node.receive('b', grant(1))
    node.receive('b', grant(1))
    node.receive('l', grant(1))
    node.receive('stranger', grant(1))
    node.receive('c', { type: 'requestVoteResponse', term: 1, voteGranted: false })
    node.receive('c', { type: 'preVoteResponse', term: 2, round: 1, voteGranted: true })
    node.receive('d', grant(0))
    expect(node.state.role).toBe('candidate')
    node.receive('d', grant(1))
    expect(node.state.role).toBe('leader')
  })

  // Parity: W recv_requestvote_response_dont_increase_votes_for_me_when_term_is_not_equal
  it('H4: a candidate ignores delayed votes from an earlier election', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'] })
    node.becomeCandidate(['b', 'c'])
    node.receive('b', grant(1))
    node.becomeCandidate(['b', 'c'])
    expect(node.state.currentTerm).toBe(2)
    node.receive('c', grant(1))
    node.receive('d', grant(1))
    expect(node.state.role).toBe('candidate')
  })

  it('H6: a candidate counts its own vote only once the vote is durable', () => {
    const node = new SoloCore()
    node.persistence = 'later'
    node.becomeCandidate()
    // No RequestVote is sent until the vote is durable, and even unsolicited votes cannot elect the candidate before
    // then.
    expect(node.take('requestVote')).toEqual([])
    node.receive('b', grant(1))
    node.receive('c', grant(1))
    expect(node.state.role).toBe('candidate')
    node.persist()
    expect(node.state.role).toBe('leader')
  })

  it("H6: a candidate's own vote is ignored if it becomes durable after the node has moved to a later term", () => {
    const node = new SoloCore({ voters: ['a', 'b'] })
    node.persistence = 'later'
    node.becomeCandidate(['b'])
    node.receive('b', heartbeat({ term: 2 }))
    node.persist(1)
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 2, votedFor: 'b' })
  })

  it('a candidate rejects a heartbeat from an earlier term and remains a candidate', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.becomeCandidate()
    node.receive('b', heartbeat({ term: 1 }))
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 2 })
    expect(node.last('heartbeatResponse').term).toBe(2)
  })

  // Parity: E PreVoteWithSplitVote
  it('H8: after a split vote, randomized election timeouts let the cluster elect a leader', () => {
    for (let seed = 1; seed <= 50; seed++) {
      const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd'], seed, checkFreshness: false })
      // a and d campaign concurrently: a gets b's vote, and d gets c's.
      for (const id of ['a', 'd']) cluster.campaign(id)
      cluster.settle(ofType('preVote', 'preVoteResponse'))
      const votes = cluster.network.filter(ofType('requestVote'))
      cluster.drop()
      for (const packet of votes) {
        if (`${packet.from}${packet.to}` === 'ab' || `${packet.from}${packet.to}` === 'dc') cluster.duplicate(packet)
      }
      cluster.settle()
      expect(cluster.leader).toBeNull()
      cluster.run(1_000)
      expect(cluster.leader, `seed ${seed}`).not.toBeNull()
    }
  })

  it('H32: a two-voter cluster needs both voters to elect a leader and to commit', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b'] })
    cluster.elect('a')
    cluster.crash('b')
    cluster.node('a').propose('x')
    cluster.run(99)
    expect(cluster.node('a').state).toMatchObject({ role: 'leader', commitIndex: 1 })
    cluster.run(1_000)
    expect(cluster.leader).toBeNull()
    expect(cluster.node('a').state.commitIndex).toBe(1)
    cluster.restart('b')
    cluster.run(1_000)
    expect(cluster.leader?.state.commitIndex).toBeGreaterThanOrEqual(3)
  })

  // Parity: E SingleNodeCandidate; E SingleNodePreCandidate; M Singleton leader is elected
  // Parity: C start.SingleVotingSelfElect
  it('H7: a single voter waits only for its own disk to become leader and to commit', () => {
    const alone = new SoloCore({ voters: ['a'] })
    alone.persistence = 'later'
    alone.tick()
    expect(alone.state).toMatchObject({ role: 'candidate', currentTerm: 1 })
    alone.persist(1)
    expect(alone.state).toMatchObject({ role: 'leader', commitIndex: 0 })
    alone.propose('x')
    expect(alone.state.commitIndex).toBe(0)
    alone.persist()
    expect(alone.state.commitIndex).toBe(2)
  })

  // Parity: E LearnerElectionTimeout; E LearnerCampaign; C election.StayFollowerIfStandBy
  // Parity: C tick.NotInCurrentConfiguration
  it('H17: a learner and a node outside the configuration never campaign', () => {
    const learner = new SoloCore({ id: 'l', learners: ['l'] })
    const stranger = new SoloCore({ id: 'x' })
    for (const node of [learner, stranger]) {
      node.tick(5_000)
      expect(node.state.role).toBe('follower')
      expect(node.sent).toEqual([])
    }
  })

  // Parity: E LearnerCanVote
  it('H18: a learner grants a vote when asked, because it may have been promoted without knowing', () => {
    const learner = new SoloCore({ id: 'l', learners: ['l'] })
    learner.receive('b', requestVote({ term: 1 }))
    expect(learner.last('requestVoteResponse').voteGranted).toBe(true)
  })

  // Parity: E LeaderCycle; E LeaderCyclePreVote; E LeaderElectionWithCheckQuorum
  it('each of five nodes can be elected leader in turn', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e'], checkFreshness: false })
    for (const id of ['a', 'c', 'e', 'b', 'd', 'a']) {
      for (const node of cluster.up) node.clock += 100
      expect(cluster.elect(id).state.leaderId).toBe(id)
    }
  })
})
