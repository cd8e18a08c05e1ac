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
  it('a leader requests lease promises only after a lease read, and stops 10 s after the last one', () => {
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

  it("a leader serves lease reads locally until the heartbeat's send time plus the promised duration, minus drift", () => {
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

  it('a leader shortens its lease if a voter promises not to vote for less time than requested, and ignores 0 ms', () => {
    const leader = askingLeader()
    promise(leader, 'c', 0)
    expect(reads(leader)).toBe(false)
    const sentMs = promise(leader, 'b', 50)
    expect(reads(leader)).toBe(true)
    leader.clock = sentMs + 50 / 1.1
    expect(reads(leader)).toBe(false)
  })

  it('H117: a response to a heartbeat sent before the machine was suspended grants no lease', () => {
    const leader = askingLeader()
    leader.wallTime += 60_000
    promise(leader)
    expect(reads(leader)).toBe(false)
    leader.tick(30)
    promise(leader)
    expect(reads(leader)).toBe(true)
  })

  it('a lease requires promises from a quorum: one of four followers is not enough', () => {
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

  it('H117: after sending TimeoutNow, a leader neither holds nor requests a lease for the rest of its term', () => {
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

  it('H20: a leader keeps its lease while a transfer target catches up, before TimeoutNow is sent', () => {
    const leader = askingLeader()
    promise(leader)
    leader.propose('one')
    leader.transfer('b')
    expect(leader.take('timeoutNow')).toEqual([])
    expect(reads(leader)).toBe(true)
  })

  it('H117: a lease counts only promises from voters in the latest configuration, even if it is uncommitted', () => {
    const leader = askingLeader()
    promise(leader)
    expect(reads(leader)).toBe(true)
    leader.change('remove', ['b'])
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

  it('a sole voter serves lease reads without any promises', () => {
    const leader = new SoloCore({ voters: ['a'] })
    leader.tick()
    expect(leader.state.role).toBe('leader')
    expect(reads(leader)).toBe(true)
  })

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
  it("a voter confirms a leader's lease only once the lease duration is on disk, and responds with leaseMs 0 until then", () => {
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

  it('a voter refuses a lease request from a stale leader, and one for longer than 60 s', () => {
    const voter = new SoloCore({ terms: [1], currentTerm: 2 })
    voter.receive('b', heartbeat({ term: 1, leaseMs: 100 }))
    voter.receive('c', heartbeat({ term: 2, leaseMs: 60_001 }))
    expect(voter.take('heartbeatResponse').map(({ message }) => message)).toMatchObject([
      { leaseMs: 0 },
      { leaseMs: 0 },
    ])
    expect(voter.state.leasePromiseMs).toBe(0)
  })

  it('H117: a voter grants no vote or pre-vote until its lease promise expires, regardless of its election timeout', () => {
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

  it('a voter with an active lease promise rejects votes even after it has moved to a higher term', () => {
    const voter = boundVoter()
    voter.receive('c', heartbeatResponse({ term: 2 }))
    expect(voter.state.currentTerm).toBe(2)
    voter.receive('c', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(voter.last('requestVoteResponse').voteGranted).toBe(false)
    expect(voter.state.votedFor).toBeNull()
  })

  it('H20: a voter with an active lease promise still votes in a leadership transfer', () => {
    const asked = { lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: true }
    for (const term of [2, 3]) {
      const voter = boundVoter()
      voter.receive('c', requestVote({ ...asked, term }))
      expect(voter.last('requestVoteResponse').voteGranted).toBe(true)
    }
  })

  it('a voter with an active lease promise still campaigns on TimeoutNow from its leader', () => {
    const target = boundVoter()
    target.receive('b', { type: 'timeoutNow', term: 1 })
    expect(target.state.role).toBe('candidate')
    const follower = boundVoter()
    follower.receive('c', heartbeat({ term: 2 }))
    follower.receive('c', { type: 'timeoutNow', term: 2 })
    expect(follower.state.role).toBe('candidate')
  })

  it('H69: after a restart, a voter withholds its vote for the longest lease it ever granted, except in a leadership transfer', () => {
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

  it('a restarted sole voter waits out its lease promise before becoming leader', () => {
    const voter = boundVoter()
    voter.crash()
    const alone = new SoloCore({ voters: ['a'], disk: { ...voter.durable } })
    alone.tick(99)
    expect(alone.state.role).toBe('follower')
    alone.tick(1)
    expect(alone.state.role).toBe('leader')
  })
})
