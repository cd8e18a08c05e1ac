// Process liveness: what callers observe when the session expires, the node stops or the cluster closes.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let all: Process[]
beforeEach(async () => {
  sim = new EngineCluster()
  all = await sim.startAll()
})
afterEach(() => sim.stop())

const codeOf = (promise: Promise<unknown>): Promise<unknown> => promise.then(String, ({ code }) => code)

describe('Liveness', () => {
  it('a process opens a new session when its session expires, and keeps its locks', async () => {
    const { engine, cluster } = all[0]!
    const held = await sim.settled(cluster.lock('door').tryAcquire())
    const { session, process } = await engine.liveness.registered({})
    await sim.settled(session.close())
    expect(await sim.settled(cluster.lock('gate').tryAcquire())).not.toBeNull()
    const link = await engine.liveness.registered({})
    expect(link).toMatchObject({ process })
    expect(link.session.openedAt).toBeGreaterThan(session.openedAt)
    expect(held?.signal.aborted).toBe(false)
    await sim.settled(held!.release())
    expect(cluster.lock('door').holder).toBeNull()
  })

  it('a restarted process registers with the cluster immediately, which releases the locks that it held before the restart', async () => {
    await sim.settled(all[0]!.cluster.lock('door').tryAcquire())
    const waiting = all[1]!.cluster.lock('door').run({}, () => sim.clock.now())
    await sim.run(100)
    await sim.kill(all[0]!)
    const startedAt = sim.clock.now()
    await sim.start('a')
    expect((await sim.settled(waiting)) - startedAt).toBeLessThan(1_000)
  })

  it('stopping the node rejects waiting calls with RAFT_STOPPED and aborts the signals of held locks', {
    tags: 'slow',
  }, async () => {
    const { cluster, node } = all[0]!
    const held = await sim.settled(cluster.lock('door').tryAcquire())
    const waiting = codeOf(cluster.lock('door').run({}, () => 'ran'))
    const standing = cluster.lead('mailer', () => {})
    await sim.run(200)
    await sim.settled(node.stop())
    expect(await sim.settled(waiting)).toBe('RAFT_STOPPED')
    expect(held?.signal.aborted).toBe(true)
    await sim.settled(standing.stop())
    expect(await sim.settled(codeOf(cluster.lock('gate').tryAcquire()))).toBe('RAFT_STOPPED')
  })

  it('a map write that times out before the process has registered with the cluster explains in its error that no leader is known', {
    tags: 'slow',
  }, async () => {
    const alone = new EngineCluster()
    const { cluster } = await alone.start('a')
    const failed = cluster.map('settings').set('key', 1).then(String, String)
    expect(await alone.settled(failed)).toMatch(/waited for the cluster to answer this process: No leader is known/)
    await alone.stop()
  })

  it('close completes even if a task never ends or the cluster is unreachable', { tags: 'slow' }, async () => {
    void all[0]!.cluster.lock('door').run({}, () => new Promise(() => {}))
    await sim.run(200)
    let hasRun = false
    void all[1]!.cluster.lock('door').run({}, () => {
      hasRun = true
    })
    // Two concurrent calls, as from `await using` and a SIGTERM handler.
    await sim.settled(Promise.all([all[0]!.cluster.close(), all[0]!.cluster.close()]))
    await sim.run(100)
    expect(hasRun).toBe(true)
    sim.cutOff(all[1]!)
    await sim.settled(all[1]!.cluster.close())
    expect(all[1]!.node.status().role).toBe('stopped')
  })

  it('close leaves no timer behind that would keep the program from exiting', { tags: 'slow' }, async () => {
    const forever = (): Promise<never> => new Promise(() => {})
    const { cluster } = sim.followers[0]!
    void cluster.lock('door').run({}, forever)
    void cluster.once('report', { forMs: 3_600_000 }, forever)
    cluster.lead('mailer', forever)
    await sim.run(500)
    expect(cluster.runOf('report')?.outcome).toBe('running')
    for (const process of all) await sim.settled(process.cluster.close())
    await sim.run(1_000)
    expect(sim.clock.timerCount).toBe(0)
  })
})
