// Election details that the paper leaves to the implementer: delayed duplicates, slow disks, and which node campaigns
// first.
import { describe, expect, it } from 'vitest'
import { CoreCluster } from '../../support/core-cluster.js'
import {
  append,
  entriesOf,
  heartbeat,
  heartbeatResponse,
  preVote,
  requestVote,
  SoloCore,
} from '../../support/solo-core.js'

const timeoutNow = (term: number) => ({ type: 'timeoutNow', term }) as const
const vote = (term: number) => ({ type: 'requestVoteResponse', term, voteGranted: true }) as const

describe('a node that receives TimeoutNow', () => {
  it('a node campaigns on TimeoutNow even if it has not heard from that leader before', () => {
    const node = new SoloCore()
    node.receive('b', timeoutNow(1))
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 2 })
  })

  it('a pre-candidate becomes a candidate on TimeoutNow', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.timeOut()
    node.receive('b', timeoutNow(1))
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 2 })
  })

  it('a follower ignores a TimeoutNow that its leader sent in an earlier term', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 3 }))
    node.receive('b', timeoutNow(2))
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 3 })
  })

  it('a candidate ignores TimeoutNow and stays in its current election', () => {
    const node = new SoloCore()
    node.becomeCandidate()
    node.receive('b', timeoutNow(1))
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 1 })
  })
})

describe('votes', () => {
  it('H12: pre-votes granted before a restart are ignored, even though round numbers start at 1 again', () => {
    const node = new SoloCore({ currentTerm: 5 })
    node.timeOut()
    for (const from of ['b', 'c']) node.receive(from, { type: 'preVoteResponse', term: 3, round: 1, voteGranted: true })
    expect(node.state.role).toBe('preCandidate')
  })

  it('H5: a vote is persisted only once, however often the candidate requests it', () => {
    const node = new SoloCore()
    expect(node.receive('b', requestVote({ term: 1 })).hardState).toEqual({ currentTerm: 1, votedFor: 'b' })
    expect(node.receive('b', requestVote({ term: 1 })).hardState).toBeUndefined()
    expect(node.last('requestVoteResponse').voteGranted).toBe(true)
  })

  it('a candidate tracks which nodes voted for it, for diagnosing a failed election', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'] })
    node.becomeCandidate(['b', 'c'])
    node.receive('d', vote(1))
    expect(node.state).toMatchObject({ role: 'candidate', roundVotes: new Set(['a', 'd']) })
  })

  it('a candidate that timed out and began a new pre-vote round still wins its election when late votes arrive, and does not count them as pre-votes', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'] })
    node.becomeCandidate(['b', 'c'])
    node.timeOut()
    node.receive('d', vote(1))
    expect(node.state).toMatchObject({ role: 'preCandidate', roundVotes: new Set(['a']) })
    node.receive('e', vote(1))
    expect(node.state).toMatchObject({ role: 'leader', currentTerm: 1 })
  })
})

describe('a candidate with a slow disk', () => {
  it('a candidate with a slow disk waits a full election timeout from when its vote requests are sent', () => {
    const node = new SoloCore()
    node.persistence = 'later'
    node.becomeCandidate()
    node.clock += 5_000
    node.persist()
    expect(node.take('requestVote')).toHaveLength(2)
    expect(node.state.electionDeadline).toBeGreaterThanOrEqual(node.clock + 100)
  })
})

describe('votes on a slow disk', () => {
  it('H6: a candidate does not count its own vote when only its vote of an earlier term is durable', () => {
    const node = new SoloCore()
    node.persistence = 'later'
    node.becomeCandidate()
    node.receive('b', timeoutNow(2))
    node.persist(1)
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 3, roundVotes: new Set() })
    node.persist()
    expect(node.state.roundVotes).toEqual(new Set(['a']))
  })

  it('H1: a vote in a term that is already durable is sent only once the vote is durable too', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', requestVote({ term: 1 }))
    expect(node.sent).toEqual([])
    node.persist()
    expect(node.last('requestVoteResponse').voteGranted).toBe(true)
  })

  it('H125: a node rejects pre-votes until the vote that it has just granted is durable', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', requestVote({ term: 1 }))
    node.receive('c', preVote({ term: 2 }))
    node.persist()
    node.receive('c', preVote({ term: 2 }))
    expect(node.take('preVoteResponse').map(({ message }) => message.voteGranted)).toEqual([false, true])
  })

  it('a response to a vote request waits for pending log writes, even if the term and vote are durable', () => {
    const node = new SoloCore({ currentTerm: 1, votedFor: 'b' })
    node.persistence = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1) }))
    node.receive('b', requestVote({ term: 1, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(node.take('requestVoteResponse')).toEqual([])
    node.persist()
    expect(node.last('requestVoteResponse').voteGranted).toBe(true)
  })
})

describe('a pre-vote that is granted after its round has ended', () => {
  /** Returns a pre-candidate in its second round, 50 ms after that round began. */
  function preCandidate(): SoloCore {
    const node = new SoloCore({ terms: [1] })
    node.timeOut()
    node.timeOut()
    node.tick(50)
    return node
  }
  const lateGrant = { type: 'preVoteResponse', term: 2, round: 1, voteGranted: true } as const

  it('a late pre-vote keeps the current round open for two election timeouts if the node has rejected a rival with an older log', () => {
    const node = preCandidate()
    node.receive('c', preVote({ term: 2 }))
    node.receive('b', lateGrant)
    expect(node.state).toMatchObject({ role: 'preCandidate', electionDeadline: node.clock + 200 })
  })

  it('a late pre-vote leaves the election timer alone if the node has rejected no rival', () => {
    const node = preCandidate()
    const { electionDeadline } = node.state
    node.receive('b', lateGrant)
    expect(node.state).toMatchObject({ role: 'preCandidate', electionDeadline })
  })
})

describe('a change of role', () => {
  it('a change of role ends the batch of events, even if the term stays the same', () => {
    const node = new SoloCore()
    node.becomeCandidate()
    expect(node.receive('b', vote(1))).toMatchObject({ roles: [{ role: 'leader', term: 1 }], endsBatch: true })
  })
})

describe('the target of a leadership transfer', () => {
  it('among equally up-to-date voters, a leadership transfer goes to the one that answered the later heartbeat', () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 1)
    leader.tick(70)
    leader.receive('b', heartbeatResponse({ term: 1, echoMs: leader.clock - 40 }))
    leader.receive('c', heartbeatResponse({ term: 1, echoMs: leader.clock - 10 }))
    leader.transfer()
    expect(leader.take('timeoutNow').map(({ to }) => to)).toEqual(['c'])
  })
})

describe('followers after the leader resets the connection', () => {
  it('after the leader resets its connections, followers campaign in id order, half a heartbeat interval apart', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e'] })
    cluster.elect('c')
    for (const [turn, id] of ['a', 'b', 'd', 'e'].entries()) {
      const node = cluster.node(id)
      node.peerStatus('c', 'reset')
      const waitsMs = node.state.electionDeadline - node.clock
      expect(waitsMs, id).toBeGreaterThanOrEqual(15 * turn)
      expect(waitsMs, id).toBeLessThan(15 * (turn + 0.5))
    }
  })
})

describe('a learner whose leader is silent', () => {
  it('a learner that hears nothing from its leader for an election timeout considers the leader unknown, but does not start an election', () => {
    const node = new SoloCore({ voters: ['b', 'c'], learners: ['a'] })
    node.receive('b', heartbeat({ term: 1 }))
    node.tick(node.state.electionDeadline - 1)
    expect(node.state.leaderId).toBe('b')
    node.clock = node.state.electionDeadline
    node.tick()
    expect([node.state.leaderId, node.state.role, node.take('preVote')]).toEqual([null, 'follower', []])
  })
})
