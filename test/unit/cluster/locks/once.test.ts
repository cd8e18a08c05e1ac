// `cluster.once()` on full clusters.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let all: Process[]
beforeEach(async () => {
  sim = new EngineCluster()
  all = await sim.startAll()
})
afterEach(() => sim.stop())

describe('once', () => {
  it('once runs a job in exactly one process, and again only after forMs has elapsed', { tags: 'slow' }, async () => {
    const ran: string[] = []
    const everywhere = (): Promise<boolean[]> =>
      sim.settled(
        Promise.all(all.map(({ id, cluster }) => cluster.once('report', { forMs: 5_000 }, () => void ran.push(id)))),
      )
    const first = await everywhere()
    expect(first.filter((isMine) => isMine)).toHaveLength(1)
    expect(all[0]!.cluster.runOf('report')).toMatchObject({ id: ran[0], outcome: 'done' })
    await sim.run(4_000)
    expect(await everywhere()).toEqual([false, false, false])
    await sim.run(1_000)
    await everywhere()
    expect(ran).toHaveLength(2)
  })

  it('deleteRuns frees a key before its forMs has passed, so that another process runs the job again', async () => {
    const run = (at: number): Promise<boolean> =>
      sim.settled(all[at]!.cluster.once('report', { forMs: 1e12 }, () => {}))
    const free = (olderThanMs: number): Promise<number> => sim.settled(all[2]!.cluster.deleteRuns({ olderThanMs }))
    expect([await run(0), await free(60_000), await run(1), await free(0), await run(1)]).toEqual([
      true,
      0,
      false,
      1,
      true,
    ])
  })

  it.each([undefined, {}, { olderThanMs: -1 }, { olderThanMs: 0, prefix: 1 }, { olderThanMs: 0, key: 'k' }])(
    'deleteRuns rejects the options %o',
    (options) =>
      expect(all[0]!.cluster.deleteRuns(options as never)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' }),
  )

  // Feature pair: cron, failing task
  it("cluster.once() rethrows the job's error, and no other process reruns the job", async () => {
    const failed = all[0]!.cluster.once('report', { forMs: 5_000 }, () => Promise.reject(new Error('of the job')))
    await expect(sim.settled(failed)).rejects.toThrow('of the job')
    expect(await sim.settled(all[1]!.cluster.once('report', { forMs: 5_000 }, () => {}))).toBe(false)
    expect(all[1]!.cluster.runOf('report')).toMatchObject({ id: 'a', outcome: 'failed' })
  })

  it("a cluster.once() job is reported as 'broken' if its process is killed, and its signal aborts when forMs expires", {
    tags: 'slow',
  }, async () => {
    const forever = (): Promise<void> => new Promise(() => {})
    let isAborted = false
    void all[0]!.cluster.once('killed', { forMs: 60_000 }, forever)
    void all[1]!.cluster.once('slow', { forMs: 1_000 }, ({ signal }) => {
      signal.addEventListener('abort', () => (isAborted = true))
      return forever()
    })
    await sim.run(900)
    expect([isAborted, all[1]!.cluster.runOf('killed')?.outcome]).toEqual([false, 'running'])
    await sim.kill(all[0]!)
    await sim.run(5_000)
    expect([isAborted, all[1]!.cluster.runOf('killed')?.outcome]).toEqual([true, 'broken'])
    expect(all[2]!.cluster.runOf('other')).toBeNull()
  })

  it('cluster.once() leaves the job to other processes if its request to claim the job times out', {
    tags: 'slow',
  }, async () => {
    sim.cutOff(all[0]!)
    const alone = all[0]!.cluster.once('report', { forMs: 100 }, () => {})
    await expect(sim.settled(alone)).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
    sim.heal(all[0]!)
    await sim.run(2_000)
    expect(await sim.settled(all[1]!.cluster.once('report', { forMs: 60_000 }, () => {}))).toBe(true)
  })

  it('cluster.once() skips a job that its process claimed before being declared dead, since another process may have run it', {
    tags: 'slow',
  }, async () => {
    const ran: string[] = []
    const [late, other] = sim.followers
    sim.delay(late!, 10_000)
    const isLate = late!.cluster.once('report', { forMs: 300 }, () => void ran.push('late'))
    await sim.runUntil(() => other!.cluster.runOf('report') !== null)
    sim.cutOff(late!)
    await sim.run(3_000)
    expect(await sim.settled(other!.cluster.once('report', { forMs: 60_000 }, () => void ran.push('other')))).toBe(true)
    sim.delay(late!, 0)
    sim.heal(late!)
    expect(await sim.settled(isLate)).toBe(false)
    expect(ran).toEqual(['other'])
  })

  it("a running cluster.once() job stays exclusive even if a new leader's clock is a year ahead", {
    tags: 'slow',
  }, async () => {
    const [one, other] = sim.followers
    const signals: AbortSignal[] = []
    const run = one!.cluster.once('report', { forMs: 20_000 }, ({ signal }) => {
      signals.push(signal)
      return new Promise(() => {})
    })
    void run.catch(() => {})
    await sim.runUntil(() => signals.length > 0)
    sim.clock.wallOffset += 31_536_000_000
    await sim.kill(sim.leader)
    await sim.run(5_000)
    const again = (): Promise<boolean> => sim.settled(other!.cluster.once('report', { forMs: 20_000 }, () => {}))
    expect([await again(), signals[0]!.aborted]).toEqual([false, false])
    await sim.run(15_000)
    expect([await again(), signals[0]!.aborted]).toEqual([true, true])
  })
})

describe('once, when log time jumps', { tags: 'slow' }, () => {
  const HOUR_MS = 3_600_000
  const FOR_MS = 20_000
  const ask = ({ cluster }: Process): Promise<boolean> => cluster.once('report', { forMs: FOR_MS }, () => {})
  const asked = (process: Process): Promise<boolean> => sim.settled(ask(process))

  /** Kills two processes. One of them restarts after `downMs` and is elected before the survivor can be. */
  async function restartBesideSurvivor(downMs: number, aheadMs: number): Promise<readonly [Process, Process]> {
    const [survivor, gone] = sim.followers as [Process, Process]
    const { leader } = sim
    sim.cutOff(survivor)
    // The extra entry ensures that only this node can win the election.
    await sim.settled(leader.engine.tick())
    await sim.kill(leader)
    await sim.kill(gone)
    sim.heal(survivor)
    await sim.run(downMs)
    sim.clock.wallOffset += aheadMs
    return [await sim.start(leader.id), survivor]
  }

  // Feature pair: cron, skewed clock
  it('cluster.once() does not rerun a job early when a node restarts with its clock ahead', async () => {
    await asked(all[0]!)
    const [restarted, survivor] = await restartBesideSurvivor(500, HOUR_MS)
    expect(await asked(restarted)).toBe(false)
    expect(restarted.state.logTime - restarted.cluster.runOf('report')!.takenAt).toBeGreaterThan(HOUR_MS)
    expect(await asked(survivor)).toBe(false)
    await sim.run(FOR_MS - 4_000)
    expect([await asked(restarted), await asked(survivor)]).toEqual([false, false])
    await sim.run(5_000)
    expect(await asked(restarted)).toBe(true)
  })

  it("cluster.once() does not rerun a job early when a forward jump of the leader's clock makes the job look due again", async () => {
    await asked(all[0]!)
    const [, survivor] = await restartBesideSurvivor(500, HOUR_MS)
    expect(await asked(survivor)).toBe(false)
  })

  /**
   * The leader appends a heartbeat and a claim just after the other nodes crash. When applied together with the later
   * entries, they look like a time jump.
   */
  async function claimAtOutage(outageMs: number): Promise<{ survivor: Process; answer: Promise<unknown> }> {
    const { leader, followers } = sim
    for (const process of followers) await sim.kill(process)
    const beat = ['processes', { type: 'beat', process: leader.state.processes.of(leader.id)!.process }]
    leader.node.propose(beat).catch(() => {})
    const answer = ask(leader).catch((error: unknown) => error)
    await sim.run(outageMs)
    await sim.start(followers[0]!.id)
    return { survivor: leader, answer }
  }

  it('cluster.once() runs the job even if the request to run it is committed only after the cluster regains its quorum', async () => {
    const { survivor, answer } = await claimAtOutage(5_000)
    expect([await sim.settled(answer), await asked(survivor)]).toEqual([true, false])
  })

  it('cluster.once() can claim a job again after an earlier attempt timed out during a long outage', async () => {
    const { survivor, answer } = await claimAtOutage(FOR_MS + 1_000)
    expect(await answer).toMatchObject({ code: 'RAFT_TIMEOUT' })
    await sim.run(3_000)
    expect([survivor.cluster.runOf('report'), await asked(survivor)]).toEqual([null, true])
  })

  it('cluster.once() reruns a job as soon as forMs has elapsed, in a process that stayed up while the others were down', async () => {
    await asked(all[0]!)
    const [, survivor] = await restartBesideSurvivor(FOR_MS, 0)
    expect(await asked(survivor)).toBe(true)
  })

  it("cluster.once() counts the time that the whole cluster was down toward a job's rerun interval, even if one process does not restart", async () => {
    await asked(all[0]!)
    for (const process of all) await sim.kill(process)
    sim.clock.wallOffset += HOUR_MS
    const first = await sim.start('a')
    await sim.start('b')
    const startedAt = sim.clock.now()
    expect(await asked(first)).toBe(true)
    expect(sim.clock.now() - startedAt).toBeLessThan(3_000)
  })
})
