// §5.3, log replication: the consistency check, the Log Matching Property, and how a leader repairs its followers' logs
// (figure 7).
import * as fc from 'fast-check'
import type { Term } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster, diskOf, ofType, to } from '../support/core-cluster.js'
import { append, entriesOf, SoloCore } from '../support/solo-core.js'

/** Figure 7: the log of the leader of term 8, followed by the possible logs of its followers. */
const LEADER: readonly Term[] = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
const FIGURE_7: Readonly<Record<string, readonly Term[]>> = {
  a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
  b: [1, 1, 1, 4],
  c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
  d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
  e: [1, 1, 1, 4, 4, 4, 4],
  f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
}

/**
 * Creates the seven servers of figure 7. Followers whose logs are not ahead of the leader's can elect it for term 8.
 */
function figure7(): CoreCluster {
  const names = Object.keys(FIGURE_7)
  const disks = Object.fromEntries(names.map((id) => [id, diskOf(FIGURE_7[id] as Term[], 7)]))
  return new CoreCluster({ voters: ['leader', ...names], disks: { ...disks, leader: diskOf(LEADER, 7) } })
}

describe('§5.3: log replication', () => {
  // Parity: E paper LeaderStartReplication
  it('the leader sends AppendEntries to all followers in parallel, and retries until all have the entry', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.node('a').propose('x')
    expect(cluster.network.filter(ofType('appendEntries')).map((packet) => packet.to)).toEqual(['b', 'c'])
    cluster.drop()
    cluster.run(200)
    for (const node of cluster.up) expect(node.state.lastApplied).toBe(2)
  })

  // Parity: M split: leader in the majority
  it('an entry and all preceding entries are committed once a majority has it', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e'] })
    cluster.elect('a')
    cluster.partition(['a', 'b', 'c'], ['d', 'e'])
    for (const command of ['x', 'y', 'z']) cluster.node('a').propose(command)
    cluster.settle()
    expect(cluster.node('a').state.commitIndex).toBe(4)
  })

  // Parity: M cannot commit on a minority
  it('an entry replicated only to a minority is not committed', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e'] })
    cluster.elect('a')
    cluster.partition(['a', 'b'], ['c', 'd', 'e'])
    cluster.node('a').propose('x')
    cluster.settle()
    expect(cluster.node('a').state.commitIndex).toBe(1)
  })

  // Parity: E paper LeaderCommitEntry
  it('followers learn the commit index and apply all committed entries', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    for (const command of ['x', 'y', 'z']) cluster.node('a').propose(command)
    cluster.run(60)
    for (const node of cluster.up) expect(node.state.lastApplied).toBe(4)
    expect(cluster.node('b').log).toEqual(cluster.node('a').log)
  })

  it('AppendEntries is idempotent: a duplicate leaves the log unchanged and gets the same response', () => {
    const node = new SoloCore({ currentTerm: 1 })
    const message = append({ term: 1, entries: entriesOf(1, 1, 1), leaderCommit: 1 })
    node.receive('b', message)
    const log = [...node.log]
    const answer = node.last('appendEntriesResponse')
    node.receive('b', message)
    expect(node.log).toEqual(log)
    expect(node.last('appendEntriesResponse')).toEqual(answer)
    expect(node.state.epoch).toBe(0)
  })

  it('H22: a reordered, older AppendEntries does not truncate entries appended by a newer one', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1, 1, 1) }))
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1) }))
    node.receive('b', append({ term: 1 }))
    expect(node.log).toHaveLength(4)
  })

  it('H22: a follower fails an assertion instead of truncating committed entries', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1), leaderCommit: 2 }))
    expect(() => node.receive('c', append({ term: 2, entries: entriesOf(1, 2) }))).toThrow(
      /committed and never dropped/,
    )
  })

  it('H24: a rejected AppendEntries never advances matchIndex', () => {
    const cluster = figure7()
    cluster.elect('leader')
    // checkStep checks matchIndex after every step. This checks the end result: every node has the leader's log.
    for (const node of cluster.up) expect(node.log).toEqual(cluster.node('leader').log)
  })

  it('an AppendEntries rejection hints at the last index whose term is at most prevLogTerm', () => {
    const table = [
      { ours: [1, 1, 1, 4], prev: [10, 6], hint: [4, 4] },
      { ours: [1, 1, 1, 4, 4, 4, 4], prev: [7, 5], hint: [7, 4] },
      { ours: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], prev: [10, 6], hint: [10, 3] },
      { ours: [5, 5, 5], prev: [3, 4], hint: [0, 0] },
      { ours: [1, 5, 5], prev: [3, 4], hint: [1, 1] },
      { ours: [], prev: [3, 4], hint: [0, 0] },
    ] as const
    for (const { ours, prev, hint } of table) {
      const node = new SoloCore({ terms: ours, currentTerm: 9 })
      node.receive('b', append({ term: 9, prevLogIndex: prev[0], prevLogTerm: prev[1] }))
      const [hintIndex, hintTerm] = hint
      const expected = { outcome: 'mismatch', index: prev[0], hintIndex, hintTerm }
      expect(node.last('appendEntriesResponse'), ours.join()).toMatchObject(expected)
    }
  })

  // Parity: E paper LeaderSyncFollowerLog
  it('figure 7: the leader repairs the logs of followers a to f in at most two rounds each', () => {
    const rounds: Record<string, number> = {}
    const cluster = figure7()
    cluster.onDeliver = ({ to: receiver, message }) => {
      if (message.type === 'appendEntries') rounds[receiver] = (rounds[receiver] ?? 0) + 1
    }
    cluster.elect('leader')
    for (const id of Object.keys(FIGURE_7)) {
      expect(
        cluster.node(id).log.map((entry) => entry.term),
        id,
      ).toEqual([...LEADER, 8])
    }
    // c and d already have the entry before the leader's no-op. For the others, one rejection locates the last common
    // entry.
    expect(rounds).toEqual({ a: 2, b: 2, c: 1, d: 1, e: 2, f: 2 })
  })

  it('log matching: two logs with the same term at an index are identical up to that index', async () => {
    const append = fc.record({ from: fc.nat(6), length: fc.nat(4), drop: fc.boolean() })
    const property = fc.property(fc.array(append, { maxLength: 20 }), (steps) => {
      // Nodes take turns as leader, and their entries are delivered or dropped. The harness compares every entry.
      const cluster = new CoreCluster({ checkFreshness: false })
      for (const { from, length, drop } of steps) {
        const id = ['a', 'b', 'c'][from % 3] as string
        for (const node of cluster.up) node.clock += 100
        cluster.campaign(id)
        cluster.settle(({ message }) => message.type !== 'appendEntries')
        const { leader } = cluster
        if (leader === null) continue
        for (let count = 0; count < length; count++) leader.propose(`${count}`)
        if (drop) cluster.drop(to('a', 'b'))
        cluster.settle()
      }
      const logs = cluster.up.map((node) => node.log)
      for (const left of logs) {
        for (const right of logs) {
          const agreed = left.findLastIndex((entry, at) => right[at]?.term === entry.term)
          expect(left.slice(0, agreed + 1)).toEqual(right.slice(0, agreed + 1))
        }
      }
    })
    await fc.assert(property, { numRuns: 40 })
  })
})
