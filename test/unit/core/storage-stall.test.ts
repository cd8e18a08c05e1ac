// A disk that hangs or is slow (H87, H125): when a leader transfers leadership because of it, to which voter, and when
// it stays.
import { MAX_STALL_PATIENCE_MS, RULES } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { nextRandom } from '../../../src/core/prng.js'
import { CoreCluster } from '../../support/core-cluster.js'
import { heartbeat, heartbeatResponse, SoloCore, type SoloOptions } from '../../support/solo-core.js'
import { stallStorage } from '../../support/stall-storage.js'

/** The stall limit. It exceeds the election timeout, so any contact from before the stall is outdated. */
const LIMIT_MS = 200

/** Creates the leader of term 1 with a write of entry 2 that does not complete. */
function writingLeader(options: SoloOptions = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  leader.persistence = 'later'
  leader.propose('x')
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

describe('a leader with a stalled disk', () => {
  it('a leader with a stalled disk transfers leadership to a voter that has more durable entries (H87)', () => {
    const leader = writingLeader()
    leader.acknowledge('c', 2)
    pass(leader, LIMIT_MS)
    expect(timeoutNowTargets(leader)).toEqual([])
    stallStorage(leader, LIMIT_MS)
    expect(timeoutNowTargets(leader)).toEqual(['c'])
    expect(leader.transfers).toEqual([{ type: 'begun', id: 0, to: 'c' }])
  })

  it('a leader with a stalled disk transfers leadership only once another voter has persisted more entries than the leader has', () => {
    const leader = writingLeader()
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 1)
    pass(leader, LIMIT_MS)
    stallStorage(leader, LIMIT_MS)
    pass(leader, 5 * LIMIT_MS)
    expect(leader.transfers).toEqual([])
    leader.acknowledge('b', 2)
    pass(leader, 40)
    expect(timeoutNowTargets(leader)).toEqual(['b'])
  })

  it('a leader with a stalled disk keeps leading if a successor would need its vote, which it could not persist', () => {
    const leader = writingLeader()
    leader.acknowledge('b', 2)
    pass(leader, LIMIT_MS, ['b'])
    stallStorage(leader, LIMIT_MS)
    pass(leader, LIMIT_MS, ['b'])
    expect(leader.state.role).toBe('leader')
    expect(leader.transfers).toEqual([])
    pass(leader, 40)
    expect(leader.transfers).toEqual([{ type: 'begun', id: 0, to: 'b' }])
  })

  it.each([[['a']], [['a', 'b']]])(
    'a leader with a stalled disk starts no leadership transfer if the other voters are not a quorum (voters %j)',
    (voters) => {
      const leader = writingLeader({ voters, learners: ['d'] })
      for (const peer of ['b', 'd']) if (leader.state.progress.has(peer)) leader.acknowledge(peer, 2)
      pass(leader, LIMIT_MS, ['b', 'd'])
      stallStorage(leader, LIMIT_MS)
      pass(leader, 5 * LIMIT_MS, ['b', 'd'])
      expect(leader.transfers).toEqual([])
      expect(leader.state.role).toBe('leader')
    },
  )

  it('a leader keeps leading if its stalled disk recovers in time, and accepts proposals again if a leadership transfer caused by the stall times out', () => {
    const inTime = writingLeader()
    inTime.persist()
    for (const peer of ['b', 'c']) inTime.acknowledge(peer, 2)
    stallStorage(inTime, LIMIT_MS)
    pass(inTime, 2 * LIMIT_MS)
    expect(inTime.transfers).toEqual([])

    const late = writingLeader()
    for (const peer of ['b', 'c']) late.acknowledge(peer, 2)
    stallStorage(late, LIMIT_MS)
    late.persist()
    expect(late.state).toMatchObject({ commitIndex: 2, persistedIndex: 2, lastApplied: 2, role: 'leader' })
    // The target may still win. If it does not, this leader accepts proposals again and nothing is lost.
    expect(late.state.transfer).toMatchObject({ to: 'b' })
    pass(late, 100)
    expect(late.transfers.at(-1)).toMatchObject({ type: 'ended', reason: 'timeout' })
    late.propose('y')
    expect(late.state.log.lastIndex).toBe(3)
  })

  it('a disk stall does not interrupt a leadership transfer that is already in progress', () => {
    const leader = writingLeader()
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 2)
    const id = leader.transfer('c')
    stallStorage(leader, LIMIT_MS)
    expect(leader.transfers).toEqual([{ type: 'begun', id, to: 'c' }])
  })
})

describe('repeated transfers because of a stalled disk', () => {
  /** Returns the target of each transfer and its start time, in ms after the write. */
  function handOvers(limitMs: number, untilMs: number): { readonly at: number[]; readonly to: (string | undefined)[] } {
    const leader = writingLeader()
    const beganAt = leader.clock
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 2)
    pass(leader, limitMs)
    stallStorage(leader, limitMs)
    const at: number[] = []
    const to: (string | undefined)[] = []
    let isBegun = false
    while (leader.clock - beganAt < untilMs) {
      const { transfer } = leader.state
      if (transfer !== null && !isBegun) {
        at.push(leader.clock - beganAt)
        to.push(transfer.to)
      }
      isBegun = transfer !== null
      pass(leader, 10)
    }
    return { at, to }
  }

  it('a leader with a stalled disk doubles its wait between leadership transfer attempts, and alternates between targets', () => {
    const { at, to } = handOvers(LIMIT_MS, 40 * LIMIT_MS)
    const waits = at.map((time, index) => time - (at[index - 1] ?? 0))
    expect(waits).toHaveLength(5)
    waits.forEach((wait, index) => {
      expect(wait).toBeGreaterThanOrEqual(LIMIT_MS * 2 ** index)
      expect(wait).toBeLessThanOrEqual(LIMIT_MS * 2 ** index + 40)
    })
    expect(new Set(to.slice(0, 2))).toEqual(new Set(['b', 'c']))
    expect(to[2]).toBe(to[0])
  })

  it.each([
    [MAX_STALL_PATIENCE_MS / 2 - 1, MAX_STALL_PATIENCE_MS - 2],
    [MAX_STALL_PATIENCE_MS / 2, MAX_STALL_PATIENCE_MS],
    [MAX_STALL_PATIENCE_MS / 2 + 1, MAX_STALL_PATIENCE_MS],
    [2 * MAX_STALL_PATIENCE_MS, 2 * MAX_STALL_PATIENCE_MS],
  ])(
    'the delay between leadership transfers caused by disk stalls doubles up to a minute and never decreases: %d ms becomes %d ms',
    (patienceMs, next) => {
      expect(RULES.nextStallPatience(patienceMs)).toBe(next)
    },
  )

  it('the delay between leadership transfers caused by disk stalls resets only after ten times that delay has passed without a slow write', () => {
    const leader = writingLeader()
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 2)
    stallStorage(leader, LIMIT_MS)
    leader.persist()
    expect(leader.state.storageStall).toMatchObject({ since: null, patienceMs: 2 * LIMIT_MS })
    const writeAfter = (ms: number): void => {
      pass(leader, ms)
      leader.propose('y')
      leader.persist()
    }
    writeAfter(20 * LIMIT_MS - 10)
    expect(leader.state.storageStall).toMatchObject({ since: null, patienceMs: 2 * LIMIT_MS })
    writeAfter(10)
    expect(leader.state.storageStall).toMatchObject({ since: null, patienceMs: 0 })
  })
})

describe('a non-leader with a stalled disk', () => {
  function writingFollower(): SoloCore {
    const node = new SoloCore()
    node.persistence = 'later'
    node.receive('b', heartbeat({ term: 1 }))
    return node
  }

  // Parity: C election.StayFollowerIfPersistingEntries
  it('a follower does not campaign while its disk is stalled, but does once the write completes', () => {
    const node = writingFollower()
    stallStorage(node, LIMIT_MS)
    node.tick(1_000)
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 1 })
    node.persist()
    node.tick()
    expect(node.state.role).toBe('preCandidate')
  })

  it('a pre-candidate with a stalled disk does not become a candidate on granted pre-votes', () => {
    const node = writingFollower()
    node.timeOut()
    const { preVoteRound: round } = node.state
    stallStorage(node, LIMIT_MS)
    node.receive('c', { type: 'preVoteResponse', term: 2, round, voteGranted: true })
    expect(node.state).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
  })

  it('a follower with a stalled disk ignores TimeoutNow, because its vote would wait for the stalled write', () => {
    const node = writingFollower()
    stallStorage(node, LIMIT_MS)
    node.receive('b', { type: 'timeoutNow', term: 1 })
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 1 })
    node.persist()
    node.receive('b', { type: 'timeoutNow', term: 1 })
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 2 })
  })
})

describe('a cluster', () => {
  interface SlowDisks {
    readonly slow: readonly string[]
    /** Returns the duration of the next write. */
    readonly nextMs: () => number
  }

  /** Advances time while the `slow` nodes' writes are delayed. A write that takes `LIMIT_MS` is reported as a stall. */
  function run(cluster: CoreCluster, ms: number, { slow, nextMs }: SlowDisks): void {
    const writes = new Map<object, { beganAt: number; writeMs: number; isTold: boolean }>()
    for (const { id } of cluster.up) cluster.node(id).persistence = slow.includes(id) ? 'later' : 'now'
    for (let passed = 0; passed < ms; passed += 10) {
      cluster.run(10)
      for (const id of slow) {
        const node = cluster.node(id)
        const [write] = node.writes
        if (write === undefined) continue
        const held = writes.get(write) ?? { beganAt: cluster.now, writeMs: nextMs(), isTold: false }
        writes.set(write, held)
        const tookMs = cluster.now - held.beganAt
        if (tookMs >= LIMIT_MS && !held.isTold) {
          held.isTold = true
          stallStorage(node, tookMs, LIMIT_MS)
        }
        if (tookMs >= held.writeMs) node.persist(1)
      }
    }
  }

  it("the cluster gets a new leader and commits again soon after the leader's disk hangs (H87)", () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.node('a').persistence = 'later'
    cluster.node('a').propose('x')
    run(cluster, LIMIT_MS + 100, { slow: ['a'], nextMs: () => Number.POSITIVE_INFINITY })
    const { leader } = cluster
    expect(leader?.id).not.toBe('a')
    expect(cluster.node('a').state).toMatchObject({ role: 'follower', persistedIndex: 1 })
    const { commitIndex = 0 } = leader?.state ?? {}
    leader?.propose('y')
    cluster.run(30)
    expect(leader?.state.commitIndex).toBe(commitIndex + 1)
    cluster.node('a').persistence = 'now'
    cluster.node('a').persist()
    cluster.run(100)
    expect(cluster.node('a').state.lastApplied).toBe(commitIndex + 1)
  })

  it.each([1, 2, 3, 4, 5])(
    'the cluster keeps a stable leader when every disk is slow, seed %d (H125)',
    { tags: 'slow' },
    (seed) => {
      const cluster = new CoreCluster({ seed })
      const random = { prng: seed }
      const nextMs = (): number => LIMIT_MS * (0.5 + 3 * nextRandom(random))
      const everybody = { slow: ['a', 'b', 'c'], nextMs }
      let commands = 0
      const write = (seconds: number): void => {
        for (let second = 0; second < seconds; second++) {
          run(cluster, 1_000, everybody)
          cluster.leader?.propose(`${commands++}`)
        }
      }
      write(60)
      const leader = cluster.leader
      const committed = cluster.leader?.state.commitIndex ?? 0
      const term = leader?.state.currentTerm
      write(60)
      expect(cluster.leader?.id).toBe(leader?.id)
      expect(cluster.leader?.state.currentTerm).toBe(term)
      expect(cluster.leader?.state.commitIndex).toBeGreaterThan(committed + 40)
    },
  )
})
