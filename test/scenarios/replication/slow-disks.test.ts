// Writes and applies that lag behind the messages (thesis §10.2.1; H1, H26, H111): several writes in flight on a
// leader, a follower and a candidate, and across a leader change.
import { describe, expect, it } from 'vitest'
import { append, entriesOf, heartbeat, requestVote, SoloCore } from '../../support/solo-core.js'

const appendsOf = (node: SoloCore) => {
  return node.take('appendEntries').map(({ to, message }) => [to, ...message.entries.map(({ index }) => index)])
}

describe('a leader with several writes in flight', () => {
  function writing(): SoloCore {
    const leader = new SoloCore()
    leader.becomeLeader()
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 1)
    leader.persistence = 'later'
    leader.sent = []
    for (const command of ['x', 'y', 'z']) leader.propose(command)
    return leader
  }

  it('a leader sends each entry immediately, without waiting for its own disk', () => {
    const leader = writing()
    expect(leader.writes).toHaveLength(3)
    expect(appendsOf(leader)).toEqual([
      ['b', 2],
      ['c', 2],
      ['b', 3],
      ['c', 3],
      ['b', 4],
      ['c', 4],
    ])
  })

  // Parity: R async_ready_leader
  it('a leader commits with whichever quorum is durable first: itself and one follower, or both followers', () => {
    const leader = writing()
    leader.acknowledge('b', 4)
    const seen = [leader.state.commitIndex]
    for (let write = 0; write < 3; write++) {
      leader.persist(1)
      seen.push(leader.state.commitIndex)
    }
    expect(seen).toEqual([1, 2, 3, 4])
    const other = writing()
    other.acknowledge('b', 4)
    other.acknowledge('c', 3)
    expect(other.state).toMatchObject({ commitIndex: 3, persistedIndex: 1, lastApplied: 1 })
    other.persist(1)
    expect(other.state).toMatchObject({ commitIndex: 3, persistedIndex: 2, lastApplied: 2 })
  })

  // Parity: R raw_node_overwrite_entries
  it("when a deposed leader's disk writes complete after the new leader has overwritten those entries, they are not counted as persisted", () => {
    const leader = writing()
    leader.receive('c', append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2), leaderCommit: 2 }))
    expect(leader.state).toMatchObject({ role: 'follower', commitIndex: 2, persistedIndex: 1, lastApplied: 1 })
    // The three old writes complete, then the one that replaced them.
    leader.persist(3)
    expect(leader.state).toMatchObject({ persistedIndex: 1, lastApplied: 1 })
    leader.persist()
    expect(leader.state).toMatchObject({ persistedIndex: 2, lastApplied: 2 })
    expect(leader.durable.log.map(({ term }) => term)).toEqual([1, 2])
    expect(leader.take('appendEntriesResponse')).toMatchObject([{ to: 'c', message: { term: 2, index: 2 } }])
  })
})

describe('a follower with several writes in flight', () => {
  // Parity: R async_ready_follower
  it('a follower acknowledges each AppendEntries in order, and only once it is durable', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    for (const index of [1, 2, 3]) {
      const place = { prevLogIndex: index - 1, prevLogTerm: index === 1 ? 0 : 1 }
      node.receive('b', append({ term: 1, ...place, entries: entriesOf(index, 1), leaderCommit: index }))
    }
    expect(node.sent).toEqual([])
    const acknowledged = [1, 2, 3].map(() => {
      node.persist(1)
      return node.take('appendEntriesResponse').map(({ message }) => message.index)
    })
    expect(acknowledged).toEqual([[1], [2], [3]])
  })

  it('a follower answers heartbeats during pending writes, but reports only its durable index', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1) }))
    node.receive('b', heartbeat({ term: 1, prevLogIndex: 2, prevLogTerm: 1, round: 4 }))
    expect(node.last('heartbeatResponse')).toMatchObject({ index: 0, round: 4 })
  })

  // Parity: R raw_node_overwrite_entries
  it('a follower whose not yet persisted entries are overwritten twice keeps the newest, and acknowledges each AppendEntries in its own term', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    for (const term of [1, 2, 3]) node.receive('b', append({ term, entries: entriesOf(1, term, term) }))
    expect(node.state).toMatchObject({ epoch: 2, persistedIndex: 0 })
    // The third leader's heartbeat commits the entries, but none of them is durable here yet.
    node.receive('b', heartbeat({ term: 3, prevLogIndex: 2, prevLogTerm: 3, leaderCommit: 2 }))
    const applied: number[] = []
    while (node.persist(1) > 0) applied.push(node.state.lastApplied)
    // There are three entry writes and two term writes. The last write contains the committed entries.
    expect(applied.slice(0, -1).every((index) => index === 0)).toBe(true)
    expect(applied.at(-1)).toBe(2)
    expect(node.durable.log.map(({ term }) => term)).toEqual([3, 3])
    const terms = node.take('appendEntriesResponse').map(({ message }) => [message.term, message.index])
    expect(terms).toEqual([
      [1, 2],
      [2, 2],
      [3, 2],
    ])
  })
})

describe('a candidate with writes in flight', () => {
  // Parity: R async_ready_become_leader
  it('a candidate requests votes only after its pending writes are durable, and rejects other candidates meanwhile', () => {
    const node = new SoloCore({ currentTerm: 1, votedFor: 'b' })
    node.persistence = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1) }))
    node.sent = []
    node.becomeCandidate()
    // Term 2 and the node's own vote are queued after the entries, so all messages in term 2 must wait as well.
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 2, votedFor: 'a' })
    node.receive('b', requestVote({ term: 2, lastLogIndex: 9, lastLogTerm: 1 }))
    expect([...node.take('requestVote'), ...node.take('requestVoteResponse')]).toEqual([])
    node.persist()
    expect(node.sent.map(({ to, message }) => [to, message.type, message.term])).toEqual([
      ['b', 'appendEntriesResponse', 1],
      ['b', 'requestVote', 2],
      ['c', 'requestVote', 2],
      ['b', 'requestVoteResponse', 2],
    ])
    expect(node.sent.at(-1)?.message).toMatchObject({ voteGranted: false })
    expect(node.last('requestVote')).toMatchObject({ lastLogIndex: 2, lastLogTerm: 1 })
    expect(node.durable.hardState).toEqual({ currentTerm: 2, votedFor: 'a' })
  })

  // Parity: R async_ready_become_leader
  it('a newly elected leader sends its no-op immediately, before it is durable locally', () => {
    const node = new SoloCore({ terms: [1, 1], currentTerm: 1 })
    node.becomeCandidate()
    node.persistence = 'later'
    node.sent = []
    node.receive('b', { type: 'requestVoteResponse', term: 2, voteGranted: true })
    expect(node.state).toMatchObject({ role: 'leader', persistedIndex: 2 })
    expect(appendsOf(node)).toEqual([
      ['b', 3],
      ['c', 3],
    ])
    node.acknowledge('b', 3)
    expect(node.state.commitIndex).toBe(0)
    node.persist()
    expect(node.state.commitIndex).toBe(3)
  })
})

describe('a lagging state machine', () => {
  // Parity: R raw_node_with_async_apply
  it('a leader keeps accepting and committing proposals while its state machine lags, and the applied index may advance by any step size', () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.applies = 'later'
    for (let index = 1; index <= 6; index++) {
      leader.acknowledge('b', index)
      leader.propose(`${index}`)
    }
    expect(leader.state).toMatchObject({ commitIndex: 6, lastApplied: 0, log: { lastIndex: 7 } })
    for (const index of [2, 3, 6]) {
      leader.step({ type: 'applied', now: leader.clock, index })
      expect(leader.state.lastApplied).toBe(index)
    }
    expect(() => leader.step({ type: 'applied', now: leader.clock, index: 7 })).toThrow(/committed/)
  })

  it('the Raft core fails an assertion if the reported applied index goes backwards or exceeds the last index persisted to disk', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.applies = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1), leaderCommit: 2 }))
    expect(() => node.step({ type: 'applied', now: node.clock, index: 1 })).toThrow(/durable/)
    const again = new SoloCore({ terms: [1, 1], currentTerm: 1 })
    again.receive('b', heartbeat({ term: 1, prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 }))
    expect(again.state.lastApplied).toBe(2)
    expect(() => again.step({ type: 'applied', now: again.clock, index: 1 })).toThrow(/never falls/)
  })
})
