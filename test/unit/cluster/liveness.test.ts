// Process liveness: what callers observe when the session expires, the node stops or the cluster closes.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Process, Stage } from './stage.js'

let stage: Stage
let all: Process[]
beforeEach(async () => {
  stage = new Stage()
  all = await stage.startAll()
})
afterEach(() => stage.stop())

const codeOf = (promise: Promise<unknown>): Promise<unknown> => promise.then(String, ({ code }) => code)

describe('Liveness', () => {
  it('a process opens a new session when its session expires, and keeps its locks', async () => {
    const { engine, cluster } = all[0]!
    const held = await stage.settled(cluster.lock('door').tryAcquire())
    const { session, process } = await engine.liveness.registered({})
    await stage.settled(session.close())
    expect(await stage.settled(cluster.lock('gate').tryAcquire())).not.toBeNull()
    const link = await engine.liveness.registered({})
    expect(link).toMatchObject({ process })
    expect(link.session.openedAt).toBeGreaterThan(session.openedAt)
    expect(held?.signal.aborted).toBe(false)
    await stage.settled(held!.release())
    expect(cluster.lock('door').holder).toBeNull()
  })

  it('a restarted process registers immediately, which releases the locks of its previous incarnation', async () => {
    await stage.settled(all[0]!.cluster.lock('door').tryAcquire())
    const waiting = all[1]!.cluster.lock('door').run({}, () => stage.clock.now())
    await stage.run(100)
    await stage.kill(all[0]!)
    const startedAt = stage.clock.now()
    await stage.start('a')
    expect((await stage.settled(waiting)) - startedAt).toBeLessThan(1_000)
  })

  it('stopping the node rejects waiting calls with RAFT_STOPPED and aborts the signals of held locks', async () => {
    const { cluster, node } = all[0]!
    const held = await stage.settled(cluster.lock('door').tryAcquire())
    const waiting = codeOf(cluster.lock('door').run({}, () => 'ran'))
    const standing = cluster.lead('mailer', () => {})
    await stage.run(200)
    await stage.settled(node.stop())
    expect(await stage.settled(waiting)).toBe('RAFT_STOPPED')
    expect(held?.signal.aborted).toBe(true)
    await stage.settled(standing.stop())
    expect(await stage.settled(codeOf(cluster.lock('gate').tryAcquire()))).toBe('RAFT_STOPPED')
  })

  it('a call that times out before the process is registered explains what it was waiting for', async () => {
    const alone = new Stage()
    const { cluster } = await alone.start('a')
    const failed = cluster.map('settings').set('key', 1).then(String, String)
    expect(await alone.settled(failed)).toMatch(/waited for the cluster to answer this process: No leader is known/)
    await alone.stop()
  })

  it('close completes even if a task never ends or the cluster is unreachable', async () => {
    void all[0]!.cluster.lock('door').run({}, () => new Promise(() => {}))
    await stage.run(200)
    let hasRun = false
    void all[1]!.cluster.lock('door').run({}, () => {
      hasRun = true
    })
    // Two concurrent calls, as from `await using` and a SIGTERM handler.
    await stage.settled(Promise.all([all[0]!.cluster.close(), all[0]!.cluster.close()]))
    await stage.run(100)
    expect(hasRun).toBe(true)
    stage.cutOff(all[1]!)
    await stage.settled(all[1]!.cluster.close())
    expect(all[1]!.node.status().role).toBe('stopped')
  })

  it('close leaves no timer behind that would keep the program from exiting', async () => {
    const forever = (): Promise<never> => new Promise(() => {})
    const { cluster } = stage.followers[0]!
    void cluster.lock('door').run({}, forever)
    void cluster.once('report', { forMs: 3_600_000 }, forever)
    cluster.lead('mailer', forever)
    await stage.run(500)
    expect(cluster.runOf('report')?.outcome).toBe('running')
    for (const process of all) await stage.settled(process.cluster.close())
    await stage.run(1_000)
    expect(stage.clock.timerCount).toBe(0)
  })
})
