// Voting in every role: which requests are granted, what a request changes, and how late or unsolicited responses are
// handled (§5.1, §5.2, §5.4.1, thesis §4.2.3 and §9.6).
import type { Role } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { heartbeat, preVote, requestVote, SoloCore, type SoloOptions } from '../../support/solo-core.js'

const ROLES: readonly Role[] = ['follower', 'preCandidate', 'candidate', 'leader']

/**
 * Creates one of the voters a, b and c in the given role. Its log ends at index 2, term 2; a leader also has its no-op.
 */
function nodeAs(role: Role, options: SoloOptions = {}): SoloCore {
  const node = new SoloCore({ terms: [1, 2], currentTerm: 2, ...options })
  if (role === 'preCandidate') node.timeOut()
  if (role === 'candidate') node.becomeCandidate()
  if (role === 'leader') node.becomeLeader()
  expect(node.state.role).toBe(role)
  node.sent = []
  return node
}

describe('RequestVote with a higher term', () => {
  // Parity: E VoteFromAnyState; W recv_requestvote_reply_true_if_term_greater_than_or_equal_to_current_term
  // Parity: W recv_requestvote_candidate_step_down_if_term_is_higher_than_current_term
  it.each(['follower', 'preCandidate', 'candidate'] as const)(
    'a %s grants a RequestVote with a higher term, and becomes a follower in that term',
    (role) => {
      const node = nodeAs(role)
      node.receive('b', requestVote({ term: 9, lastLogIndex: 2, lastLogTerm: 2 }))
      expect(node.last('requestVoteResponse')).toMatchObject({ term: 9, voteGranted: true })
      expect(node.state).toMatchObject({ role: 'follower', currentTerm: 9, votedFor: 'b', leaderId: null })
      expect(node.durable.hardState).toEqual({ currentTerm: 9, votedFor: 'b' })
    },
  )

  // Parity: E VoteFromAnyState
  it('a leader ignores a higher-term RequestVote while it has a quorum, and grants it after losing the quorum', () => {
    const node = nodeAs('leader')
    const request = requestVote({ term: 9, lastLogIndex: 9, lastLogTerm: 8 })
    node.receive('b', request)
    expect(node.sent).toEqual([])
    expect(node.state).toMatchObject({ role: 'leader', currentTerm: 3 })
    node.tick(100)
    node.receive('b', request)
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 9, votedFor: 'b' })
  })

  it.each(ROLES)(
    'a %s does not vote for a higher-term candidate whose log is outdated; every role except leader still adopts the higher term',
    (role) => {
      const node = nodeAs(role)
      node.receive('b', requestVote({ term: 9, lastLogIndex: 9, lastLogTerm: 1 }))
      const isLeader = role === 'leader'
      expect(node.state).toMatchObject(
        isLeader ? { role, currentTerm: 3 } : { role: 'follower', currentTerm: 9, votedFor: null },
      )
      expect(node.take('requestVoteResponse').map(({ message }) => message.voteGranted)).toEqual(
        isLeader ? [] : [false],
      )
    },
  )
})

describe('RequestVote in the current term', () => {
  // Parity: E RecvMsgVote
  it.each([
    { log: [1, 2], votedFor: null, last: '2/2', granted: true },
    { log: [1, 2], votedFor: 'b', last: '2/2', granted: true },
    { log: [1, 2], votedFor: 'c', last: '2/2', granted: false },
    { log: [1, 2], votedFor: null, last: '1/2', granted: false },
    { log: [1, 2], votedFor: null, last: '9/1', granted: false },
    { log: [1, 2], votedFor: null, last: '1/3', granted: true },
    { log: [1, 2], votedFor: null, last: '0/0', granted: false },
    { log: [], votedFor: null, last: '0/0', granted: true },
    { log: [], votedFor: 'c', last: '9/3', granted: false },
  ] as const)(
    'a follower with log terms $log and votedFor $votedFor answers voteGranted: $granted to a candidate whose last index/term is $last',
    (row) => {
      const { log: terms, votedFor, granted, last } = row
      const [lastLogIndex = 0, lastLogTerm = 0] = last.split('/').map(Number)
      const node = new SoloCore({ terms, currentTerm: 3, votedFor })
      node.receive('b', requestVote({ term: 3, lastLogIndex, lastLogTerm }))
      expect(node.last('requestVoteResponse')).toMatchObject({ term: 3, voteGranted: granted })
      expect(node.state.votedFor).toBe(granted ? 'b' : votedFor)
    },
  )

  // Parity: E RecvMsgVote; W leader_recv_requestvote_does_not_step_down
  // Parity: W leader_recv_requestvote_responds_without_granting
  it.each(['candidate', 'leader'] as const)(
    'a %s rejects a RequestVote in its own term, because it has voted for itself',
    (role) => {
      const node = nodeAs(role)
      node.receive('b', requestVote({ term: 3, lastLogIndex: 9, lastLogTerm: 3 }))
      expect(node.state).toMatchObject({ role, currentTerm: 3, votedFor: 'a' })
      // Even a leader responds, because stickiness applies only to requests with a higher term.
      expect(node.last('requestVoteResponse')).toMatchObject({ term: 3, voteGranted: false })
    },
  )
})

describe('a pre-vote', () => {
  // Parity: E PreVoteFromAnyState
  it.each(ROLES)('a %s keeps its role, term and vote when it receives a pre-vote request', (role) => {
    const node = nodeAs(role)
    const { currentTerm, votedFor } = node.state
    node.receive('b', preVote({ term: 9, round: 4, lastLogIndex: 9, lastLogTerm: 8 }))
    const voteGranted = role !== 'leader'
    // A grant echoes the proposed term, and a rejection carries the voter's own term (H10).
    expect(node.last('preVoteResponse')).toMatchObject({ term: voteGranted ? 9 : currentTerm, round: 4, voteGranted })
    expect(node.state).toMatchObject({ role, currentTerm, votedFor })
    expect(node.durable.hardState.currentTerm).toBe(currentTerm)
  })

  it.each(ROLES)('a %s rejects a pre-vote from a candidate with an outdated log', (role) => {
    const node = nodeAs(role)
    node.receive('b', preVote({ term: 9, lastLogIndex: 9, lastLogTerm: 1 }))
    expect(node.last('preVoteResponse').voteGranted).toBe(false)
  })
})

describe('unsolicited votes', () => {
  // Parity: W recv_requestvote_response_must_be_candidate_to_receive
  it('a follower ignores votes it did not request', () => {
    const node = new SoloCore({ currentTerm: 2, votedFor: 'a' })
    for (const from of ['b', 'c']) {
      node.receive(from, { type: 'requestVoteResponse', term: 2, voteGranted: true })
      node.receive(from, { type: 'preVoteResponse', term: 3, round: 0, voteGranted: true })
    }
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 2, leaderId: null })
  })

  it('a leader ignores vote responses that arrive after its election', () => {
    const node = nodeAs('leader')
    node.receive('c', { type: 'requestVoteResponse', term: 3, voteGranted: true })
    node.receive('c', { type: 'requestVoteResponse', term: 3, voteGranted: false })
    expect(node.state).toMatchObject({ role: 'leader', currentTerm: 3 })
    expect(node.log).toHaveLength(3)
  })
})

describe('a learner that is unaware of its promotion', () => {
  // Parity: E data campaign_learner_must_vote
  it('a learner that has not yet heard of its promotion to voter casts the deciding vote in an election, and follows the new leader', () => {
    // a is down. b knows that c was promoted, but c does not.
    const candidate = new SoloCore({ id: 'b', terms: [1, 1], currentTerm: 1 })
    const learner = new SoloCore({ id: 'c', voters: ['a', 'b'], learners: ['c'], terms: [1], currentTerm: 1 })
    const carry = (from: SoloCore, to: SoloCore): void => {
      const letters = from.sent.filter((sent) => sent.to === to.id)
      from.sent = []
      for (const { message } of letters) to.receive(from.id, message)
    }
    candidate.timeOut()
    for (let trip = 0; trip < 4; trip++) {
      carry(candidate, learner)
      carry(learner, candidate)
    }
    expect(candidate.state).toMatchObject({ role: 'leader', currentTerm: 2, commitIndex: 3 })
    expect(learner.state).toMatchObject({ role: 'follower', leaderId: 'b', votedFor: 'b' })
    expect(learner.log).toEqual(candidate.log)
  })

  // Parity: C start.SingleVotingNotUs
  it('a learner never campaigns, however long the leader is silent', () => {
    const learner = new SoloCore({ id: 'c', voters: ['a', 'b'], learners: ['c'], currentTerm: 1 })
    learner.receive('b', heartbeat({ term: 1 }))
    learner.sent = []
    learner.tick(5_000)
    expect(learner.state).toMatchObject({ role: 'follower', currentTerm: 1 })
    expect(learner.sent).toEqual([])
  })
})
