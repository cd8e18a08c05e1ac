// §5.6, timing and availability: broadcastTime << electionTimeout. Timings are changed one node at a time, so the nodes
// differ for a while. These tests check what holds meanwhile, and which order of changes keeps a healthy leader in
// place.
import { describe, expect, it } from 'vitest'
import { CoreCluster } from '../support/core-cluster.js'

interface Timings {
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
}

const SHORT: Timings = { electionTimeoutMs: 100, heartbeatIntervalMs: 30 }
const LONG: Timings = { electionTimeoutMs: 1_000, heartbeatIntervalMs: 300 }

function change(cluster: CoreCluster, id: string, timings: Timings): void {
  const node = cluster.node(id)
  node.step({ type: 'reconfigure', now: node.clock, ...timings, appendEntries: 1_024, inflightMessages: 256 })
}

/** Changes the timings of one node at a time, in the given order, with a pause after each. */
function changeAll(cluster: CoreCluster, ids: readonly string[], timings: Timings): void {
  for (const id of ids) {
    change(cluster, id, timings)
    cluster.run(700)
  }
}

const ORDERS = [
  ['a', 'b', 'c'],
  ['b', 'c', 'a'],
  ['c', 'a', 'b'],
] as const

describe('§5.6: timing and availability', () => {
  it.each(ORDERS)(
    'the leader stays in office if all nodes raise their election timeout first and their heartbeat interval second (node order %s, %s, %s)',
    (...order) => {
      const cluster = new CoreCluster()
      cluster.elect('a')
      cluster.run(200)
      changeAll(cluster, order, { ...SHORT, electionTimeoutMs: LONG.electionTimeoutMs })
      changeAll(cluster, order, LONG)
      cluster.run(20_000)
      expect(cluster.leader).toMatchObject({ id: 'a', state: { currentTerm: 1 } })
      for (const node of cluster.up) expect(node.state.leaderId).toBe('a')
    },
  )

  it.each(ORDERS)(
    'the leader stays in office if all nodes lower their heartbeat interval first and their election timeout second (node order %s, %s, %s)',
    (...order) => {
      const cluster = new CoreCluster(LONG)
      cluster.elect('a')
      cluster.run(2_000)
      changeAll(cluster, order, { ...LONG, heartbeatIntervalMs: SHORT.heartbeatIntervalMs })
      changeAll(cluster, order, SHORT)
      cluster.run(20_000)
      expect(cluster.leader).toMatchObject({ id: 'a', state: { currentTerm: 1 } })
      for (const node of cluster.up) expect(node.state.leaderId).toBe('a')
    },
  )

  it("a leader whose heartbeat interval exceeds its followers' election timeout is replaced without losing entries", () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.node('a').propose('kept')
    cluster.run(200)
    change(cluster, 'a', LONG)
    cluster.run(5_000)
    expect(cluster.leader?.state.currentTerm).toBeGreaterThan(1)
    expect(cluster.leader?.id).not.toBe('a')
    // The cluster's invariant checks have already verified one leader per term and matching logs.
    expect(cluster.up.every((node) => node.committed >= 2)).toBe(true)
  })

  it('after election timeouts are lowered, a crashed leader is replaced within four of the new timeouts', () => {
    const cluster = new CoreCluster({ ...LONG })
    cluster.elect('a')
    changeAll(cluster, ['a', 'b', 'c'], { ...LONG, heartbeatIntervalMs: SHORT.heartbeatIntervalMs })
    changeAll(cluster, ['a', 'b', 'c'], SHORT)
    cluster.crash('a')
    cluster.run(4 * SHORT.electionTimeoutMs)
    expect(cluster.leader?.id).not.toBe('a')
    expect(cluster.leader?.state.currentTerm).toBeGreaterThan(1)
  })
})
