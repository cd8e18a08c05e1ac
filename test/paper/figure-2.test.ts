// Figure 2 of the Raft paper, box by box: each RPC's receiver implementation and the rules for servers. Read this file
// alongside the figure. The sections that explain the rules have their own test files.
import { describe, expect, it } from 'vitest'
import {
  append,
  appendResponse,
  entriesOf,
  heartbeat,
  heartbeatResponse,
  preVote,
  requestVote,
  SoloCore,
} from '../support/solo-core.js'

describe('figure 2: AppendEntries RPC, receiver implementation', () => {
  // Parity: E StepIgnoreOldTermMsg
  it("1. AppendEntries is rejected if term < currentTerm, and the response carries the receiver's term", () => {
    const node = new SoloCore({ terms: [1, 2], currentTerm: 3 })
    node.receive('b', append({ term: 2, prevLogIndex: 2, prevLogTerm: 2, entries: entriesOf(3, 2) }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ term: 3, outcome: 'mismatch' })
    expect(node.state).toMatchObject({ leaderId: null, log: { lastIndex: 2 } })
  })

  it('2. AppendEntries is rejected if the log has no entry at prevLogIndex whose term is prevLogTerm', () => {
    for (const [prevLogIndex, prevLogTerm] of [
      [3, 2],
      [2, 1],
      [2, 3],
    ] as const) {
      const node = new SoloCore({ terms: [1, 2], currentTerm: 3 })
      node.receive('b', append({ term: 3, prevLogIndex, prevLogTerm, entries: entriesOf(prevLogIndex + 1, 3) }))
      expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'mismatch', index: prevLogIndex })
      expect(node.log).toHaveLength(2)
    }
  })

  it('3. AppendEntries deletes an existing entry that conflicts with a new one, and all that follow it', () => {
    const node = new SoloCore({ terms: [1, 2, 2, 2], currentTerm: 3 })
    node.receive('b', append({ term: 3, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 3) }))
    expect(node.log.map((entry) => entry.term)).toEqual([1, 3])
    expect(node.durable.log.map((entry) => entry.term)).toEqual([1, 3])
  })

  it('3. AppendEntries keeps non-conflicting entries, even those beyond the end of the message (H22)', () => {
    const node = new SoloCore({ terms: [1, 2, 2, 2], currentTerm: 2 })
    node.receive('b', append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2) }))
    expect(node.log.map((entry) => entry.term)).toEqual([1, 2, 2, 2])
    node.receive('b', append({ term: 2, prevLogIndex: 0, prevLogTerm: 0 }))
    expect(node.log).toHaveLength(4)
  })

  it('4. AppendEntries appends the entries that are not already in the log', () => {
    const node = new SoloCore({ terms: [1, 1], currentTerm: 1 })
    node.receive('b', append({ term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 1, 1, 1) }))
    expect(node.log.map((entry) => entry.index)).toEqual([1, 2, 3, 4])
  })

  it('5. AppendEntries sets commitIndex to min(leaderCommit, index of the last new entry) (H23)', () => {
    const node = new SoloCore({ terms: [1, 1, 1, 1], currentTerm: 1 })
    const message = append({ term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 1) })
    node.receive('b', { ...message, leaderCommit: 1 })
    expect(node.state.commitIndex).toBe(1)
    node.receive('b', { ...message, leaderCommit: 4 })
    expect(node.state.commitIndex).toBe(2)
    node.receive('b', { ...message, leaderCommit: 0 })
    expect(node.state.commitIndex).toBe(2)
  })

  it('a follower acknowledges the last index of the message, not the last index of its own log (H25)', () => {
    const node = new SoloCore({ terms: [1, 1, 1, 1], currentTerm: 2 })
    node.receive('b', append({ term: 2, prevLogIndex: 2, prevLogTerm: 1 }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 2 })
  })

  it('a heartbeat advances commitIndex no further than a matching prevLogIndex (H23)', () => {
    const node = new SoloCore({ terms: [1, 1, 1], currentTerm: 2 })
    node.receive('b', heartbeat({ term: 2, prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 3 }))
    expect(node.state.commitIndex).toBe(1)
    expect(node.last('heartbeatResponse').index).toBe(1)
    node.receive('b', heartbeat({ term: 2, prevLogIndex: 2, prevLogTerm: 2, leaderCommit: 3 }))
    expect(node.state.commitIndex).toBe(1)
    expect(node.last('heartbeatResponse').index).toBe(-1)
  })
})

describe('figure 2: RequestVote RPC, receiver implementation', () => {
  // Parity: W recv_requestvote_reply_false_if_term_less_than_current_term
  it('RequestVote receiver: 1. replies false if term < currentTerm', () => {
    const node = new SoloCore({ terms: [1], currentTerm: 3 })
    node.receive('b', requestVote({ term: 2, lastLogIndex: 9, lastLogTerm: 2 }))
    expect(node.last('requestVoteResponse')).toMatchObject({ term: 3, voteGranted: false })
    expect(node.state.votedFor).toBeNull()
  })

  // Parity: W recv_requestvote_reply_true_if_term_greater_than_or_equal_to_current_term
  // Parity: W recv_requestvote_depends_on_candidate_id; E paper FollowerVote
  it('RequestVote receiver: 2. grants if votedFor is null or the candidate, and its log is at least as up to date', () => {
    const table = [
      { votedFor: null, lastLogTerm: 1, lastLogIndex: 2, granted: true },
      { votedFor: 'b', lastLogTerm: 1, lastLogIndex: 2, granted: true },
      { votedFor: 'c', lastLogTerm: 1, lastLogIndex: 2, granted: false },
      { votedFor: null, lastLogTerm: 1, lastLogIndex: 1, granted: false },
      { votedFor: 'b', lastLogTerm: 1, lastLogIndex: 1, granted: false },
    ]
    for (const { votedFor, granted, ...last } of table) {
      const node = new SoloCore({ terms: [1, 1], currentTerm: 2, votedFor })
      node.receive('b', requestVote({ term: 2, ...last }))
      expect(node.last('requestVoteResponse'), JSON.stringify(last)).toMatchObject({ term: 2, voteGranted: granted })
    }
  })
})

describe('figure 2: all servers', () => {
  it('a server applies committed entries only once they are durable locally', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1), leaderCommit: 2 }))
    expect(node.state).toMatchObject({ commitIndex: 2, lastApplied: 0 })
    node.persist()
    expect(node.state.lastApplied).toBe(2)
  })

  // Parity: C CandidateRecvRequestWithHigherTerm; E paper FollowerUpdateTermFromMessage
  // Parity: E paper CandidateUpdateTermFromMessage; E paper LeaderUpdateTermFromMessage; E paper CandidateFallback
  it('a server in any role adopts a higher term from a request or response, and becomes a follower', () => {
    const messages = [
      requestVote({ term: 9 }),
      append({ term: 9 }),
      heartbeat({ term: 9 }),
      appendResponse({ term: 9, index: 0 }),
      heartbeatResponse({ term: 9 }),
      { type: 'requestVoteResponse', term: 9, voteGranted: false } as const,
      { type: 'preVoteResponse', term: 9, round: 1, voteGranted: false } as const,
    ]
    const roles = {
      follower: () => {},
      preCandidate: (node: SoloCore) => node.timeOut(),
      candidate: (node: SoloCore) => node.becomeCandidate(),
      leader: (node: SoloCore) => node.becomeLeader(),
    }
    for (const message of messages) {
      for (const [role, become] of Object.entries(roles)) {
        const node = new SoloCore()
        become(node)
        // A leader ignores RequestVote because of leader stickiness (thesis 4.2.3).
        if (role === 'leader' && message.type === 'requestVote') continue
        node.receive('b', message)
        expect(node.state, `${role} and ${message.type}`).toMatchObject({ currentTerm: 9, role: 'follower' })
        expect(node.durable.hardState.currentTerm).toBe(9)
      }
    }
  })

  it('a pre-vote request or a granted pre-vote with a higher term does not change currentTerm', () => {
    const node = new SoloCore()
    node.receive('b', preVote({ term: 9 }))
    node.receive('b', { type: 'preVoteResponse', term: 9, round: 1, voteGranted: true })
    expect(node.state.currentTerm).toBe(0)
  })
})

describe('figure 2: followers', () => {
  it('a follower responds to RequestVote, AppendEntries and heartbeats', () => {
    const node = new SoloCore()
    node.receive('b', requestVote({ term: 1 }))
    node.receive('b', append({ term: 1 }))
    node.receive('b', heartbeat({ term: 1 }))
    const types = node.sent.map((sent) => sent.message.type)
    expect(types).toEqual(['requestVoteResponse', 'appendEntriesResponse', 'heartbeatResponse'])
  })

  // Parity: E paper FollowerStartElection
  it('a follower campaigns if the election timeout elapses without hearing from a leader or granting a vote', () => {
    const node = new SoloCore()
    node.timeOut()
    expect(node.state.role).toBe('preCandidate')
  })

  // Parity: W recv_requestvote_reset_timeout
  it('H15: a follower resets its election timer only on a message from the current leader or on granting a vote', () => {
    const restarts = [
      heartbeat({ term: 2 }),
      append({ term: 2 }),
      requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }),
    ]
    const others = [
      heartbeat({ term: 1 }),
      append({ term: 1 }),
      requestVote({ term: 2 }),
      requestVote({ term: 1, lastLogIndex: 9, lastLogTerm: 1 }),
      preVote({ term: 3, lastLogIndex: 1, lastLogTerm: 1 }),
      appendResponse({ term: 2, index: 0 }),
    ]
    for (const message of [...restarts, ...others]) {
      const node = new SoloCore({ terms: [1], currentTerm: 2 })
      const before = node.state.electionDeadline
      node.receive('b', message)
      expect(node.state.electionDeadline !== before, JSON.stringify(message)).toBe(
        restarts.some((restart) => restart === message),
      )
    }
  })
})

describe('figure 2: candidates', () => {
  // Parity: E paper FollowerStartElection; E paper VoteRequest
  it('a new candidate increments its term, votes for itself, resets its timer and sends RequestVote to all voters', () => {
    const node = new SoloCore({ terms: [1, 2], voters: ['a', 'b', 'c', 'd'] })
    node.becomeCandidate(['b', 'c'])
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 3, votedFor: 'a' })
    expect(node.durable.hardState).toEqual({ currentTerm: 3, votedFor: 'a' })
    expect(node.state.electionDeadline).toBeGreaterThanOrEqual(node.clock + 100)
    const asked = node.take('requestVote')
    expect(asked.map(({ to }) => to)).toEqual(['b', 'c', 'd'])
    expect(asked[0]?.message).toEqual(requestVote({ term: 3, lastLogIndex: 2, lastLogTerm: 2 }))
  })

  it('a candidate becomes leader on receiving votes from a majority', () => {
    const node = new SoloCore()
    node.becomeCandidate()
    node.receive('c', { type: 'requestVoteResponse', term: 1, voteGranted: true })
    expect(node.state.role).toBe('leader')
  })

  // Parity: E CandidateResetTermMsgApp; C CandidateRecvRequestWithSameTerm; E paper CandidateFallback
  it('a candidate becomes a follower on AppendEntries or a heartbeat from a leader of its term', () => {
    for (const message of [append({ term: 1 }), heartbeat({ term: 1 })]) {
      const node = new SoloCore()
      node.becomeCandidate()
      node.receive('b', message)
      expect(node.state).toMatchObject({ role: 'follower', leaderId: 'b', currentTerm: 1, votedFor: 'a' })
    }
  })

  // Parity: E paper CandidateStartNewElection
  it('a candidate starts a new pre-vote round if the election timeout elapses', () => {
    const node = new SoloCore()
    node.becomeCandidate()
    node.timeOut()
    expect(node.state).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
    expect(node.take('preVote').at(-1)?.message.term).toBe(2)
  })
})

describe('figure 2: leaders', () => {
  // Parity: E paper LeaderBcastBeat
  it('a new leader sends heartbeats every interval, and starts with nextIndex = last log index + 1 and matchIndex = 0', () => {
    const node = new SoloCore({ terms: [1, 1] })
    node.becomeLeader()
    expect(node.take('heartbeat').map(({ to }) => to)).toEqual(['b', 'c'])
    expect(node.state.progress.get('b')).toMatchObject({ nextIndex: 3, matchIndex: 0 })
    node.tick(29)
    expect(node.take('heartbeat')).toEqual([])
    node.tick(1)
    expect(node.take('heartbeat').map(({ to }) => to)).toEqual(['b', 'c'])
  })

  // Parity: E paper LeaderStartReplication
  it('a leader appends client commands to its own log', () => {
    const node = new SoloCore()
    node.becomeLeader()
    const id = node.propose('x', 'y')
    expect(node.results).toEqual([{ type: 'appended', id, firstIndex: 2, term: 1 }])
    expect(node.log.map((entry) => entry.type)).toEqual(['noop', 'command', 'command'])
  })

  it('a leader sends entries starting at nextIndex, and advances nextIndex and matchIndex on success', () => {
    const node = new SoloCore()
    node.becomeLeader()
    node.acknowledge('b', 1)
    node.sent = []
    node.propose('x')
    expect(node.take('appendEntries')).toMatchObject([
      { to: 'b', message: { prevLogIndex: 1, entries: [{ index: 2 }] } },
    ])
    node.acknowledge('b', 2)
    expect(node.state.progress.get('b')).toMatchObject({ nextIndex: 3, matchIndex: 2 })
  })

  it('a leader lowers nextIndex and retries when AppendEntries is rejected', () => {
    const node = new SoloCore({ terms: [1, 1, 1] })
    node.becomeLeader()
    node.sent = []
    node.receive('b', appendResponse({ term: 2, outcome: 'mismatch', index: 3, hintIndex: 1, hintTerm: 1 }))
    expect(node.take('appendEntries')).toMatchObject([{ to: 'b', message: { prevLogIndex: 1, prevLogTerm: 1 } }])
  })

  it('a leader commits index N when a majority has it and log[N].term is the current term', () => {
    const node = new SoloCore({ terms: [1], voters: ['a', 'b', 'c', 'd', 'e'] })
    node.becomeLeader()
    node.acknowledge('b', 2)
    expect(node.state.commitIndex).toBe(0)
    node.acknowledge('c', 2)
    expect(node.state.commitIndex).toBe(2)
  })

  // Parity: E LeaderStepdownWhenQuorumLost
  it('H10, H13: a leader steps down, keeping its vote, if no quorum responds within an election timeout', () => {
    const node = new SoloCore()
    node.becomeLeader()
    node.tick(99)
    expect(node.state.role).toBe('leader')
    node.tick(1)
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 1, votedFor: 'a', leaderId: null })
  })
})
