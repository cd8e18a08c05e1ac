// Tracking which writes are durable, and which were overwritten while in flight (thesis §10.2.1; H1, H26, H27, H111,
// H118).
import { describe, expect, it } from 'vitest'
import { append, entriesOf, heartbeat, requestVote, SoloCore } from '../../support/solo-core.js'

describe('two overlapping appends in flight', () => {
  /** Appends entries 1..3 of term 1, then overwrites 2..3 with term 2. Neither write is durable yet. */
  function overlapping(): SoloCore {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1, 1) }))
    node.receive('c', append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2, 2) }))
    return node
  }

  // Parity: E log StableTo
  it('H26: completing a write whose entries were overwritten does not advance persistedIndex', () => {
    const node = overlapping()
    node.persist(1)
    expect(node.state.persistedIndex).toBe(0)
    expect(node.sent.filter(({ message }) => message.type === 'appendEntriesResponse')).toHaveLength(1)
    node.persist(1)
    expect(node.state.persistedIndex).toBe(3)
    expect(node.durable.log.map((entry) => entry.term)).toEqual([1, 2, 2])
  })

  it('H26: write completions reported out of order never count an unwritten entry as durable', () => {
    const node = overlapping()
    const [first, second] = node.writes
    const tell = (write: typeof first) => {
      const hardState = write?.hardState ?? null
      const index = write?.entries.at(-1)?.index ?? 0
      node.step({ type: 'persisted', now: node.clock, hardState, index, epoch: write?.epoch ?? 0 })
    }
    tell(second)
    expect(node.state.persistedIndex).toBe(3)
    tell(first)
    expect(node.state.persistedIndex).toBe(3)
  })

  // Parity: E data async_storage_writes_append_aba_race
  it('H26: when the same log indexes are overwritten twice while writes are pending, only the last write makes them count as durable (ABA problem)', () => {
    const node = overlapping()
    node.receive('b', append({ term: 3, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 3, 3) }))
    expect(node.state.epoch).toBe(2)
    node.persist(2)
    expect(node.state.persistedIndex).toBe(0)
    node.persist(1)
    expect(node.state.persistedIndex).toBe(3)
    expect(node.durable.log.map((entry) => entry.term)).toEqual([1, 3, 3])
  })

  it('a truncation lowers persistedIndex to the last remaining entry', () => {
    const node = new SoloCore({ terms: [1, 1, 1], currentTerm: 1 })
    node.persistence = 'later'
    expect(node.state.persistedIndex).toBe(3)
    node.receive('b', append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2) }))
    expect(node.state.persistedIndex).toBe(1)
  })
})

describe('messages sent before a write is durable', () => {
  it('H26: a follower sends no acknowledgement before the write is durable, even for a duplicate AppendEntries', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    const message = append({ term: 1, entries: entriesOf(1, 1) })
    node.receive('b', message)
    node.receive('b', message)
    expect(node.sent).toEqual([])
    node.persist(1)
    expect(node.sent.map(({ message }) => message.type)).toEqual(['appendEntriesResponse', 'appendEntriesResponse'])
  })

  it('while a log write is pending, a follower still rejects mismatched AppendEntries and answers heartbeats, reporting only its last durable index', () => {
    const node = new SoloCore({ terms: [1], currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', append({ term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 1) }))
    node.receive('b', append({ term: 1, prevLogIndex: 9, prevLogTerm: 1 }))
    node.receive('b', heartbeat({ term: 1, prevLogIndex: 2, prevLogTerm: 1 }))
    expect(node.sent.map(({ message }) => message)).toMatchObject([
      { type: 'appendEntriesResponse', outcome: 'mismatch' },
      { type: 'heartbeatResponse', index: 1 },
    ])
  })

  it('H1: a node sends nothing in a new term until that term is durable, not even a heartbeat response', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', heartbeat({ term: 2 }))
    node.propose('x')
    node.read()
    expect(node.sent).toEqual([])
    node.persist()
    const types = node.sent.map(({ message }) => message.type)
    expect(types).toEqual(['heartbeatResponse', 'proposeRequest', 'readIndexRequest'])
  })

  it('H118: a candidate sends RequestVote only when the log that it advertises is durable', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1) }))
    node.sent = []
    node.becomeCandidate()
    expect(node.take('requestVote')).toEqual([])
    node.persist(1)
    expect(node.take('requestVote')).toEqual([])
    node.persist()
    expect(node.last('requestVote')).toMatchObject({ lastLogIndex: 2, lastLogTerm: 1 })
  })

  it('H118: a sole voter sends its learners nothing until its term is durable', () => {
    const node = new SoloCore({ voters: ['a'], learners: ['l'] })
    node.persistence = 'later'
    node.tick()
    expect(node.sent).toEqual([])
    node.persist(1)
    expect(node.state.role).toBe('leader')
    node.crash()
    node.start()
    expect(node.state.currentTerm).toBe(1)
  })

  it('H111: a voter that receives the same RequestVote twice sends neither response until its vote is durable', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.persistence = 'later'
    node.receive('b', requestVote({ term: 2 }))
    node.receive('b', requestVote({ term: 2 }))
    expect(node.writes).toHaveLength(2)
    expect(node.sent).toEqual([])
    node.persist()
    expect(node.take('requestVoteResponse')).toHaveLength(2)
  })
})
