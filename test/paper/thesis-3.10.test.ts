// Thesis §3.10, leadership transfer, and its exemption from leader stickiness (§4.2.3). The leader 1. stops accepting
// proposals, 2. brings the target up to date, and 3. sends TimeoutNow. After one election timeout it aborts the
// transfer and resumes (H20).
import { type Message, RULES } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { between, CoreCluster, ofType } from '../support/core-cluster.js'
import {
  append,
  entriesOf,
  heartbeat,
  heartbeatResponse,
  proposeRequest,
  requestVote,
  SoloCore,
} from '../support/solo-core.js'

/** Creates the leader of term 1 with a one-entry log, which 'b' and 'c' have acknowledged. */
function leaderOf(options: ConstructorParameters<typeof SoloCore>[0] = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  leader.acknowledge('b', 1)
  leader.acknowledge('c', 1)
  leader.sent = []
  leader.transfers = []
  return leader
}
const timeoutNow = (term: number): Message => ({ type: 'timeoutNow', term })

describe('thesis §3.10: the leader', () => {
  // Parity: E LeaderTransferIgnoreProposal
  it('a leader sends TimeoutNow immediately to an up-to-date target, and rejects proposals from then on', () => {
    const leader = leaderOf()
    const id = leader.transfer('b')
    expect(leader.transfers).toEqual([{ type: 'begun', id, to: 'b' }])
    expect(leader.take('timeoutNow')).toEqual([{ to: 'b', message: timeoutNow(1) }])
    const proposal = leader.propose('late')
    expect(leader.results.at(-1)).toEqual({ type: 'transferring', id: proposal })
    leader.receive('c', proposeRequest({ term: 1, number: 1 }))
    expect(leader.last('proposeResponse')).toMatchObject({ refusal: 'transferring', firstIndex: 0 })
    expect(leader.log).toHaveLength(1)
  })

  // Parity: C transfer CatchUp
  it("a leader sends TimeoutNow only when the target's matchIndex equals the leader's last index", () => {
    const leader = leaderOf()
    leader.propose('one')
    leader.propose('two')
    leader.transfer('b')
    expect(leader.take('timeoutNow')).toEqual([])
    leader.acknowledge('b', 2)
    leader.acknowledge('c', 3)
    expect(leader.take('timeoutNow')).toEqual([])
    leader.acknowledge('b', 3)
    expect(leader.take('timeoutNow')).toEqual([{ to: 'b', message: timeoutNow(1) }])
  })

  it('a leader resends TimeoutNow once per heartbeat interval, in case it was lost', () => {
    const leader = leaderOf()
    leader.transfer('b')
    leader.acknowledge('b', 1)
    expect(leader.take('timeoutNow')).toHaveLength(1)
    leader.tick(60)
    expect(leader.take('timeoutNow')).toHaveLength(2)
  })

  // Parity: E LeaderTransferTimeout
  it('a leader aborts an unfinished leadership transfer after one election timeout, and accepts proposals again in the same term', () => {
    const leader = leaderOf()
    leader.propose('one')
    const id = leader.transfer('b')
    for (let at = 0; at < 99; at += 33) {
      leader.tick(33)
      leader.receive('c', heartbeatResponse({ term: 1 }))
    }
    expect(leader.transfers.at(-1)).toMatchObject({ type: 'begun' })
    leader.tick(1)
    expect(leader.transfers.at(-1)).toEqual({ type: 'ended', id, to: 'b', reason: 'timeout', wasTold: false })
    expect(leader.state).toMatchObject({ role: 'leader', currentTerm: 1, transfer: null })
    leader.propose('two')
    expect(leader.results.at(-1)).toMatchObject({ type: 'appended', firstIndex: 3 })
  })

  it('a leadership transfer times out exactly at its deadline, even if the deadline falls between two heartbeats', () => {
    const leader = leaderOf({ heartbeatIntervalMs: 40 })
    leader.propose('one')
    leader.tick(30)
    leader.transfer('b')
    const endsAt = leader.clock + 100
    while (leader.state.transfer !== null) {
      leader.receive('c', heartbeatResponse({ term: 1 }))
      leader.tick(leader.deadline - leader.clock)
    }
    expect(leader.state.role).toBe('leader')
    expect(leader.clock).toBe(endsAt)
  })

  // Parity: E LeaderTransferReceiveHigherTermVote
  it("a leadership transfer ends with reason 'steppedDown' when the leader steps down", () => {
    const leader = leaderOf()
    const id = leader.transfer('b')
    leader.receive('b', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: true }))
    expect(leader.state).toMatchObject({ role: 'follower', currentTerm: 2, votedFor: 'b', transfer: null })
    expect(leader.transfers.at(-1)).toEqual({ type: 'ended', id, to: 'b', reason: 'steppedDown', wasTold: true })
  })

  it("a leadership transfer ends with reason 'unreachable' when the target node resets its connection to the leader", () => {
    const leader = leaderOf()
    const id = leader.transfer('b')
    leader.peerStatus('c', 'reset')
    leader.peerStatus('b', 'closed')
    expect(leader.transfers).toHaveLength(1)
    leader.peerStatus('b', 'reset')
    expect(leader.transfers.at(-1)).toEqual({ type: 'ended', id, to: 'b', reason: 'unreachable', wasTold: true })
    expect(leader.state.role).toBe('leader')
  })

  // Parity: O client_api t12
  it('during a leadership transfer, the leader still serves reads after confirming its leadership with a round of heartbeats', () => {
    const leader = leaderOf()
    leader.transfer('b')
    const read = leader.read()
    const { round } = leader.last('heartbeat')
    expect(leader.reads).toEqual([])
    leader.receive('c', heartbeatResponse({ term: 1, round }))
    expect(leader.reads).toEqual([{ type: 'ready', id: read, readIndex: 1 }])
  })

  // Parity: E LeaderTransferToSelf; E LeaderTransferToNonExistingNode; R transfer to_learner
  it.each([
    ['itself', 'a', 'self'],
    ['a learner', 'l', 'notVoter'],
    ['a non-member', 'x', 'notVoter'],
  ])('a leader rejects a leadership transfer to %s', (_, to, reason) => {
    const leader = leaderOf({ learners: ['l'] })
    const id = leader.transfer(to)
    expect(leader.transfers).toEqual([{ type: 'refused', id, reason }])
    expect(leader.state.transfer).toBeNull()
  })

  // Parity: E LeaderTransferSecondTransferToSameNode
  it('a leader rejects a second leadership transfer while the first is in progress, even to the same target', () => {
    const leader = leaderOf()
    leader.transfer('b')
    for (const to of ['b', 'c', null]) {
      const id = leader.transfer(to)
      expect(leader.transfers.at(-1)).toEqual({ type: 'refused', id, reason: 'transferring' })
    }
    expect(leader.state.transfer).toMatchObject({ to: 'b' })
  })

  it('a leadership transfer request is rejected by a follower, and by a leader that is the only voter', () => {
    const sole = new SoloCore({ voters: ['a'], learners: ['l'] })
    sole.tick(0)
    expect(sole.state.role).toBe('leader')
    sole.transfer()
    expect(sole.transfers.at(-1)).toMatchObject({ type: 'refused', reason: 'onlyVoter' })
    const follower = new SoloCore()
    follower.transfer('b')
    expect(follower.transfers).toMatchObject([{ type: 'refused', reason: 'notLeader' }])
  })
})

describe('thesis §3.10: choosing a target', () => {
  // Parity: H PickServer; H IgnoresNonvoters; C transfer AutoSelectUpToDate
  it('a leadership transfer with no target specified picks the most up-to-date voter, never a learner', () => {
    const leader = leaderOf({ voters: ['a', 'b', 'c', 'd'], learners: ['l'] })
    leader.propose('one')
    leader.acknowledge('l', 2)
    leader.acknowledge('c', 2)
    leader.transfer()
    expect(leader.transfers).toMatchObject([{ type: 'begun', to: 'c' }])
  })

  // Parity: H PickServer
  it('a leadership transfer with no target specified skips voters that have not responded within an election timeout', () => {
    const leader = leaderOf({ voters: ['a', 'b', 'c', 'd', 'e'] })
    leader.propose('one')
    leader.acknowledge('b', 2)
    for (let at = 0; at < 120; at += 20) {
      leader.tick(20)
      for (const id of ['c', 'd']) leader.receive(id, heartbeatResponse({ term: 1 }))
    }
    leader.transfer()
    expect(leader.transfers).toMatchObject([{ type: 'begun', to: expect.stringMatching(/[cd]/) as string }])
  })

  it('if voters are equally up to date, a leadership transfer with no target specified picks the voter that responded most recently', () => {
    const leader = leaderOf()
    leader.tick(20)
    leader.receive('c', heartbeatResponse({ term: 1 }))
    leader.transfer()
    expect(leader.transfers).toMatchObject([{ to: 'c' }])
  })
})

describe('thesis §3.10: the target', () => {
  const follower = (options: ConstructorParameters<typeof SoloCore>[0] = {}): SoloCore => {
    const node = new SoloCore({ currentTerm: 1, ...options })
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1) }))
    node.sent = []
    node.roles = []
    return node
  }

  // Parity: C transfer PreVote
  it('on TimeoutNow, the target skips the pre-vote and sends RequestVote with leadershipTransfer set', () => {
    const node = follower()
    node.receive('b', timeoutNow(1))
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 2, votedFor: 'a' })
    expect(node.sent.map(({ message }) => message)).toEqual([
      requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: true }),
      requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: true }),
    ])
  })

  it('the target of a leadership transfer requests votes only after it has persisted its vote for itself (H6)', () => {
    const node = follower()
    node.persistence = 'later'
    node.receive('b', timeoutNow(1))
    expect(node.take('requestVote')).toEqual([])
    node.persist()
    expect(node.take('requestVote')).toHaveLength(2)
  })

  it('if its first election times out, the target of a leadership transfer falls back to a normal election with a pre-vote', () => {
    const node = follower()
    node.receive('b', timeoutNow(1))
    node.sent = []
    node.timeOut()
    expect(node.state.role).toBe('preCandidate')
    const { preVoteRound: round } = node.state
    node.sent = []
    node.receive('c', { type: 'preVoteResponse', term: 3, round, voteGranted: true })
    expect(node.last('requestVote')).toMatchObject({ term: 3, leadershipTransfer: false })
  })

  it('a follower ignores a TimeoutNow that is stale, duplicated or not from its leader', () => {
    const node = follower({ currentTerm: 1 })
    node.receive('c', heartbeat({ term: 2 }))
    for (const [from, term] of [
      ['b', 1],
      ['b', 2],
    ] as const) {
      node.receive(from, timeoutNow(term))
      expect(node.state).toMatchObject({ role: 'follower', currentTerm: 2 })
    }
    node.receive('c', timeoutNow(2))
    node.receive('c', timeoutNow(2))
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 3 })
  })

  // Parity: E TransferNonMember
  it('a learner, a non-member and a leader ignore TimeoutNow', () => {
    for (const options of [{ voters: ['b', 'c'], learners: ['a'] }, { voters: ['b', 'c'] }]) {
      const node = follower(options)
      node.receive('b', timeoutNow(1))
      expect(node.state).toMatchObject({ role: 'follower', currentTerm: 1 })
    }
    const leader = leaderOf()
    leader.receive('b', timeoutNow(1))
    expect(leader.state).toMatchObject({ role: 'leader', currentTerm: 1 })
  })
})

describe('thesis §4.2.3: leadership transfer overrides stickiness', () => {
  // Parity: E LeaderTransferWithCheckQuorum
  it('a follower that still hears from its leader grants a vote only if the RequestVote is flagged as a leadership transfer', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    node.receive('c', requestVote({ term: 2 }))
    expect(node.state.currentTerm).toBe(1)
    node.receive('c', requestVote({ term: 2, leadershipTransfer: true }))
    expect(node.state).toMatchObject({ currentTerm: 2, votedFor: 'c' })
  })

  it('a RequestVote flagged as a leadership transfer is still subject to the up-to-date log check and the limit of one vote per term', () => {
    const node = new SoloCore({ terms: [1, 1], currentTerm: 1 })
    node.receive('c', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: true }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(false)
    node.receive('b', requestVote({ term: 2, lastLogIndex: 2, lastLogTerm: 1, leadershipTransfer: true }))
    node.receive('c', requestVote({ term: 2, lastLogIndex: 9, lastLogTerm: 1, leadershipTransfer: true }))
    expect(node.state.votedFor).toBe('b')
  })
})

describe('thesis §3.10: the cluster', () => {
  // Parity: E LeaderTransferToUpToDateNode
  it('a leadership transfer completes without waiting for any timeout', () => {
    const cluster = new CoreCluster()
    cluster.elect('a').propose('one')
    cluster.settle()
    cluster.node('a').transfer('c')
    cluster.settle()
    expect(cluster.leader?.state).toMatchObject({ leaderId: 'c', currentTerm: 2 })
    expect(cluster.now).toBe(0)
    for (const node of cluster.up) expect(node.state.leaderId).toBe('c')
  })

  // Parity: H WithSevenNodes
  it('a leadership transfer succeeds in a cluster of seven voters', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e', 'f', 'g'] })
    cluster.elect('a')
    cluster.node('a').transfer()
    cluster.settle()
    expect(cluster.leader?.state.currentTerm).toBe(2)
    for (const node of cluster.up) expect(node.state.leaderId).toBe(cluster.leader?.id)
  })

  // Parity: E LeaderTransferBack
  it('leadership can be transferred through every node and back to the first', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    for (const to of ['b', 'c', 'a']) {
      cluster.leader?.transfer(to)
      cluster.settle()
      expect(cluster.leader?.id).toBe(to)
    }
    cluster.run(500)
    expect(cluster.leader?.state).toMatchObject({ leaderId: 'a', currentTerm: 4 })
  })

  // Parity: E LeaderTransferToSlowFollower; H ToBehindServer; M transfer: in-flight ops still commit
  it('a leadership transfer first brings a lagging target up to date, and all earlier entries commit under the new leader', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.cut('a', 'c')
    for (let at = 0; at < 20; at++) cluster.node('a').propose(`entry ${at}`)
    cluster.settle()
    cluster.heal()
    cluster.node('a').transfer('c')
    cluster.run(90)
    expect(cluster.leader?.id).toBe('c')
    cluster.run(100)
    expect(cluster.checks.committedIndex).toBe(22)
  })

  it('the old leader continues in the same term if the transfer target is down', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.crash('c')
    cluster.node('a').transfer('c')
    cluster.run(300)
    expect(cluster.leader?.state).toMatchObject({ leaderId: 'a', currentTerm: 1, transfer: null })
    cluster.node('a').propose('again')
    cluster.run(50)
    expect(cluster.checks.committedIndex).toBe(2)
  })

  it('if TimeoutNow or vote messages are dropped during a leadership transfer, the cluster still gets a leader and keeps all committed entries', () => {
    for (const lost of ['timeoutNow', 'requestVote', 'requestVoteResponse'] as const) {
      const cluster = new CoreCluster()
      cluster.elect('a').propose('one')
      cluster.settle()
      cluster.node('a').transfer('b')
      for (let at = 0; at < 90; at += 10) {
        cluster.settle(({ message }) => message.type !== lost)
        expect(cluster.drop() > 0 || at > 0, lost).toBe(true)
        cluster.advance(10)
      }
      cluster.run(2_000)
      expect(cluster.leader, lost).not.toBeNull()
      cluster.leader?.propose('two')
      cluster.run(100)
      expect(cluster.checks.committedIndex, lost).toBeGreaterThanOrEqual(3)
      cluster.checks.checkNothingLost()
    }
  })

  it('when TimeoutNow arrives after its leadership transfer was aborted, the cluster loses no entries and still has a leader', () => {
    const cluster = new CoreCluster()
    cluster.elect('a').propose('one')
    cluster.settle()
    cluster.node('a').transfer('b')
    const [late] = cluster.network.filter(ofType('timeoutNow'))
    cluster.cut('a', 'b')
    cluster.run(150)
    cluster.heal()
    cluster.run(50)
    expect(cluster.leader?.state).toMatchObject({ leaderId: 'a', currentTerm: 1, transfer: null })
    cluster.node('a').propose('two')
    cluster.duplicate(late!)
    cluster.settle()
    cluster.run(500)
    cluster.checks.checkNothingLost()
    expect(cluster.leader).not.toBeNull()
  })
})

describe('leadership transfer with deliberately broken rules', () => {
  it('a leadership transfer target does not become leader if a deliberately broken leader sends it TimeoutNow before its log has caught up', () => {
    const cluster = new CoreCluster({ rules: { ...RULES, isCaughtUp: () => true } })
    cluster.elect('a')
    cluster.cut('a', 'c')
    cluster.node('a').propose('one')
    cluster.settle()
    cluster.heal()
    cluster.node('a').transfer('c')
    cluster.settle(between('a', 'c'))
    cluster.settle()
    expect(cluster.leader?.id).not.toBe('c')
  })

  it('a leadership transfer fails if voters are deliberately broken to ignore its vote requests while they still hear from the current leader', () => {
    const cluster = new CoreCluster({ rules: { ...RULES, overrulesStickiness: () => false } })
    cluster.elect('a')
    cluster.node('a').transfer('b')
    cluster.settle()
    expect(cluster.leader?.id).toBe('a')
  })
})
