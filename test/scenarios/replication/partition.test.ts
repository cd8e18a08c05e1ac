// A partitioned cluster (§5.3, §5.4; figure 3): whether entries accepted by the minority are overwritten or survive,
// and which node can win an election.
import { describe, expect, it } from 'vitest'
import { text } from '../../support/core-node.js'
import { CoreCluster, diskOf } from '../../support/core-cluster.js'
import { append, entriesOf } from '../../support/solo-core.js'

const FIVE = ['a', 'b', 'c', 'd', 'e']

/** Returns the commands that a node has applied. */
const applied = (cluster: CoreCluster, id: string): string[] => {
  const { log, state } = cluster.node(id)
  const done = log.slice(0, state.lastApplied).filter((entry) => entry.type === 'command')
  return done.map((entry) => text(entry.data))
}

describe('a deposed leader', () => {
  // Parity: E OldMessages
  it('followers of the new leader ignore a delayed AppendEntries from the deposed leader', () => {
    const cluster = new CoreCluster({ checkFreshness: false })
    cluster.elect('a').propose('x')
    cluster.settle()
    cluster.partition(['a'], ['b', 'c'])
    cluster.node('c').clock += 100
    cluster.elect('b').propose('y')
    cluster.settle()
    const log = cluster.node('c').log.map(({ term }) => term)
    // A delayed AppendEntries from term 1 now arrives at b and c.
    const old = append({ term: 1, prevLogIndex: 2, prevLogTerm: 1, entries: entriesOf(3, 1), leaderCommit: 3 })
    for (const id of ['b', 'c']) cluster.node(id).receive('a', old)
    expect(cluster.node('c').log.map(({ term }) => term)).toEqual(log)
    expect(cluster.node('c').state).toMatchObject({ currentTerm: 2, leaderId: 'b' })
    cluster.heal()
    cluster.run(60)
    for (const id of ['a', 'b', 'c']) expect(applied(cluster, id), id).toEqual(['x', 'y'])
  })

  // Parity: M cannot commit on own append only; M split: minority merges back
  it('an entry that only an isolated leader has is never committed, and is overwritten when the partition heals', () => {
    const cluster = new CoreCluster({ voters: FIVE, checkFreshness: false })
    cluster.elect('a').propose('x')
    cluster.run(30)
    cluster.partition(['a'], ['b', 'c', 'd', 'e'])
    cluster.node('a').propose('lost')
    cluster.settle()
    expect(cluster.node('a').state.commitIndex).toBe(2)
    for (const id of ['c', 'd', 'e']) cluster.node(id).clock += 100
    cluster.elect('b').propose('y')
    cluster.settle()
    expect(cluster.node('b').state.commitIndex).toBe(4)
    cluster.heal()
    cluster.run(100)
    for (const id of FIVE) expect(applied(cluster, id), id).toEqual(['x', 'y'])
  })

  it('an entry replicated only to a minority is committed later if a node that has it wins the election', () => {
    const cluster = new CoreCluster({ voters: FIVE, checkFreshness: false })
    cluster.elect('a').propose('x')
    cluster.run(30)
    cluster.partition(['a', 'b'], ['c', 'd', 'e'])
    cluster.node('a').propose('kept')
    cluster.settle()
    expect(cluster.node('b').state.log.lastIndex).toBe(3)
    cluster.node('a').tick(100)
    expect(cluster.node('a').state).toMatchObject({ role: 'follower', commitIndex: 2 })
    cluster.drop()
    cluster.heal()
    cluster.pass(200)
    // b has the longest log. It would reject a candidate without that entry, but the majority would not.
    cluster.elect('b')
    cluster.run(30)
    for (const id of FIVE) expect(applied(cluster, id), id).toEqual(['x', 'kept'])
  })
})

describe('the longest log', () => {
  // Parity: M longest log becomes leader only if on a majority
  it('the node with the longest log cannot win without a majority, and its extra entry is overwritten', () => {
    const disks = { a: diskOf([1, 1, 1]), b: diskOf([1, 1]), c: diskOf([1, 1]), d: diskOf([1]), e: diskOf([1]) }
    const cluster = new CoreCluster({ voters: FIVE, disks })
    // With only one peer, a campaigns in vain. The other three can elect a leader without it.
    cluster.partition(['a', 'd'], ['b', 'c', 'e'])
    for (let attempt = 0; attempt < 3; attempt++) {
      cluster.campaign('a')
      cluster.settle()
    }
    expect(cluster.node('a').state).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
    // b and c reject e's shorter log, so e gets no majority.
    cluster.campaign('e')
    cluster.settle()
    expect(cluster.node('e').state).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
    cluster.pass(100)
    cluster.elect('b')
    cluster.heal()
    cluster.run(100)
    // Entry 3 existed only on a, so it is overwritten.
    expect(cluster.node('a').log.map(({ term }) => term)).toEqual([1, 1, 2])
  })
})
