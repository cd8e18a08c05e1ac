// §6 and thesis §4: cluster membership changes. Covers joint consensus, learners that catch up first, and the paper's
// three problems: new servers with an empty log, a leader outside the new configuration, and disruptive removed
// servers.
import { CATCH_UP_ROUNDS, type Message, RULES } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster, ofType, type Packet, to } from '../support/core-cluster.js'

const nextOf = (cluster: CoreCluster, matches: (message: Message) => boolean): Packet => {
  const packet = cluster.network.find(({ message }) => matches(message))
  if (packet === undefined) throw new Error('nothing is left')
  return packet
}
/** Returns whether a message neither carries nor acknowledges the entry at `index`. */
const leavesOut = (message: Message, index: number): boolean => {
  if (message.type === 'appendEntries') return message.entries.every((entry) => entry.index < index)
  return message.type !== 'appendEntriesResponse' || message.index < index
}
const types = (cluster: CoreCluster, id: string): string =>
  cluster
    .node(id)
    .log.map(({ type }) => type[0])
    .join('')

describe('§6: configuration entries', () => {
  // Parity: E StepConfig
  it('a configuration takes effect as soon as it is appended, before it is committed', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['c'])
    cluster.confirmChange()
    expect(leader.voters).toBe('ab/')
    expect(leader.state.commitIndex).toBe(1)
    cluster.deliver(to('b'))
    expect(cluster.node('b').voters).toBe('ab/')
  })

  // Parity: C RollbackConfigurationToInitial
  it('a node reverts to the previous cluster configuration when an uncommitted membership change is truncated from its log', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.elect('a')
    cluster.node('a').change('remove', ['c'])
    cluster.confirmChange()
    cluster.partition(['a'], ['b', 'c'])
    expect(cluster.node('a').voters).toBe('ab/')
    cluster.run(500)
    cluster.heal()
    cluster.run(200)
    expect(cluster.leader?.id).not.toBe('a')
    expect(cluster.node('a').voters).toBe('abc/')
    cluster.checks.checkNothingLost()
  })

  it('an uncommitted configuration survives a restart', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.elect('a').change('remove', ['c'])
    cluster.confirmChange()
    cluster.deliver(to('b'))
    cluster.crash('b')
    cluster.restart('b')
    expect(cluster.node('b').voters).toBe('ab/')
  })
})

describe('§6: joint consensus', () => {
  // Parity: E RawNodeProposeAndConfChange; E data confchange_v2_add_double_auto
  // Parity: E data confchange_v2_add_double_implicit; E data confchange_v2_replace_leader
  // Parity: E data confchange_v2_replace_leader_stepdown
  it('replacing all voters goes through a joint configuration, and ends with a leader among the new voters', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d', 'e', 'f'] })
    const leader = cluster.elect('a')
    const id = leader.change('set', ['d', 'e', 'f'])
    const seen = new Set<string>()
    cluster.onOutput = (node) => node.id === 'a' && seen.add(node.voters)
    cluster.run(300)
    expect([...seen]).toEqual(['abc/', 'def/abc', 'def/'])
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done', id })
    cluster.run(400)
    expect(['d', 'e', 'f']).toContain(cluster.leader?.id)
    expect(cluster.leader?.state.currentTerm).toBe(2)
    cluster.checks.checkNothingLost()
  })

  // Parity: O t30_commit_joint_config
  it('a joint configuration does not commit with only the old or only the new majority', () => {
    for (const dead of [
      ['b', 'c'],
      ['e', 'f'],
    ]) {
      const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d', 'e', 'f'] })
      const leader = cluster.elect('a')
      leader.change('set', ['d', 'e', 'f'])
      while (leader.voters !== 'def/abc') cluster.deliver()
      const joint = leader.state.log.lastIndex
      cluster.network = []
      for (const id of dead) cluster.crash(id)
      cluster.run(90)
      expect(leader.state.commitIndex, `without ${dead.join()}`).toBeLessThan(joint)
    }
  })

  // Parity: E JointAutoLeave; M leader fails while leaving; O t99_new_leader_auto_commit_uniform_config
  // Hazard: H42
  it('a new leader completes the joint configuration change that a crashed leader started', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d', 'e', 'f'] })
    const leader = cluster.elect('a')
    leader.change('set', ['d', 'e', 'f'])
    while (cluster.node('b').voters !== 'def/abc') cluster.deliver()
    // The old leader crashes when b is the only follower that has the joint configuration.
    cluster.crash('a')
    cluster.network = []
    cluster.run(1_500)
    const next = cluster.leader
    expect(next?.voters).toBe('def/')
    expect(['d', 'e', 'f']).toContain(next?.id)
    cluster.checks.checkNothingLost()
  })

  // Parity: E RawNodeProposeAndConfChange
  it('a change of a single voter uses one configuration entry, without joint consensus', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    const id = leader.change('demote', ['c'])
    cluster.settle()
    expect(leader.changes).toMatchObject([{ type: 'done', id, index: 2 }])
    expect(types(cluster, 'a')).toBe('nc')
  })
})

describe('thesis §4.1: one change at a time', () => {
  // Parity: M no commit in term: change refused, after no-op allowed
  it('a new leader defers a membership change until an entry of its own term commits (H39)', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.campaign('a')
    cluster.settle(ofType('preVote', 'preVoteResponse', 'requestVote', 'requestVoteResponse'))
    const leader = cluster.node('a')
    expect(leader.state.role).toBe('leader')
    leader.change('remove', ['c'])
    expect(types(cluster, 'a')).toBe('n')
    cluster.settle()
    expect(types(cluster, 'a')).toBe('nc')
  })

  // Parity: E StepIgnoreConfig; E confchange joint_safety; C raft_add.Busy
  // Hazard: H40
  it('a leader rejects a second membership change while the first is in progress', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['c'])
    cluster.confirmChange()
    const id = leader.change('remove', ['b'])
    expect(leader.changes).toEqual([{ type: 'refused', id, reason: 'pending', problem: '' }])
  })

  // Parity: E NewLeaderPendingConfig
  it("a new leader completes its predecessor's uncommitted membership change, and then accepts the next one", () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e'] })
    cluster.elect('a').change('remove', ['e'])
    cluster.confirmChange()
    cluster.deliver(to('b', 'c', 'd'))
    cluster.crash('a')
    cluster.network = []
    cluster.run(500)
    cluster.leader?.change('remove', ['a'])
    cluster.run(200)
    expect(cluster.leader?.voters).toBe('bcd/')
  })
})

describe('thesis §4.2.1: catching up new servers', () => {
  // Parity: E data confchange_v1_add_single; C catch_up.Unresponsive
  it('a new server does not vote before it has caught up, so the cluster stays available meanwhile (H46)', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    const leader = cluster.elect('a')
    cluster.crash('d')
    const id = leader.change('add', ['d'])
    cluster.run(900)
    expect(leader.voters).toBe('abc/')
    leader.propose('still here')
    cluster.settle()
    expect(leader.state.commitIndex).toBe(leader.state.log.lastIndex)
    cluster.run(300)
    expect(leader.changes.at(-1)).toEqual({ type: 'ended', id, reason: 'unreachable', member: 'd' })
    // d remains a learner, and repeating the call resumes from there.
    cluster.restart('d')
    const again = leader.change('add', ['d'])
    cluster.run(300)
    expect(leader.voters).toBe('abcd/')
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done', id: again })
  })

  it('before making a new server a voter, the leader runs another round of log catch-up if the last round exceeded an election timeout', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    const leader = cluster.elect('a')
    leader.change('add', ['d'])
    const isLate = ({ from, message }: Packet): boolean =>
      from === 'd' && message.type === 'appendEntriesResponse' && message.outcome === 'success'
    cluster.settle((packet) => !isLate(packet))
    leader.propose('meanwhile')
    for (let turn = 0; turn < 6; turn++) {
      cluster.advance(20)
      cluster.settle((packet) => !isLate(packet))
    }
    expect(leader.state.change?.catchUps).toMatchObject([{ id: 'd', round: 1, upTo: 2 }])
    cluster.deliver((packet) => isLate(packet) && leavesOut(packet.message, 3))
    expect(leader.state.change?.catchUps).toMatchObject([{ id: 'd', round: 2, upTo: 3 }])
    expect(leader.voters).toBe('abc/')
    cluster.settle()
    expect(leader.voters).toBe('abcd/')
  })

  it("adding a voter fails with 'tooSlow' if the new server never catches up with the leader's log quickly enough", () => {
    const rules = { ...RULES, isFastEnough: () => false }
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'], rules })
    const leader = cluster.elect('a')
    const id = leader.change('add', ['d'])
    for (let round = 0; round < CATCH_UP_ROUNDS + 2; round++) {
      leader.propose('more')
      cluster.settle()
    }
    expect(leader.changes.at(-1)).toEqual({ type: 'ended', id, reason: 'tooSlow', member: 'd' })
    expect(leader.voters).toBe('abc/')
  })

  it('a promoted learner votes even before it has received the configuration that promotes it', () => {
    const cluster = new CoreCluster({ voters: ['a'], joiners: ['b'] })
    const leader = cluster.elect('a')
    leader.change('add', ['b?'])
    cluster.settle()
    leader.change('promote', ['b'])
    cluster.confirmChange()
    // b has acknowledged everything except the entry that makes it a voter.
    expect(leader.voters).toBe('ab/')
    expect(cluster.node('b').voters).toBe('a/')
    cluster.network = []
    leader.crash()
    cluster.restart('a')
    cluster.run(300)
    expect(cluster.leader?.id).toBe('a')
    expect(cluster.node('b').voters).toBe('ab/')
  })

  // Parity: E Promotable
  it('a server without a configuration rejects vote requests', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    cluster
      .node('d')
      .receive('a', { type: 'requestVote', term: 5, lastLogIndex: 9, lastLogTerm: 4, leadershipTransfer: false })
    expect(cluster.network.at(-1)?.message).toMatchObject({ type: 'requestVoteResponse', voteGranted: false })
  })
})

// Hazard: H44
describe('§6: a leader outside the new configuration', () => {
  // Parity: E data confchange_v1_remove_leader; E data confchange_v1_remove_leader_stepdown
  // Parity: M leader leaves cannot vote for its own removal
  it('a leader that removes itself does not count itself, leads until the removal commits, then transfers leadership', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['a'])
    cluster.confirmChange()
    expect(leader.voters).toBe('bc/')
    cluster.settle(to('b'))
    expect(leader.state.role).toBe('leader')
    cluster.settle(to('a'))
    // b alone is not a majority of b and c, and a's own copy of the entry does not count.
    expect(leader.state.commitIndex).toBe(1)
    cluster.settle()
    expect(leader.state.role).toBe('follower')
    expect(leader.changes).toMatchObject([{ type: 'done' }])
    expect(cluster.leader?.state.currentTerm).toBe(2)
    expect(['b', 'c']).toContain(cluster.leader?.id)
    cluster.checks.checkNothingLost()
  })

  // Parity: E Promotable
  it('a removed leader does not campaign after its removal is committed', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.elect('a').change('remove', ['a'])
    cluster.settle()
    cluster.partition(['a'], ['b', 'c'])
    const { currentTerm } = cluster.node('a').state
    cluster.run(1_000)
    expect(cluster.node('a').state).toMatchObject({ role: 'follower', currentTerm })
  })

  // Parity: E Promotable; O t920 non-voter leader restart
  it("a two-voter cluster still elects a leader after a restart when only the old leader's log holds its own uncommitted removal", () => {
    const cluster = new CoreCluster({ voters: ['a', 'b'] })
    cluster.elect('a').change('remove', ['a'])
    cluster.confirmChange()
    cluster.network = []
    for (const id of ['a', 'b']) cluster.crash(id)
    for (const id of ['a', 'b']) cluster.restart(id)
    cluster.run(1_000)
    expect(cluster.leader?.id).toBe('b')
    expect(cluster.leader?.voters).toBe('b/')
    cluster.checks.checkNothingLost()
  })

  it('a leader that removed itself commits earlier proposals, and rejects new ones after stepping down', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['a'])
    cluster.confirmChange()
    leader.propose('before')
    cluster.settle()
    expect(cluster.leader?.log.filter(({ type }) => type === 'command')).toHaveLength(1)
    expect(leader.state.lastApplied).toBe(3)
    const late = leader.propose('late')
    expect(leader.results.at(-1)).toEqual({ type: 'noLeader', id: late })
  })

  it('a leader whose removal is committed rejects proposals while its earlier entries are still uncommitted', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.change('remove', ['a'])
    cluster.confirmChange()
    leader.propose('before')
    while (leader.state.commitIndex < 2) cluster.deliverPacket(nextOf(cluster, (message) => leavesOut(message, 3)))
    expect(leader.state).toMatchObject({ role: 'leader', commitIndex: 2 })
    const late = leader.propose('late')
    expect(leader.results.at(-1)).toEqual({ type: 'transferring', id: late })
  })
})

// Hazard: H45
describe('§6: a removed server', () => {
  // Parity: H RemoveFollower
  it('a reachable server receives and commits the configuration that removes it', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.elect('a').change('remove', ['c'])
    cluster.settle()
    expect(cluster.node('c').voters).toBe('ab/')
    expect(cluster.node('c').state.commitIndex).toBe(2)
  })

  it('a server that is unaware of its removal does not disrupt the current leader', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.elect('a')
    cluster.partition(['a', 'b'], ['c'])
    cluster.node('a').change('remove', ['c'])
    cluster.settle()
    cluster.heal()
    cluster.run(1_000)
    expect(cluster.node('a').state).toMatchObject({ role: 'leader', currentTerm: 1 })
  })

  // Parity: M initial member removed cannot be re-added
  it('when a server is removed and re-added in one term, the leader resets its matchIndex and ignores responses from before the removal', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    leader.propose('one')
    cluster.deliver()
    const late = cluster.network.find(({ from, message }) => from === 'c' && message.type === 'appendEntriesResponse')
    if (late === undefined) throw new Error('c answered')
    cluster.settle()
    leader.change('remove', ['c'])
    cluster.settle()
    leader.change('add', ['c?'])
    cluster.drop(to('c'))
    cluster.settle()
    leader.receive('c', { ...late.message })
    expect(leader.state.progress.get('c')).toMatchObject({ matchIndex: 0, addedAt: 4 })
  })
})
