// Thesis §6.4.1, leases, implemented as promises by the voters: 1. a leader requests promises while lease reads are in
// use, 2. a voter elects no other leader until its promise expires, 3. the lease runs from the send time of the
// heartbeat that a quorum acknowledged, minus clock drift, 4. a promise survives a restart of its voter.
import type { Heartbeat } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { between, CoreCluster, ofType } from '../support/core-cluster.js'
import { heartbeat, heartbeatResponse, preVote, requestVote, SoloCore } from '../support/solo-core.js'

/** Creates a follower of 'b' in term 1 that has persisted and sent a 100 ms lease promise, starting at time 20. */
function boundVoter(options: ConstructorParameters<typeof SoloCore>[0] = {}): SoloCore {
  const voter = new SoloCore({ terms: [1], currentTerm: 1, ...options })
  voter.tick(10)
  voter.receive('b', heartbeat({ term: 1, leaseMs: 100 }))
  voter.tick(10)
  voter.receive('b', heartbeat({ term: 1, leaseMs: 100 }))
  expect(voter.last('heartbeatResponse').leaseMs).toBe(100)
  voter.sent = []
  return voter
}

/** Creates the leader of term 1 with one committed entry. It has seen a lease read, but has no promises yet. */
function askingLeader(options: ConstructorParameters<typeof SoloCore>[0] = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  leader.acknowledge('b', 1)
  leader.acknowledge('c', 1)
  leader.tick(30)
  leader.read(true)
  leader.tick(30)
  leader.reads = []
  return leader
}

/** Returns the most recently sent heartbeat. */
function newest(leader: SoloCore): Heartbeat {
  const beats = leader.sent.map(({ message }) => message).filter((message) => message.type === 'heartbeat')
  return beats.at(-1)!
}

/** Acknowledges the latest heartbeat with a lease promise from a peer. Returns that heartbeat's send time. */
function promise(leader: SoloCore, from = 'b', leaseMs = 100): number {
  const { sentMs, round } = newest(leader)
  leader.receive(from, heartbeatResponse({ term: leader.state.currentTerm, round, echoMs: sentMs, leaseMs }))
  leader.reads = []
  return sentMs
}

/** Returns whether a lease read is served immediately. */
function reads(leader: SoloCore): boolean {
  leader.reads = []
  leader.read(true)
  return leader.reads.some(({ type }) => type === 'ready')
}

describe('thesis §6.4.1: the leader', () => {
  it("a leader's heartbeats ask voters for a lease only once a lease read has been made, and stop asking 10 s after the last such read", () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.acknowledge('b', 1)
    leader.read()
    expect(newest(leader).leaseMs).toBe(0)
    leader.read(true)
    leader.tick(30)
    expect(newest(leader).leaseMs).toBe(100)
    for (let passed = 0; passed < 10_020; passed += 20) {
      leader.tick(20)
      leader.receive('b', heartbeatResponse({ term: 1, echoMs: newest(leader).sentMs }))
    }
    leader.tick(30)
    expect(newest(leader).leaseMs).toBe(0)
  })

  it('a leader requests a lease of at most 60 s, however long its election timeout is', () => {
    const leader = new SoloCore({ electionTimeoutMs: 100_000, heartbeatIntervalMs: 30 })
    leader.becomeLeader()
    leader.acknowledge('b', 1)
    leader.read(true)
    expect(newest(leader).leaseMs).toBe(60_000)
  })

  // Parity: E ReadOnlyOptionLease
  // Hazard: H68
  it("a leader serves lease reads locally until its lease expires: the heartbeat's send time plus the granted duration, less a clock drift margin", () => {
    const leader = askingLeader()
    const sentMs = newest(leader).sentMs
    leader.clock += 25
    expect(reads(leader)).toBe(false)
    promise(leader)
    expect(reads(leader)).toBe(true)
    expect(leader.reads).toMatchObject([{ readIndex: 1, isByOwnLease: true }])
    leader.clock = sentMs + 100 / 1.1 - 0.1
    expect(reads(leader)).toBe(true)
    leader.clock = sentMs + 100 / 1.1
    expect(reads(leader)).toBe(false)
  })

  // Parity: R lease_without_check_quorum
  it("a leader's lease lasts only as long as the voter granted, even if the leader asked for longer, and a grant of 0 ms gives no lease", () => {
    const leader = askingLeader()
    promise(leader, 'c', 0)
    expect(reads(leader)).toBe(false)
    const sentMs = promise(leader, 'b', 50)
    expect(reads(leader)).toBe(true)
    leader.clock = sentMs + 50 / 1.1
    expect(reads(leader)).toBe(false)
  })

  it('H117: a leader gains no read lease from the response to a heartbeat that it sent before its machine was suspended', () => {
    const leader = askingLeader()
    leader.wallTime += 60_000
    promise(leader)
    expect(reads(leader)).toBe(false)
    leader.tick(30)
    promise(leader)
    expect(reads(leader)).toBe(true)
  })

  it('a leader holds a read lease only once a quorum has granted it: one of four followers is not enough', () => {
    const leader = askingLeader({ voters: ['a', 'b', 'c', 'd', 'e'] })
    leader.acknowledge('d', 1)
    promise(leader)
    expect(reads(leader)).toBe(false)
    promise(leader, 'd')
    expect(reads(leader)).toBe(true)
  })

  it('H63: a leader has no lease until an entry of its term is committed', () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.read(true)
    leader.tick(30)
    promise(leader)
    expect(reads(leader)).toBe(false)
    leader.acknowledge('b', 1)
    expect(reads(leader)).toBe(true)
  })

  it('H117: after sending TimeoutNow to transfer leadership, a leader neither uses nor requests a read lease, even if the transfer times out', () => {
    const leader = askingLeader()
    promise(leader)
    leader.transfer('b')
    expect(leader.take('timeoutNow')).toHaveLength(1)
    expect(reads(leader)).toBe(false)
    leader.tick(60)
    leader.receive('c', heartbeatResponse({ term: 1 }))
    leader.tick(50)
    expect(leader.transfers.at(-1)).toMatchObject({ type: 'ended', reason: 'timeout' })
    expect(newest(leader).leaseMs).toBe(0)
    promise(leader)
    expect(reads(leader)).toBe(false)
  })

  it('H20: during a leadership transfer, the leader keeps its read lease while the target is catching up and TimeoutNow is not yet sent', () => {
    const leader = askingLeader()
    promise(leader)
    leader.propose('one')
    leader.transfer('b')
    expect(leader.take('timeoutNow')).toEqual([])
    expect(reads(leader)).toBe(true)
  })

  it("H117: only voters in the latest configuration count toward a leader's read lease, even if that configuration is uncommitted", () => {
    const leader = askingLeader()
    promise(leader)
    expect(reads(leader)).toBe(true)
    leader.change('remove', ['b'])
    // c confirms the change, but promises no lease.
    promise(leader, 'c', 0)
    expect(leader.state.quorum.incoming).toEqual(['a', 'c'])
    expect(leader.state.commitIndex).toBe(1)
    expect(reads(leader)).toBe(false)
    leader.tick(30)
    promise(leader, 'c')
    expect(reads(leader)).toBe(true)
    leader.acknowledge('c', 2)
    expect(leader.state.commitIndex).toBe(2)
    expect(reads(leader)).toBe(true)
  })

  it('H117: a leader drops its lease when a wall clock jump shows that the machine was suspended', () => {
    const leader = askingLeader()
    promise(leader)
    leader.wallTime += leader.clock
    expect(reads(leader)).toBe(false)
    leader.tick(30)
    promise(leader)
    expect(reads(leader)).toBe(true)
    leader.wallTime += 11
    expect(reads(leader)).toBe(false)
  })

  it('H105: a leader keeps the remainder of its lease after an event loop stall', () => {
    const leader = askingLeader()
    const sentMs = promise(leader, 'b', 60_000)
    leader.clock += 101
    expect(reads(leader)).toBe(true)
    leader.clock = sentMs + 60_000 / 1.1
    expect(reads(leader)).toBe(false)
  })

  // Parity: M Singleton leader lease query
  it('the leader of a single-voter cluster serves lease reads without needing another node to grant it a lease', () => {
    const leader = new SoloCore({ voters: ['a'] })
    leader.tick()
    expect(leader.state.role).toBe('leader')
    expect(reads(leader)).toBe(true)
  })

  // Parity: E ReadOnlyOptionLease
  it("a leader with a lease answers a follower's lease read without a heartbeat round", () => {
    const cluster = new CoreCluster()
    const leader = cluster.elect('a')
    cluster.read('b', true)
    cluster.settle()
    cluster.run(60)
    expect(leader.state.progress.get('b')?.promisedUntil).toBeGreaterThan(0)
    cluster.read('b', true)
    cluster.deliver(between('b', 'a'))
    expect(leader.state.reads).toEqual([])
    expect(cluster.network.filter(ofType('readIndexResponse'))).toHaveLength(1)
  })
})

describe('thesis §6.4.1: the voter', () => {
  it('a voter grants the leader a read lease only after persisting the lease duration, and responds with a 0 ms lease while the write is pending', () => {
    const voter = new SoloCore({ terms: [1], currentTerm: 1 })
    voter.persistence = 'later'
    voter.receive('b', heartbeat({ term: 1, leaseMs: 100 }))
    voter.receive('b', heartbeat({ term: 1, leaseMs: 100 }))
    expect(voter.writes.map(({ leasePromiseMs }) => leasePromiseMs)).toEqual([100])
    expect(voter.take('heartbeatResponse').map(({ message }) => message)).toMatchObject([
      { leaseMs: 0 },
      { leaseMs: 0 },
    ])
    voter.persist()
    voter.receive('b', heartbeat({ term: 1, leaseMs: 100 }))
    expect(voter.last('heartbeatResponse').leaseMs).toBe(100)
    voter.receive('b', heartbeat({ term: 1, leaseMs: 80 }))
    expect(voter.last('heartbeatResponse').leaseMs).toBe(80)
    expect(voter.writes).toEqual([])
  })

  it('a voter refuses to grant a read lease to a leader from an earlier term, or for longer than 60 s', () => {
    const voter = new SoloCore({ terms: [1], currentTerm: 2 })
    voter.receive('b', heartbeat({ term: 1, leaseMs: 100 }))
    voter.receive('c', heartbeat({ term: 2, leaseMs: 60_000.5 }))
    expect(voter.take('heartbeatResponse').map(({ message }) => message)).toMatchObject([
      { leaseMs: 0 },
      { leaseMs: 0 },
    ])
    expect(voter.state.leasePromiseMs).toBe(0)
  })

  // Parity: R lease_without_check_quorum
  it('H117: a voter grants no vote or pre-vote until the lease it granted the leader expires, even if its election timeout is shorter', () => {
    const voter = boundVoter({ electionTimeoutMs: 30, heartbeatIntervalMs: 10 })
    voter.clock = 119
    voter.receive('c', preVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(voter.last('preVoteResponse').voteGranted).toBe(false)
    voter.receive('c', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(voter.take('requestVoteResponse')).toEqual([])
    expect(voter.state.currentTerm).toBe(1)
    voter.clock = 120
    voter.receive('c', preVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(voter.last('preVoteResponse').voteGranted).toBe(true)
    voter.receive('c', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(voter.last('requestVoteResponse').voteGranted).toBe(true)
  })

  it('a voter that granted the leader a lease does not start an election until that lease expires', () => {
    const voter = boundVoter({ electionTimeoutMs: 30, heartbeatIntervalMs: 10 })
    voter.tick(99)
    expect(voter.state.role).toBe('follower')
    voter.tick(1)
    expect(voter.state.role).toBe('preCandidate')
  })

  // Parity: E data forget_leader_read_only_lease_based
  it("H117: a voter honours the leader's lease even after a connection reset, and campaigns soon after the lease expires", () => {
    const voter = boundVoter()
    voter.peerStatus('b', 'reset')
    voter.receive('c', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(voter.state.currentTerm).toBe(1)
    voter.tick(99)
    expect(voter.state.role).toBe('follower')
    voter.tick(16)
    expect(voter.state.role).toBe('preCandidate')
  })

  it('a voter that granted a leader a still-valid lease rejects vote requests, even after moving to a higher term', () => {
    const voter = boundVoter()
    voter.receive('c', heartbeatResponse({ term: 2 }))
    expect(voter.state.currentTerm).toBe(2)
    voter.receive('c', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(voter.last('requestVoteResponse').voteGranted).toBe(false)
    expect(voter.state.votedFor).toBeNull()
  })

  it('H20: a voter that granted the leader a still-valid lease nevertheless votes for the target of a leadership transfer', () => {
    const asked = { lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: true }
    for (const term of [2, 3]) {
      const voter = boundVoter()
      voter.receive('c', requestVote({ ...asked, term }))
      expect(voter.last('requestVoteResponse').voteGranted).toBe(true)
    }
  })

  it('a voter that granted the leader a still-valid lease nevertheless starts an election when the leader sends it TimeoutNow', () => {
    const target = boundVoter()
    target.receive('b', { type: 'timeoutNow', term: 1 })
    expect(target.state.role).toBe('candidate')
    const follower = boundVoter()
    follower.receive('c', heartbeat({ term: 2 }))
    follower.receive('c', { type: 'timeoutNow', term: 2 })
    expect(follower.state.role).toBe('candidate')
  })

  it('H69: a restarted voter refuses to vote for the duration of the longest leader lease it has granted, except in a leadership transfer', () => {
    const voter = boundVoter()
    voter.crash()
    voter.start(1_000)
    const candidate = { term: 2, lastLogIndex: 1, lastLogTerm: 1 }
    voter.clock = 1_099
    voter.receive('c', preVote(candidate))
    expect(voter.last('preVoteResponse').voteGranted).toBe(false)
    voter.receive('c', requestVote(candidate))
    expect(voter.state.currentTerm).toBe(1)
    voter.clock = 1_100
    voter.receive('c', requestVote(candidate))
    expect(voter.last('requestVoteResponse').voteGranted).toBe(true)
    const asked = boundVoter()
    asked.crash()
    asked.start(1_000)
    asked.receive('c', requestVote({ ...candidate, leadershipTransfer: true }))
    expect(asked.last('requestVoteResponse').voteGranted).toBe(true)
  })

  it('a node that restarts as the only voter does not become leader until the lease it granted an earlier leader has expired', () => {
    const voter = boundVoter()
    voter.crash()
    const alone = new SoloCore({ voters: ['a'], disk: { ...voter.durable } })
    alone.tick(99)
    expect(alone.state.role).toBe('follower')
    alone.tick(1)
    expect(alone.state.role).toBe('leader')
  })
})
