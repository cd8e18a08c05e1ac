// A stalled state machine (thesis §3.10): which voters the leader asks to take over, which of them decline, and when
// leadership should stay put.
import { RULES } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster } from '../../support/core-cluster.js'
import type { SimulatedNode } from '../../support/core-node.js'
import { heartbeat, heartbeatResponse, SoloCore, type SoloOptions } from '../../support/solo-core.js'

const LIMIT_MS = 1_000
const TIMEOUT_MS = 100

/** Reports to the core, as the driver would, that applying an entry has taken `tookMs`. */
function stall(node: SimulatedNode, tookMs = LIMIT_MS): void {
  node.step({ type: 'applyStalled', now: node.clock, tookMs, limitMs: LIMIT_MS })
}

/** Creates the leader of term 1, whose state machine is stalled at the committed entry 2. */
function stuckLeader(options: SoloOptions = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  leader.applies = 'later'
  leader.propose('x')
  for (const peer of ['b', 'c']) leader.acknowledge(peer, 2)
  return leader
}

/** Advances time while `peers` answer every heartbeat. */
function pass(leader: SoloCore, ms: number, peers: readonly string[] = ['b', 'c']): void {
  for (let passed = 0; passed < ms; passed += 10) {
    leader.tick(10)
    for (const peer of peers) leader.receive(peer, heartbeatResponse({ term: 1, sentMs: leader.clock }))
  }
}

const timeoutNowTargets = (leader: SoloCore): string[] => leader.take('timeoutNow').map(({ to }) => to)

describe('a leader with a stalled state machine', () => {
  it('a leader with a stalled state machine sends one TimeoutNow an election timeout after detecting the stall', () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS)
    stall(leader)
    pass(leader, TIMEOUT_MS - 10)
    expect(timeoutNowTargets(leader)).toEqual([])
    pass(leader, 50)
    expect(timeoutNowTargets(leader)).toHaveLength(1)
    pass(leader, TIMEOUT_MS / 2)
    expect(timeoutNowTargets(leader)).toEqual([])
  })

  it('a leader with a stalled state machine sends TimeoutNow even under continuous reads', () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS)
    stall(leader)
    for (let passed = 0; passed < 2 * TIMEOUT_MS; passed += 10) {
      leader.read()
      const { readRound: round } = leader.state
      for (const peer of ['b', 'c']) leader.receive(peer, heartbeatResponse({ term: 1, sentMs: leader.clock, round }))
      leader.tick(10)
    }
    expect(timeoutNowTargets(leader)).not.toEqual([])
  })

  it('a leader with a stalled state machine offers leadership to each voter in turn, and accepts proposals again if all decline', () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS)
    stall(leader)
    pass(leader, TIMEOUT_MS + 3 * TIMEOUT_MS)
    expect(timeoutNowTargets(leader).toSorted()).toEqual(['b', 'c'])
    const { lastIndex } = leader.state.log
    leader.propose('y')
    expect(leader.state.log.lastIndex).toBe(lastIndex + 1)
  })

  it('a leader with a stalled state machine keeps retrying to transfer leadership, with exponential backoff between rounds of attempts', () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS)
    stall(leader)
    const rounds: number[] = []
    for (let passed = 0; passed < 9 * LIMIT_MS; passed += 10) {
      pass(leader, 10)
      if (timeoutNowTargets(leader).includes('b')) rounds.push(passed)
    }
    expect(rounds).toHaveLength(3)
    const [first = 0, second = 0, third = 0] = rounds
    expect(second - first).toBeGreaterThanOrEqual(2 * LIMIT_MS - TIMEOUT_MS)
    expect(third - second).toBeGreaterThanOrEqual(4 * LIMIT_MS - TIMEOUT_MS)
  })

  it('a leader with a stalled state machine offers leadership only to responsive voters, and stops once applying resumes', () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS, ['c'])
    stall(leader)
    pass(leader, TIMEOUT_MS + 3 * TIMEOUT_MS, ['c'])
    expect(timeoutNowTargets(leader)).toEqual(['c'])
    leader.apply()
    pass(leader, 10 * LIMIT_MS)
    expect(timeoutNowTargets(leader)).toEqual([])
  })

  it('with stall detection disabled as a control experiment, a leader whose state machine is stalled does not try to transfer leadership', () => {
    const leader = stuckLeader({ rules: { ...RULES, isStuck: () => false } })
    pass(leader, LIMIT_MS)
    stall(leader)
    pass(leader, 10 * LIMIT_MS)
    expect(timeoutNowTargets(leader)).toEqual([])
  })

  it('a leader forgets that its state machine stalled, and resets its backoff, after ten stall timeouts (applyStallMs) without another stall', () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS)
    stall(leader)
    leader.apply()
    expect(leader.state.applyStall).toMatchObject({ since: null, lateAt: leader.clock, patienceMs: LIMIT_MS })
    pass(leader, 10 * LIMIT_MS)
    leader.propose('y')
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 3)
    leader.apply()
    expect(leader.state.applyStall).toMatchObject({ lateAt: Number.NEGATIVE_INFINITY, patienceMs: 0 })
  })
})

describe('applyStall', () => {
  it('a leader still remembers that its state machine stalled if fewer than ten stall timeouts (applyStallMs) have passed since', () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS)
    stall(leader)
    leader.apply()
    const { lateAt } = leader.state.applyStall
    pass(leader, 9 * LIMIT_MS)
    leader.propose('y')
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 3)
    leader.apply()
    expect(leader.state.applyStall.lateAt).toBe(lateAt)
  })
})

describe('a leader whose disk is also stalled', () => {
  it("a leader whose state machine and disk are both stalled does not transfer leadership without evidence that another voter's disk is faster", () => {
    const leader = stuckLeader()
    pass(leader, LIMIT_MS)
    leader.step({ type: 'storageStalled', now: leader.clock, tookMs: LIMIT_MS, limitMs: LIMIT_MS })
    stall(leader)
    pass(leader, 4 * TIMEOUT_MS)
    expect(timeoutNowTargets(leader)).toEqual([])
  })
})

describe('a follower with a stalled state machine', () => {
  function stuckFollower(): SoloCore {
    const node = new SoloCore()
    node.receive('b', heartbeat({ term: 1 }))
    stall(node)
    return node
  }
  const tell = (node: SoloCore): unknown => node.receive('b', { type: 'timeoutNow', term: 1 })

  it('a follower with a stalled state machine ignores a first TimeoutNow, but starts an election if a second TimeoutNow follows shortly', () => {
    const node = stuckFollower()
    tell(node)
    expect(node.state.role).toBe('follower')
    node.tick(40)
    node.receive('b', heartbeat({ term: 1 }))
    tell(node)
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 2 })
  })

  it('a follower with a stalled state machine starts no leadership transfer', () => {
    const node = stuckFollower()
    for (let passed = 0; passed < 2 * LIMIT_MS; passed += 50) {
      node.tick(50)
      node.receive('b', heartbeat({ term: 1 }))
    }
    stall(node, 2 * LIMIT_MS)
    expect(node.transfers).toEqual([])
  })

  it('a follower with a stalled state machine ignores repeated TimeoutNow messages if long intervals separate them', () => {
    const node = stuckFollower()
    for (let round = 0; round < 3; round++) {
      tell(node)
      for (let passed = 0; passed < 2 * LIMIT_MS; passed += 50) {
        node.tick(50)
        node.receive('b', heartbeat({ term: 1 }))
      }
    }
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 1 })
  })

  it('a follower with a stalled state machine still campaigns, but after a longer timeout', () => {
    const node = stuckFollower()
    const since = node.clock
    while (node.clock < since + 3 * TIMEOUT_MS - 10) node.tick(10)
    expect(node.state.role).toBe('follower')
    while (node.clock < since + 4 * TIMEOUT_MS) node.tick(10)
    expect(node.state.role).toBe('preCandidate')
  })
})

describe('a cluster', () => {
  /** Advances time. Each `stuck` node detects its stall `LIMIT_MS` after it has committed the entry. */
  function run(cluster: CoreCluster, ms: number, stuck: readonly string[]): void {
    const since = new Map<string, number>()
    for (const id of stuck) cluster.node(id).applies = 'later'
    for (let passed = 0; passed < ms; passed += 10) {
      cluster.run(10)
      for (const node of stuck.map((id) => cluster.node(id)).filter(({ isUp }) => isUp)) {
        if (node.state.commitIndex === node.state.lastApplied || node.state.applyStall.since !== null) continue
        const began = since.get(node.id) ?? cluster.now
        since.set(node.id, began)
        if (cluster.now - began >= LIMIT_MS) stall(node)
      }
    }
  }

  it("leadership moves soon after the leader's state machine stalls, and the new leader applies the entry", () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.node('a').applies = 'later'
    cluster.node('a').propose('x')
    run(cluster, LIMIT_MS + 2 * TIMEOUT_MS, ['a'])
    const { leader } = cluster
    expect(leader?.id).not.toBe('a')
    leader?.propose('y')
    cluster.run(100)
    expect(leader?.state.lastApplied).toBe(4)
  })

  it('a transfer from a stalled leader skips voters whose state machines are also stalled', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c', 'd', 'e'] })
    cluster.elect('a')
    for (const id of ['a', 'b', 'c', 'd']) cluster.node(id).applies = 'later'
    cluster.node('a').propose('x')
    run(cluster, LIMIT_MS + 6 * TIMEOUT_MS, ['a', 'b', 'c', 'd'])
    expect(cluster.leader?.id).toBe('e')
  })

  it('the leader does not change if applying a log entry stalls the state machine on every node', {
    tags: 'slow',
  }, () => {
    const cluster = new CoreCluster()
    const everybody = ['a', 'b', 'c']
    cluster.elect('a')
    for (const id of everybody) cluster.node(id).applies = 'later'
    cluster.node('a').propose('x')
    run(cluster, 60_000, everybody)
    expect(cluster.leader?.id).toBe('a')
    expect(cluster.leader?.state.currentTerm).toBe(1)
  })

  it('the cluster elects a leader even if the state machines of all remaining nodes are stalled', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    for (const id of ['b', 'c']) cluster.node(id).applies = 'later'
    cluster.node('a').propose('x')
    run(cluster, 2 * LIMIT_MS, ['b', 'c'])
    cluster.crash('a')
    run(cluster, 10 * TIMEOUT_MS, ['b', 'c'])
    expect(cluster.leader?.state.role).toBe('leader')
  })
})
