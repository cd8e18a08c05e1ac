// Membership scenarios at the level of the core: which members count when, what a change commits, what a truncation
// rolls back, and how the next leader handles an unfinished change.
import { describe, expect, it } from 'vitest'
import { CoreCluster, ofType, to } from '../../support/core-cluster.js'
import type { SimulatedNode } from '../../support/core-node.js'

function leaderOf(cluster: CoreCluster): SimulatedNode {
  const { leader } = cluster
  if (leader === null) throw new Error('nobody leads')
  return leader
}
const idsOf = (node: SimulatedNode): string =>
  (node.state.log.configurations.at(-1)?.configuration.members ?? []).map(({ id }) => id).join('')

describe('adding a member', () => {
  // Parity: M Singleton expanded by learner, follower or promotion; E AddNode; M promotion updates the majority
  it('an added voter counts toward the quorum, so commits can depend on it', () => {
    const cluster = new CoreCluster({ voters: ['a'], joiners: ['b'] })
    const leader = cluster.elect('a')
    leader.change('add', ['b'])
    cluster.run(100)
    expect(leader.voters).toBe('ab/')
    cluster.cut('b', 'a')
    leader.propose('alone')
    cluster.settle()
    expect(leader.state.commitIndex).toBe(leader.state.log.lastIndex - 1)
  })

  // Parity: E AddLearner
  it('an added learner receives all entries, but does not count toward commits', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b'], joiners: ['c'] })
    const leader = cluster.elect('a')
    leader.change('add', ['c?'])
    cluster.settle()
    cluster.cut('b', 'a')
    leader.propose('x')
    cluster.settle()
    expect(cluster.node('c').state.log.lastIndex).toBe(3)
    expect(leader.state.commitIndex).toBe(2)
    expect(leader.changes).toMatchObject([{ type: 'done', index: 2 }])
  })

  // Parity: E AddNodeCheckQuorum
  it('after promoting a learner to voter, the leader waits a full election timeout to hear from it before stepping down for lack of a quorum', () => {
    const cluster = new CoreCluster({ voters: ['a'], learners: ['b'] })
    const leader = cluster.elect('a')
    cluster.run(60)
    leader.change('promote', ['b'])
    cluster.confirmChange()
    expect(leader.voters).toBe('ab/')
    cluster.partition(['a'], ['b'])
    cluster.run(90)
    expect(leader.state.role).toBe('leader')
    cluster.run(40)
    expect(leader.state.role).toBe('follower')
  })

  // Parity: E LearnerPromotion
  it('after a learner is promoted, any two of the three voters can elect a leader', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b'], learners: ['c'] })
    cluster.elect('a').change('promote', ['c'])
    cluster.settle()
    cluster.crash('a')
    cluster.run(500)
    cluster.crash('b')
    cluster.restart('a')
    cluster.run(800)
    expect(leaderOf(cluster).voters).toBe('abc/')
    cluster.node('a').tick()
    cluster.crash('a')
    cluster.restart('b')
    cluster.run(800)
    expect(cluster.nodes.size).toBe(3)
    expect(['b', 'c']).toContain(leaderOf(cluster).id)
  })

  // Parity: E RaftNodes
  it('the configuration lists added members sorted by id', () => {
    const cluster = new CoreCluster({ voters: ['b', 'd'], joiners: ['a', 'c'] })
    const leader = cluster.elect('b')
    leader.change('add', ['c?'])
    cluster.settle()
    leader.change('add', ['a?'])
    cluster.settle()
    expect(idsOf(leader)).toBe('abcd')
  })

  // Parity: C fuzzy membership.addNonVoting; C fuzzy membership.addVoting; C fuzzy membership.removeVoting
  // Parity: O concurrent write and add learner
  it('a member can be added as a learner, promoted and removed while writes are in flight', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    const leader = cluster.elect('a')
    for (const [type, name] of [
      ['add', 'd?'],
      ['promote', 'd'],
      ['remove', 'd'],
    ] as const) {
      const id = leader.change(type, [name])
      for (let write = 0; write < 20; write++) {
        leader.propose(`${type} ${write}`)
        cluster.deliver()
      }
      cluster.run(60)
      expect(leader.changes.at(-1)).toMatchObject({ type: 'done', id })
    }
    expect(leader.state.commitIndex).toBe(leader.state.log.lastIndex)
    cluster.checks.checkNothingLost()
  })
})

describe('removing a member', () => {
  // Parity: E CommitAfterRemoveNode
  it('removing a voter shrinks the quorum, which can commit pending entries', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd'] })
    const leader = cluster.elect('a')
    cluster.partition(['a', 'b'], ['c', 'd'])
    leader.propose('waits')
    cluster.settle()
    expect(leader.state.commitIndex).toBe(1)
    leader.change('remove', ['c'])
    cluster.confirmChange()
    expect(leader.voters).toBe('abd/')
    cluster.settle()
    expect(leader.state.commitIndex).toBe(3)
  })

  // Parity: H VoteNotGranted_WhenNodeNotInCluster; E RemoveNode; O t51_remove_unreachable_follower
  it('the removal of a partitioned member commits without it, and that member cannot win a later election', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    cluster.partition(['a', 'b'], ['c'])
    const id = leader.change('remove', ['c'])
    cluster.run(60)
    expect(leader.changes).toMatchObject([{ type: 'done', id }])
    // After the partition heals, the removed member campaigns but gets no votes.
    cluster.heal()
    cluster.crash('a')
    cluster.run(40)
    cluster.campaign('c')
    const { currentTerm } = cluster.node('c').state
    cluster.settle()
    expect(cluster.node('c').state).toMatchObject({ role: 'preCandidate', currentTerm })
  })

  // Parity: H FollowerRemovalNoElection
  it('a removed member that restarts, unaware that its removal is committed, cannot trigger an election', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['c'])
    cluster.run(60)
    cluster.crash('c')
    cluster.restart('c')
    cluster.run(1_000)
    expect(leader.state).toMatchObject({ role: 'leader', currentTerm: 1 })
    expect(cluster.node('c').state).toMatchObject({ leaderId: null, currentTerm: 1 })
  })

  // Parity: M Singleton left over by a leave; M 2->1 shrink
  it('after one of two voters is removed, the other commits alone and cannot be removed', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['b'])
    cluster.settle()
    cluster.crash('b')
    leader.propose('alone')
    cluster.run(300)
    expect(leader.state).toMatchObject({ role: 'leader', commitIndex: 3 })
    leader.change('remove', ['a'])
    expect(leader.changes.at(-1)).toMatchObject({ type: 'refused', reason: 'invalid' })
  })

  // Parity: E RemoveLearner
  it('the removal of a crashed learner commits, and the leader stops tracking its progress', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners: ['d'] })
    const leader = cluster.elect('a')
    cluster.crash('d')
    const id = leader.change('remove', ['d'])
    cluster.settle()
    expect(leader.changes).toMatchObject([{ type: 'done', id, index: 2 }])
    cluster.run(200)
    expect([...leader.state.progress.keys()].sort()).toEqual(['b', 'c'])
  })

  // Parity: R read_when_quorum_becomes_less
  it('a pending read is confirmed by the remaining voters once an unreachable voter is removed', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd'] })
    const leader = cluster.elect('a')
    cluster.partition(['a', 'b'], ['c', 'd'])
    const id = cluster.read('a')
    cluster.settle()
    expect(leader.reads).toEqual([])
    leader.change('remove', ['c'], true)
    cluster.run(60)
    expect(leader.reads).toMatchObject([{ type: 'ready', id }])
  })

  // Parity: O t51_hung_follower_blocks_loop
  it('a member with a stalled disk blocks neither its own removal nor other writes', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    cluster.node('c').persistence = 'later'
    leader.propose('x')
    const id = leader.change('remove', ['c'])
    cluster.confirmChange()
    leader.propose('y')
    cluster.run(60)
    expect(leader.changes).toMatchObject([{ type: 'done', id }])
    expect(leader.state.commitIndex).toBe(4)
  })
})

describe('an unfinished change from an earlier leader', () => {
  // Parity: O t30_elect_with_new_config
  it('an election uses the latest configuration in the log, and the new leader completes the joint change', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners: ['d', 'e'] })
    const leader = cluster.elect('a')
    leader.change('set', ['a', 'b', 'c', 'd', 'e'])
    cluster.confirmChange()
    expect(leader.voters).toBe('abcde/abc')
    cluster.settle(to('b', 'd'))
    cluster.crash('a')
    cluster.network = []
    cluster.cut('e', 'b')
    cluster.run(100)
    cluster.campaign('b')
    cluster.settle(ofType('preVote', 'preVoteResponse', 'requestVote', 'requestVoteResponse'))
    // b, c and d contain a majority of both the five new and the three old voters.
    expect(cluster.node('b').state.role).toBe('leader')
    cluster.run(100)
    expect(cluster.node('b').voters).toBe('abcde/')
  })

  // Parity: M replicated change reverted then committed; C RollbackConfigurationToPrevious
  // Hazard: H43
  it("an isolated leader's uncommitted membership change is undone if the other nodes elect a new leader, and commits later if they cannot", () => {
    for (const first of ['abc', 'ab']) {
      const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
      const leader = cluster.elect('a')
      if (first === 'ab') leader.change('demote', ['c'])
      cluster.settle()
      cluster.partition(['a'], ['b', 'c'])
      leader.change(first === 'ab' ? 'promote' : 'remove', ['c'], true)
      leader.propose('lost')
      cluster.run(1_500)
      if (first === 'ab') {
        // b alone is not a majority of a and b, so the old leader's entries survive.
        cluster.heal()
        cluster.run(600)
        expect(leaderOf(cluster).voters).toBe('abc/')
        continue
      }
      expect(leaderOf(cluster).id).not.toBe('a')
      cluster.heal()
      cluster.run(600)
      expect(cluster.node('a').voters).toBe('abc/')
      // A membership change still works after the rollback.
      leaderOf(cluster).change('remove', ['a'])
      cluster.run(600)
      expect(leaderOf(cluster).voters).toBe('bc/')
    }
  })

  // Parity: C RollbackConfigurationToSnapshot
  it("truncating the only configuration entry after a snapshot restores the snapshot's configuration", () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['e'])
    cluster.run(200)
    for (const id of ['a', 'b', 'c', 'd']) cluster.node(id).takeSnapshot()
    cluster.run(60)
    expect(cluster.node('a').state.log.configurations).toHaveLength(1)
    cluster.partition(['a'], ['b', 'c', 'd'])
    leader.change('remove', ['d'], true)
    expect(leader.voters).toBe('abc/')
    cluster.run(600)
    cluster.heal()
    cluster.run(600)
    expect(cluster.node('a').voters).toBe('abcd/')
  })
})

describe('leadership transfer during a membership change', () => {
  // Parity: E LeaderTransferRemoveNode; E LeaderTransferDemoteNode
  it.each(['set', 'demote'] as const)(
    "a leadership transfer is aborted with 'notVoter' when a membership change (%s) leaves the target no longer a voter",
    (type) => {
      const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
      const leader = cluster.elect('a')
      cluster.cut('c', 'a')
      if (type === 'set') leader.change('set', ['a', 'b', 'd'])
      else leader.change('set', ['a', 'b', 'c?', 'd'])
      cluster.settle((packet) => packet.to !== 'd')
      expect(leader.state.change?.phase).toBe('catchingUp')
      leader.propose('c can not tell that it has this')
      const id = leader.transfer('c')
      expect(leader.transfers).toEqual([{ type: 'begun', id, to: 'c' }])
      cluster.run(60)
      expect(leader.voters).toBe('abd/')
      expect(leader.transfers.at(-1)).toMatchObject({ type: 'ended', id, reason: 'notVoter', wasTold: false })
      expect(leader.state.role).toBe('leader')
    },
  )

  it('H20: a removed leader appends no configuration after sending TimeoutNow, and leaves a pending membership change to its successor', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['a'])
    cluster.confirmChange()
    // Simulate a re-election: the removal is in the log, but the leader no longer tracks it as its own change.
    leader.state.change = null
    const id = leader.change('add', ['d'])
    const { lastIndex } = leader.state.log
    leader.transfer('c')
    cluster.settle()
    expect(leader.state.log.lastIndex).toBe(lastIndex)
    expect(leader.changes.at(-1)).toMatchObject({ type: 'ended', id, reason: 'steppedDown' })
    expect(leaderOf(cluster).id).toBe('c')
  })

  it('H20: a leader that transfers leadership while removing itself still reports the removal as done', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    const id = leader.change('remove', ['a'])
    cluster.confirmChange()
    leader.transfer('c')
    cluster.settle()
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done', id })
    expect(leaderOf(cluster).id).toBe('c')
  })

  it('H20: a removed leader that has sent TimeoutNow reports a retry of its own removal as done', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['a'])
    cluster.confirmChange()
    // Simulate a re-election: the removal is already in the log when its client retries.
    leader.state.change = null
    const id = leader.change('remove', ['a'])
    leader.transfer('c')
    cluster.settle()
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done', id })
    expect(leaderOf(cluster).id).toBe('c')
  })

  // Parity: M transfer fails during membership change
  it('after a leadership transfer in the middle of a joint-consensus membership change, the new leader completes the change', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners: ['d', 'e'] })
    const leader = cluster.elect('a')
    leader.change('set', ['a', 'b', 'c', 'd', 'e'])
    cluster.confirmChange()
    leader.transfer('b')
    cluster.run(100)
    expect(leaderOf(cluster).id).toBe('b')
    expect(leaderOf(cluster).voters).toBe('abcde/')
  })

  // Parity: M transfer fails during membership change
  it('a membership change is rejected while a leadership transfer is in progress', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    cluster.cut('b', 'a')
    leader.propose('x')
    leader.transfer('b')
    const id = leader.change('remove', ['c'])
    expect(leader.changes).toEqual([{ type: 'refused', id, reason: 'transferring', problem: '' }])
  })
})
