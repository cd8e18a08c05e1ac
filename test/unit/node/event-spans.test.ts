// Tracing spans for node activity other than proposals.
import { describe, expect, test } from 'vitest'
import { SpanTree } from '../../support/span-tree.js'
import { bytes, TestCluster } from '../../support/test-cluster.js'

function traced(options = {}, perMessage = false) {
  let now = (): number => 0
  const tree = new SpanTree(() => now())
  const cluster = new TestCluster({
    options: { instrumentation: [{ ...tree.instrumentation, perMessage }], ...options },
  })
  now = () => cluster.clock.now()
  return { cluster, tree }
}

describe('a traced node', () => {
  test('tracing records an election with its role changes, and the leader stepping down', async () => {
    const { cluster, tree } = traced()
    await cluster.start()
    const roles = tree.spans.filter(({ name }) => name === 'raft.role').map(({ attributes }) => attributes)
    expect(roles.map((each) => `${each['raft.previous_role']} ${each['raft.role']} ${each['raft.term']}`)).toEqual([
      'follower preCandidate 0',
      'preCandidate candidate 1',
      'candidate leader 1',
    ])
    const [election] = tree.spans.filter(({ name }) => name === 'raft.election')
    expect(election).toMatchObject({ parent: '', attributes: { 'raft.node': 'a', 'raft.term': 1 }, error: undefined })
    // A pre-vote and a vote, with a millisecond for each message.
    expect((election?.endedAt ?? 0) - (election?.beganAt ?? 0)).toBe(4)
    expect(tree.spans.filter(({ parent }) => parent === election?.carrier)).toHaveLength(3)
    tree.spans.length = 0
    cluster.network.isolate('a')
    await cluster.runUntil(() => !cluster.node('a').isLeader)
    expect(
      tree.spans.find(({ attributes }) => attributes['raft.node'] === 'a' && attributes['raft.role']),
    ).toMatchObject({
      parent: '',
      attributes: { 'raft.role': 'follower', 'raft.previous_role': 'leader' },
    })
    await cluster.stop()
  })

  test('tracing records spans for taking, sending and installing a snapshot', { tags: 'slow' }, async () => {
    const { cluster, tree } = traced({ snapshot: { trailingEntries: 0 } })
    await cluster.start()
    cluster.network.isolate('c')
    const written = cluster.leader.propose(bytes(1))
    await cluster.clock.run(100)
    await written
    const taken = cluster.leader.takeSnapshot()
    await cluster.clock.run(100)
    await taken
    // The leader retains the log for a while for an unresponsive member.
    await cluster.clock.run(60_000)
    cluster.network.heal()
    await cluster.runUntil(() => cluster.node('c').status().snapshotIndex > 0)
    await cluster.clock.run(200)
    const lines = tree.text(({ name }) => name.startsWith('raft.snapshot'))
    const withoutTimes = lines.map((line) => line.replace(/ [\d.]+\.\.[\d.]+$/, ''))
    expect(withoutTimes).toEqual(['raft.snapshot.take a', 'raft.snapshot.send a to c', 'raft.snapshot.install c to a'])
    await cluster.stop()
  })

  test('tracing records a span for each membership change, with the error if it fails', async () => {
    const { cluster, tree } = traced()
    await cluster.start()
    tree.spans.length = 0
    const changed = cluster.leader.demote('c')
    await cluster.clock.run(500)
    await changed
    const refused = cluster.leader.promote('nobody').catch(() => undefined)
    await cluster.clock.run(500)
    await refused
    const changes = tree.spans.filter(({ name }) => name === 'raft.membership')
    expect(changes.map(({ attributes }) => attributes)).toEqual([
      { 'raft.node': 'a', 'raft.change': 'demote', 'raft.members': 'c' },
      { 'raft.node': 'a', 'raft.change': 'promote', 'raft.members': 'nobody' },
    ])
    expect(changes.map(({ endedAt, error }) => [endedAt !== null, error !== undefined])).toEqual([
      [true, false],
      [true, true],
    ])
    await cluster.stop()
  })

  test('with the perMessage tracing option, a span is recorded from each Raft request message to its response', async () => {
    const { cluster, tree } = traced({}, true)
    await cluster.start()
    const written = cluster.followers[0]?.propose(bytes(1))
    await cluster.clock.run(500)
    await written
    const messages = tree.spans.filter(
      ({ parent, attributes }) => parent === '' && attributes['raft.peer'] !== undefined,
    )
    const names = new Set(messages.map(({ name }) => name))
    expect([...names].sort()).toEqual([
      'raft.appendEntries',
      'raft.heartbeat',
      'raft.preVote',
      'raft.proposeRequest',
      'raft.readIndexRequest',
      'raft.requestVote',
    ])
    const heartbeats = messages.filter(({ name, endedAt }) => name === 'raft.heartbeat' && endedAt !== null)
    expect(new Set(heartbeats.map(({ beganAt, endedAt }) => (endedAt ?? 0) - beganAt))).toEqual(new Set([2]))
    await cluster.stop()
    expect(tree.spans.filter(({ endedAt }) => endedAt === null)).toEqual([])
  })

  test('without perMessage, tracing records no message spans', async () => {
    const { cluster, tree } = traced()
    await cluster.start()
    expect(tree.spans.filter(({ name }) => name === 'raft.heartbeat')).toEqual([])
    await cluster.stop()
  })
})
