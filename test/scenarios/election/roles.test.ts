// Role transitions (figure 4): which are allowed, how each affects the term and the known leader, and that leftovers
// from a previous role (the node's own vote, its own write, a late response) are ignored.
import type { Message, Role } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster } from '../../support/core-cluster.js'
import { append, heartbeat, heartbeatResponse, requestVote, SoloCore } from '../../support/solo-core.js'

const grant = (term: number) => ({ type: 'requestVoteResponse', term, voteGranted: true }) as const
const preGrant = (term: number, round: number) => ({ type: 'preVoteResponse', term, round, voteGranted: true }) as const

const BECOME: Readonly<Record<Role, (node: SoloCore) => void>> = {
  follower: () => {},
  preCandidate: (node) => node.timeOut(),
  candidate: (node) => node.becomeCandidate(),
  leader: (node) => node.becomeLeader(),
}

describe('role transitions', () => {
  // Parity: E StateTransition
  it('under partitions and message loss, nodes change roles only as figure 4 of the Raft paper allows, extended by the pre-candidate role', {
    tags: 'slow',
  }, () => {
    const allowed = new Set([
      'follower preCandidate',
      'preCandidate candidate',
      'candidate preCandidate',
      'candidate leader',
      'preCandidate leader',
      'preCandidate follower',
      'candidate follower',
      'leader follower',
    ])
    const seen = new Set<string>()
    for (let seed = 1; seed <= 8; seed++) {
      const cluster = new CoreCluster({ seed, voters: ['a', 'b', 'c', 'd'] })
      for (let at = 0; at < 24; at++) {
        if (at % 4 === 0) cluster.partition(at % 8 === 0 ? ['a', 'b'] : ['a', 'c', 'd'], ['b'])
        if (at % 4 === 2) cluster.heal()
        cluster.drop(({ message }) => message.type === 'requestVoteResponse' && (at + seed) % 3 === 0)
        cluster.run(70 + seed)
      }
      for (const { roles } of cluster.nodes.values()) {
        for (const { previous, role } of roles) seen.add(`${previous} ${role}`)
      }
    }
    expect([...seen].filter((change) => !allowed.has(change))).toEqual([])
    for (const change of ['follower preCandidate', 'preCandidate candidate', 'candidate leader', 'leader follower']) {
      expect(seen, change).toContain(change)
    }
  })

  // Parity: E StateTransition
  it.each([
    { from: 'follower', by: 'a timeout', to: 'preCandidate', term: 2, leaderId: null },
    { from: 'preCandidate', by: 'a timeout', to: 'preCandidate', term: 2, leaderId: null },
    { from: 'preCandidate', by: 'a granted vote', to: 'candidate', term: 3, leaderId: null },
    { from: 'preCandidate', by: 'a heartbeat', to: 'follower', term: 2, leaderId: 'b' },
    { from: 'candidate', by: 'a timeout', to: 'preCandidate', term: 3, leaderId: null },
    { from: 'candidate', by: 'a granted vote', to: 'leader', term: 3, leaderId: 'a' },
    { from: 'candidate', by: 'a heartbeat', to: 'follower', term: 3, leaderId: 'b' },
    { from: 'leader', by: 'a timeout', to: 'follower', term: 3, leaderId: null },
    { from: 'leader', by: 'a granted vote', to: 'leader', term: 3, leaderId: 'a' },
  ] as const)(
    'role transition: after $by, a $from is a $to in term $term, with leaderId $leaderId',
    ({ from, by, to, term, leaderId }) => {
      const node = new SoloCore({ terms: [1], currentTerm: 2 })
      BECOME[from](node)
      const { currentTerm, preVoteRound } = node.state
      if (by === 'a timeout') from === 'leader' ? node.tick(100) : node.timeOut()
      if (by === 'a heartbeat') node.receive('b', heartbeat({ term: currentTerm }))
      if (by === 'a granted vote') {
        node.receive('b', from === 'preCandidate' ? preGrant(currentTerm + 1, preVoteRound) : grant(currentTerm))
      }
      expect(node.state).toMatchObject({ role: to, currentTerm: term, leaderId })
    },
  )
})

describe('a higher term', () => {
  const messages: readonly { readonly message: Message; readonly leaderId: string | null }[] = [
    { message: requestVote({ term: 7 }), leaderId: null },
    { message: append({ term: 7 }), leaderId: 'b' },
    { message: heartbeat({ term: 7 }), leaderId: 'b' },
  ]
  const rows = messages.flatMap((row) => (Object.keys(BECOME) as Role[]).map((role) => ({ ...row, role })))

  // Parity: E CandidateResetTermMsgHeartbeat; E CandidateResetTermMsgApp; E AllServerStepdown
  it.each(rows)(
    'on receiving $message.type with a higher term, a $role becomes a follower with leaderId $leaderId and keeps its log unchanged',
    (row) => {
      const { message, leaderId, role } = row
      const node = new SoloCore({ terms: [1, 2], currentTerm: 2 })
      BECOME[role](node)
      const { length } = node.log
      // A leader in contact with a quorum ignores RequestVote, so let it lose the quorum first.
      if (role === 'leader' && message.type === 'requestVote') node.tick(100)
      node.receive('b', message)
      expect(node.state).toMatchObject({ role: 'follower', currentTerm: 7, leaderId })
      expect(node.log).toHaveLength(length)
    },
  )
})

describe('a leader', () => {
  // Parity: E CampaignWhileLeader; E PreCampaignWhileLeader; O t13_elect_while_leader
  it('a leader never campaigns, however long ago its election timer expired', () => {
    const node = new SoloCore()
    node.becomeLeader()
    const { electionDeadline } = node.state
    for (let time = 0; time < 2_000; time += 50) {
      node.tick(50)
      for (const from of ['b', 'c']) node.receive(from, heartbeatResponse({ term: 1 }))
    }
    expect(node.clock).toBeGreaterThan(electionDeadline + 1_000)
    expect(node.state).toMatchObject({ role: 'leader', currentTerm: 1, preVoteRound: 1 })
    expect(node.roles.map(({ role }) => role)).toEqual(['preCandidate', 'candidate', 'leader'])
    expect(node.take('preVote')).toHaveLength(2)
  })

  // Parity: O t13_elect_while_leader
  it('the leader of a single-voter cluster never campaigns again', () => {
    const node = new SoloCore({ voters: ['a'] })
    node.tick(5_000)
    expect(node.state).toMatchObject({ role: 'leader', currentTerm: 1, preVoteRound: 1 })
  })

  // Parity: E LeaderMsgAppSelfAckAfterTermChange
  it('a deposed leader does not advance commitIndex when its pending write becomes durable', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c'] })
    node.becomeLeader()
    node.persistence = 'later'
    node.propose('x')
    node.acknowledge('b', 1)
    expect(node.state.commitIndex).toBe(1)
    node.receive('c', heartbeat({ term: 2 }))
    node.persist()
    expect(node.state).toMatchObject({ role: 'follower', leaderId: 'c', commitIndex: 1, persistedIndex: 2 })
  })

  // Parity: E LeaderMsgAppSelfAckAfterTermChange
  it("when a deposed leader's disk write completes after the new leader has overwritten that entry, the entry is not counted as persisted", () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c'] })
    node.becomeLeader()
    node.persistence = 'later'
    node.propose('x')
    const entries = [{ index: 2, term: 2, type: 'noop', timestamp: 0, data: new Uint8Array() }] as const
    node.receive('c', append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries }))
    node.persist(1)
    expect(node.state).toMatchObject({ role: 'follower', persistedIndex: 1, commitIndex: 0 })
  })
})

describe('an abandoned election', () => {
  // Parity: E CandidateSelfVoteAfterLostElection
  it.each([
    { what: 'the leader of its term', message: heartbeat({ term: 1 }), votedFor: 'a' },
    { what: 'a higher term', message: heartbeat({ term: 2 }), votedFor: 'b' },
  ])(
    'a candidate that stepped down on seeing $what does not become leader when the disk write of its vote for itself completes later',
    ({ message, votedFor }) => {
      const node = new SoloCore({ voters: ['a', 'b', 'c'] })
      node.persistence = 'later'
      node.becomeCandidate()
      node.receive('c', grant(1))
      node.receive('b', message)
      node.persist()
      node.receive('c', grant(1))
      expect(node.state).toMatchObject({ role: 'follower', leaderId: 'b', currentTerm: message.term, votedFor })
      expect(node.roles.map(({ role }) => role)).not.toContain('leader')
    },
  )

  // Parity: E CandidateSelfVoteAfterLostElectionPreVote
  it('a pre-candidate that became a follower again ignores late pre-vote grants', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c'], currentTerm: 1 })
    node.timeOut()
    const { preVoteRound } = node.state
    node.receive('b', heartbeat({ term: 1 }))
    for (const from of ['b', 'c']) node.receive(from, preGrant(2, preVoteRound))
    expect(node.state).toMatchObject({ role: 'follower', leaderId: 'b', currentTerm: 1 })
  })
})

describe('a node outside its own configuration', () => {
  // Parity: E NonPromotableVoterWithCheckQuorum
  it('a node outside its own configuration follows the leader and stores entries, but never campaigns', () => {
    const node = new SoloCore({ id: 'x', voters: ['a', 'b', 'c'], currentTerm: 1 })
    const entries = [{ index: 1, term: 1, type: 'noop', timestamp: 0, data: new Uint8Array() }] as const
    node.receive('a', append({ term: 1, entries, leaderCommit: 1 }))
    expect(node.state).toMatchObject({ role: 'follower', leaderId: 'a', commitIndex: 1 })
    node.sent = []
    node.tick(5_000)
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 1, preVoteRound: 0 })
    expect(node.sent).toEqual([])
  })
})
