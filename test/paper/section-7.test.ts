// §7, log compaction: a snapshot replaces a prefix of the log. Its last included index and term represent that prefix
// in every log comparison, and a restarted server starts from the snapshot.
import { describe, expect, it } from 'vitest'
import { between, configurationOf, CoreCluster, ofType, type Packet } from '../support/core-cluster.js'
import { installSnapshot } from '../support/core-node.js'
import { append, entriesOf, heartbeat, SoloCore } from '../support/solo-core.js'

/**
 * Creates a follower in term 3 with the log 1:1 2:1 3:2 4:2 5:3 (index:term) and a snapshot of the first three entries.
 */
function compactedFollower(): SoloCore {
  const node = new SoloCore({ terms: [1, 1, 2, 2, 3], currentTerm: 3 })
  node.receive('b', append({ term: 3, prevLogIndex: 5, prevLogTerm: 3, leaderCommit: 3 }))
  node.takeSnapshot()
  node.sent = []
  return node
}

describe('§7: log compaction', () => {
  it('a server snapshots its committed entries and discards them from the log', () => {
    const node = compactedFollower()
    expect(node.state.log).toMatchObject({ baseIndex: 3, baseTerm: 2, lastIndex: 5 })
    expect(node.state.log.runs).toEqual([
      { first: 4, term: 2 },
      { first: 5, term: 3 },
    ])
    expect(node.state.snapshotIndex).toBe(3)
  })

  it("a follower checks the first AppendEntries after its snapshot against the snapshot's last included index and term", () => {
    const node = compactedFollower()
    node.receive('b', append({ term: 3, prevLogIndex: 3, prevLogTerm: 2, entries: entriesOf(4, 2, 3) }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 5 })
    node.receive('b', append({ term: 3, prevLogIndex: 4, prevLogTerm: 3 }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'mismatch', hintIndex: 4, hintTerm: 2 })
    expect(() => node.receive('b', append({ term: 3, prevLogIndex: 3, prevLogTerm: 1 }))).toThrow(
      /entry 3 is committed/,
    )
  })

  it('a follower accepts an AppendEntries whose first entries are already covered by its snapshot, and appends the rest', () => {
    const node = compactedFollower()
    node.receive('b', append({ term: 3, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 1, 2, 2, 3, 3) }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 6 })
    expect(node.state.log.lastIndex).toBe(6)
  })

  it('a follower acknowledges an AppendEntries whose entries are all covered by its snapshot, and does not truncate its log', () => {
    const node = compactedFollower()
    node.receive(
      'b',
      append({ term: 3, prevLogIndex: 0, prevLogTerm: 0, entries: entriesOf(1, 1, 1), leaderCommit: 5 }),
    )
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 2 })
    expect(node.state.log.lastIndex).toBe(5)
    expect(node.state.commitIndex).toBe(3)
  })

  it('AppendEntries that spans the snapshot boundary replaces conflicting entries after the snapshot', () => {
    const node = compactedFollower()
    node.receive('b', append({ term: 4, prevLogIndex: 2, prevLogTerm: 1, entries: entriesOf(3, 2, 4) }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 4 })
    expect(node.state.log).toMatchObject({ lastIndex: 4, runs: [{ first: 4, term: 4 }] })
  })

  it('a heartbeat whose prevLogIndex is covered by the snapshot counts as a match', () => {
    const node = compactedFollower()
    node.receive('b', heartbeat({ term: 3, prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 5 }))
    expect(node.last('heartbeatResponse')).toMatchObject({ index: 2 })
    expect(node.state.commitIndex).toBe(3)
  })

  it('a voter with a fully compacted log compares candidates against the last included index and term', () => {
    const node = new SoloCore({
      disk: { hardState: { currentTerm: 3, votedFor: null }, baseIndex: 5, baseTerm: 3, log: [] },
    })
    const lastLog = { lastLogIndex: 9, lastLogTerm: 2 }
    node.receive('b', { type: 'requestVote', term: 4, ...lastLog, leadershipTransfer: false })
    expect(node.last('requestVoteResponse')).toMatchObject({ voteGranted: false })
    node.receive('b', { type: 'requestVote', term: 5, lastLogIndex: 4, lastLogTerm: 3, leadershipTransfer: false })
    expect(node.last('requestVoteResponse')).toMatchObject({ voteGranted: false })
    node.receive('b', { type: 'requestVote', term: 6, lastLogIndex: 5, lastLogTerm: 3, leadershipTransfer: false })
    expect(node.last('requestVoteResponse')).toMatchObject({ voteGranted: true })
  })

  // Parity: E RawNode RestartFromSnapshot
  it('a restarted server treats its snapshot as committed and applied, but not the entries after it', () => {
    const node = compactedFollower()
    node.crash()
    node.start()
    expect(node.state).toMatchObject({ commitIndex: 3, lastApplied: 3, snapshotIndex: 3 })
    expect(node.state.log).toMatchObject({ baseIndex: 3, baseTerm: 2, lastIndex: 5 })
  })

  it('a server configured to retain some log entries covered by its snapshot keeps them across a restart, and resumes from the snapshot index', () => {
    const node = new SoloCore({ terms: [1, 1, 2, 2, 3], currentTerm: 3 })
    node.receive('b', append({ term: 3, prevLogIndex: 5, prevLogTerm: 3, leaderCommit: 4 }))
    node.takeSnapshot(3)
    expect(node.state.log.baseIndex).toBe(1)
    node.crash()
    node.start()
    expect(node.state).toMatchObject({ commitIndex: 4, lastApplied: 4, snapshotIndex: 4 })
    expect(node.state.log.baseIndex).toBe(1)
  })

  it('servers take snapshots independently, and replication continues afterwards, also across elections', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    for (const command of ['x', 'y', 'z']) cluster.node('a').propose(command)
    cluster.run(60)
    for (const node of cluster.up) node.takeSnapshot()
    cluster.node('a').propose('after')
    cluster.run(60)
    for (const node of cluster.up) expect(node.state.lastApplied).toBe(5)
    cluster.crash('a')
    cluster.run(300)
    cluster.restart('a')
    cluster.run(300)
    cluster.leader?.propose('on')
    cluster.run(60)
    const committed = cluster.leader?.state.commitIndex ?? 0
    expect(committed).toBeGreaterThanOrEqual(7)
    for (const node of cluster.up) expect(node.state.lastApplied).toBe(committed)
  })

  it('a leader keeps leading after all entries of its term are compacted', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.node('a').propose('x')
    cluster.run(60)
    for (const node of cluster.up) node.takeSnapshot()
    expect(cluster.node('a').state.log).toMatchObject({ baseIndex: 2, lastIndex: 2 })
    cluster.run(300)
    expect(cluster.leader?.id).toBe('a')
  })

  it('a leader does not compact entries that a responsive follower still needs', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    const isLate = between('a', 'c')
    cluster.node('a').propose('x')
    cluster.settle((packet) => !(isLate(packet) && ofType('appendEntries')(packet)))
    cluster.node('a').takeSnapshot()
    expect(cluster.node('a').state.log.baseIndex).toBe(1)
    cluster.run(100)
    expect(cluster.node('c').state.lastApplied).toBe(2)
    expect(cluster.node('a').state.log.baseIndex).toBe(2)
  })

  // Parity: E RestoreFromSnapMsg; E robustness blackhole until snapshot
  it('the leader sends a snapshot to a follower whose next entry has been compacted', () => {
    const cluster = laggard()
    expect(cluster.node('a').state.progress.get('c')?.state).toBe('replicate')
    expect(cluster.node('c').state).toMatchObject({ snapshotIndex: 4, lastApplied: 5, commitIndex: 5 })
    expect(cluster.node('c').state.log).toMatchObject({ baseIndex: 4, lastIndex: 5 })
  })

  it('the snapshot replaces the whole log of a follower that holds conflicting entries', () => {
    const cluster = new CoreCluster()
    cluster.elect('c')
    cluster.partition(['a', 'b'], ['c'])
    for (const command of ['lost', 'lost too', 'and this', 'and that']) cluster.node('c').propose(command)
    cluster.campaign('a')
    cluster.run(300)
    const leader = cluster.leader
    leader?.propose('x')
    cluster.run(100)
    leader?.takeSnapshot()
    cluster.heal()
    cluster.run(400)
    expect(cluster.node('c').log).toEqual(cluster.leader?.log)
    expect(cluster.node('c').state.snapshotIndex).toBeGreaterThanOrEqual(3)
  })

  it('a follower keeps its log when it receives a snapshot that covers only a prefix of that log', () => {
    const node = new SoloCore({ terms: [1, 1, 2, 2, 3], currentTerm: 3 })
    const { configuration } = node.state.log.configurations[0] ?? { configuration: configurationOf(['a', 'b', 'c']) }
    const meta = { lastIncludedIndex: 3, lastIncludedTerm: 2, lastIncludedTimestamp: 0, configurationIndex: 0 }
    node.receive('b', installSnapshot({ term: 3, transfer: 1, meta: { ...meta, configuration } }))
    expect(node.state).toMatchObject({ commitIndex: 3, snapshotIndex: 0 })
    expect(node.state.log).toMatchObject({ baseIndex: 0, lastIndex: 5 })
  })

  // Parity: W load refused if already loaded
  it('a duplicate InstallSnapshot has no effect', () => {
    let isDoubled = false
    const cluster = laggard((packet, network) => {
      if (packet.message.type !== 'installSnapshot' || isDoubled) return
      isDoubled = true
      network.push(packet)
    })
    expect(isDoubled).toBe(true)
    expect(cluster.node('c').state).toMatchObject({ snapshotIndex: 4, lastApplied: 5 })
    cluster.run(200)
    expect(cluster.leader?.id).toBe('a')
  })

  it('a server restarts from a snapshot that it received from the leader', () => {
    const cluster = laggard()
    cluster.crash('c')
    cluster.restart('c')
    expect(cluster.node('c').state).toMatchObject({ snapshotIndex: 4, commitIndex: 4 })
    cluster.run(100)
    expect(cluster.node('c').state.commitIndex).toBe(5)
  })

  // Parity: E LearnerReceiveSnapshot
  it('a lagging learner receives a snapshot like any follower', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b'], learners: ['c'] })
    cluster.elect('a')
    cluster.cut('a', 'c')
    for (const command of ['x', 'y']) cluster.node('a').propose(command)
    cluster.run(200)
    cluster.node('a').takeSnapshot()
    cluster.heal()
    cluster.run(200)
    expect(cluster.node('c').state).toMatchObject({ snapshotIndex: 3, lastApplied: 3, role: 'follower' })
  })

  // Parity: E LeaderTransferAfterSnapshot
  it('leadership can be transferred to a follower that caught up from a snapshot', () => {
    const cluster = laggard()
    cluster.node('a').transfer('c')
    cluster.run(100)
    expect(cluster.leader?.id).toBe('c')
  })

  it('a new leader brings a follower up to date when the old leader crashes while sending it a snapshot', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd'] })
    cluster.elect('a')
    cluster.cut('a', 'c')
    cluster.cut('b', 'c')
    cluster.cut('d', 'c')
    for (const command of ['x', 'y']) cluster.node('a').propose(command)
    cluster.run(200)
    for (const id of ['a', 'b', 'd']) cluster.node(id).takeSnapshot()
    cluster.heal()
    for (let at = 0; at < 3; at++) {
      cluster.settle((packet) => !ofType('installSnapshot')(packet))
      cluster.node('a').tick(20)
    }
    expect(cluster.network.filter(ofType('installSnapshot'))).toHaveLength(1)
    cluster.crash('a')
    cluster.drop(ofType('installSnapshot'))
    cluster.run(500)
    expect(cluster.leader?.id).not.toBe('a')
    expect(cluster.node('c').state.lastApplied).toBe(cluster.leader?.state.commitIndex)
  })
})

/**
 * Creates a cluster in which c missed entries that a has since compacted, and caught up from a's snapshot plus one
 * entry.
 */
function laggard(onDeliver: (packet: Packet, network: Packet[]) => void = () => {}): CoreCluster {
  const cluster = new CoreCluster()
  cluster.elect('a')
  cluster.cut('a', 'c')
  cluster.cut('b', 'c')
  for (const command of ['x', 'y', 'z']) cluster.node('a').propose(command)
  cluster.run(200)
  cluster.node('a').takeSnapshot()
  cluster.node('a').propose('behind it')
  cluster.onDeliver = (packet) => onDeliver(packet, cluster.network)
  cluster.heal()
  cluster.run(200)
  return cluster
}
