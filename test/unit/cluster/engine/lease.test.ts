// A holder must stop, without being notified, before another process acquires what it held. Each lease rule that
// ensures this is also tested in a broken variant, which must cause an overlap.
// @module-tag slow
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type ClusterRules, clusterRules } from '../../../../src/cluster/rules.js'
import type { Grant } from '../../../../src/cluster/types.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

interface Scenario {
  readonly rules?: Partial<ClusterRules>
  /** Clock rates of the three processes. The first process holds the lock. */
  readonly speeds?: readonly number[]
  /** Delay of all messages to the holder, in ms. */
  readonly delayMs?: number
  /** Time from acquiring the lock until the holder's outgoing messages are dropped, in ms. */
  readonly muteAfterMs?: number
}

/** Returns how long two processes held the lock simultaneously, in ms. Negative if there was a gap. */
async function overlapOf({ rules, speeds, delayMs = 0, muteAfterMs = 0 }: Scenario): Promise<number> {
  const sim = new EngineCluster(['a', 'b', 'c'], { rules: { ...clusterRules, ...rules } })
  try {
    const [holder, other] = await sim.startAll(speeds)
    if (holder === undefined || other === undefined) throw new Error('there are three')
    if (holder.node.isLeader) await sim.settled(holder.node.transferLeadership())
    sim.delay(holder, delayMs)
    const times = { begun: 0, aborted: 0, next: 0 }
    const held = holder.cluster.lock('door').run({}, async ({ signal }) => {
      times.begun = sim.clock.now()
      await new Promise((resolve) => signal.addEventListener('abort', resolve))
      times.aborted = sim.clock.now()
    })
    await sim.runUntil(() => times.begun > 0)
    const next = other.cluster.lock('door').run({}, async () => {
      times.next = sim.clock.now()
    })
    await sim.run(muteAfterMs)
    sim.mute(holder)
    await sim.settled(next)
    sim.heal(holder)
    await sim.settled(held)
    return times.aborted - times.next
  } finally {
    await sim.stop()
  }
}

/** Offsets spread over one heartbeat interval, in ms. */
const MOMENTS = [0, 150, 300, 450, 600]

/** Returns the longest overlap over all `MOMENTS`. Stops early once `isEnough` accepts the result. */
async function worstOf(tried: Scenario, isEnough: (overlapMs: number) => boolean = () => false): Promise<number> {
  let worst = Number.NEGATIVE_INFINITY
  for (const muteAfterMs of MOMENTS) {
    worst = Math.max(worst, await overlapOf({ ...tried, muteAfterMs }))
    if (isEnough(worst)) break
  }
  return worst
}

/** Returns whether the holders overlap, that is, whether the test detects a broken rule. */
const isLate = async (tried: Scenario): Promise<boolean> => (await worstOf(tried, (overlapMs) => overlapMs > 0)) > 0

describe('a lock holder whose messages are dropped', () => {
  it('a partitioned lock holder stops before the next holder starts, even if acknowledgements of its heartbeats were delayed', async () => {
    expect(await worstOf({ delayMs: 450 })).toBeLessThan(0)
  })

  it('two processes would hold a lock at once if the lease started when a heartbeat is acked instead of when it is sent', async () => {
    expect(await isLate({ delayMs: 450, rules: { leaseBegins: ({ answeredAt }) => answeredAt } })).toBe(true)
  })

  it('a partitioned lock holder stops before the next holder starts, even with the slowest permitted clock', async () => {
    expect(await worstOf({ speeds: [0.81, 1, 1] })).toBeLessThan(0)
  })

  it("two processes would hold a lock at once if the lease were as long as the failure detection timeout (aliveMs) and the holder's clock ran slow", async () => {
    expect(await isLate({ speeds: [0.81, 1, 1], rules: { leaseMs: (aliveMs) => aliveMs } })).toBe(true)
  })

  it('two processes would hold a lock at once if the leader declared a process dead after half of aliveMs', async () => {
    const isSilent: ClusterRules['isSilent'] = ({ heardAt, now, aliveMs }) => now - heardAt >= aliveMs / 2
    expect(await isLate({ rules: { isSilent } })).toBe(true)
  })
})

describe('a holder with a blocked event loop', () => {
  let sim: EngineCluster
  let holder: Process
  beforeEach(async () => {
    sim = new EngineCluster()
    await sim.startAll()
    holder = sim.followers[0]!
  })
  const endsOfTasks: (() => void)[] = []
  afterEach(async () => {
    await sim.stop()
    // A role's pending task would keep promise hooks on for all later files of this process.
    for (const end of endsOfTasks.splice(0)) end()
  })

  type Take = (task: (held: Grant) => Promise<void>) => unknown
  const lock: Take = (task) => holder.cluster.lock('door').run({}, task)
  const role: Take = (task) => holder.cluster.lead('mailer', task)
  const job: Take = (task) => holder.cluster.once('report', { forMs: 60_000 }, task)

  async function signalOf(take: Take): Promise<AbortSignal> {
    const given = new Promise<AbortSignal>((resolve) => {
      take(({ signal }) => {
        resolve(signal)
        return new Promise((end) => endsOfTasks.push(end))
      })
    })
    return sim.settled(given)
  }

  async function computeFor(ms: number): Promise<void> {
    sim.pause(holder)
    await sim.run(ms)
  }

  it.each(Object.entries({ lock, role, job }))(
    'after the event loop was blocked past the lease, reading signal.aborted immediately shows that the process lost its %s',
    async (_, take) => {
      const signal = await signalOf(take)
      let events = 0
      signal.addEventListener('abort', () => (events += 1))
      await computeFor(300)
      expect(signal.aborted).toBe(false)
      await computeFor(5_000)
      expect([events, signal.aborted, events]).toEqual([0, true, 1])
    },
  )

  it.each<[string, (signal: AbortSignal) => unknown]>([
    ['throwIfAborted', (signal) => signal.throwIfAborted()],
    ['reason', (signal) => Promise.reject(signal.reason)],
    ['fetch', (signal) => fetch('data:,written', { signal })],
  ])('a lock holder whose event loop was blocked past its lease detects the expiry through %s', async (_, ask) => {
    const signal = await signalOf(lock)
    await computeFor(5_000)
    await expect((async () => ask(signal))()).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
  })

  it("a cluster.once() job's signal aborts if the event loop was blocked past the job's time limit (forMs), while the process keeps its locks", async () => {
    const signal = await signalOf((task) => holder.cluster.once('report', { forMs: 200 }, task))
    const other = await signalOf(lock)
    await computeFor(300)
    expect([signal.reason?.message, other.aborted]).toEqual([
      expect.stringContaining("the job's forMs has expired"),
      false,
    ])
  })

  it("on cluster.close(), an abort listener on a lock's signal already sees the process's other signals aborted with RAFT_STOPPED", async () => {
    const first = await signalOf(lock)
    const second = await signalOf(job)
    let reason: unknown
    first.addEventListener('abort', () => (reason = second.reason))
    await sim.settled(holder.cluster.close())
    expect(reason).toMatchObject({ code: 'RAFT_STOPPED' })
  })
})
