// A program may exit as soon as a call has settled, so whatever the call held or waited for must be released by then,
// even during `close()`.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Grant } from '../../../../src/cluster/types.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let closing: Process | undefined
let other: Process | undefined
beforeEach(async () => {
  sim = new EngineCluster()
  await sim.startAll()
  ;[closing, other] = sim.followers
})
afterEach(() => sim.stop())

/** Rejects when the signal is aborted, like `fetch(url, { signal })`. */
const passesSignalOn = ({ signal }: Grant): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
const ignoresSignal = (): Promise<never> => new Promise(() => {})

/** Simulates a program that exits as soon as `call` settles. Resolves with the call's error, if it rejected. */
function endWith(call: Promise<unknown>): Promise<unknown> {
  const end = (error: unknown): unknown => {
    sim.pause(closing!)
    return error
  }
  return sim.settled(call.then(end, end))
}

/** Expects the lock to be free much sooner than the failure detector would free it. */
async function expectFreeSoon(name: string): Promise<void> {
  await sim.settled(other!.cluster.lock(name).run({ waitMs: 300 }, () => {}))
}

describe('during close()', () => {
  it("during close, lock.run rejects only after all of the process's locks are released and its node has stopped", async () => {
    const { cluster, node } = closing!
    await sim.settled(cluster.lock('window').tryAcquire())
    const ran = cluster.lock('door').run({}, passesSignalOn)
    await sim.run(100)
    void cluster.close()
    expect(await endWith(ran)).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(node.status().role).toBe('stopped')
    await expectFreeSoon('door')
    await expectFreeSoon('window')
  })

  it('during close, a lock is released as soon as its task ends, even while another task is still running', async () => {
    const { cluster } = closing!
    cluster.lead('mailer', ignoresSignal)
    const ran = cluster.lock('door').run({}, passesSignalOn)
    await sim.run(100)
    void cluster.close()
    await endWith(ran)
    await expectFreeSoon('door')
    expect(other!.cluster.leaderOf('mailer')).toBe(closing!.id)
  })

  it.each([1, 1_025])(
    'during close, %i lock waiters have left the wait queue by the time they reject',
    { tags: 'slow' },
    async (count) => {
      const { cluster } = closing!
      const held = await sim.settled(other!.cluster.lock('door').tryAcquire())
      cluster.lead('mailer', ignoresSignal)
      const waiting = Array.from({ length: count }, () => cluster.lock('door').run({}, () => {}))
      await sim.run(200)
      void cluster.close()
      await endWith(Promise.allSettled(waiting))
      await sim.settled(held!.release())
      await expectFreeSoon('door')
    },
  )

  it("while the cluster is closing, a lock's release() resolves only after the lock is free, even if called from an abort listener", async () => {
    const held = await sim.settled(closing!.cluster.lock('door').tryAcquire())
    const released = new Promise((resolve) => held!.signal.addEventListener('abort', () => resolve(held!.release())))
    void closing!.cluster.close()
    await endWith(released)
    await expectFreeSoon('door')
  })

  it('while the cluster is closing, stopping a cluster.lead() role resolves only after the role is released', {
    tags: 'slow',
  }, async () => {
    const standing = closing!.cluster.lead('mailer', passesSignalOn)
    await sim.run(100)
    other!.cluster.lead('mailer', () => {})
    void closing!.cluster.close()
    await endWith(standing.stop())
    await sim.run(300)
    expect(other!.cluster.leaderOf('mailer')).toBe(other!.id)
  })

  it('a lock and a once() job nested inside a cluster.lead() task delay close only by the grace period', {
    tags: 'slow',
  }, async () => {
    const { cluster } = closing!
    const job = (): Promise<unknown> => cluster.once('report', { forMs: 60_000 }, passesSignalOn)
    cluster.lead('mailer', async () => void (await cluster.lock('door').run({}, job)))
    await sim.run(100)
    other!.cluster.lead('mailer', () => {})
    void cluster.close()
    await sim.run(5_300)
    expect(other!.cluster.leaderOf('mailer')).toBe(other!.id)
    expect(other!.cluster.runOf('report')?.outcome).toBe('broken')
  })

  it("a cluster.once() job that returns because close aborted its signal is recorded as 'broken', not 'done'", {
    tags: 'slow',
  }, async () => {
    const untilAborted = ({ signal }: Grant): Promise<void> =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve()))
    const ran = closing!.cluster.once('report', { forMs: 60_000 }, untilAborted)
    await sim.run(100)
    void closing!.cluster.close()
    await endWith(ran)
    await sim.run(300)
    expect(other!.cluster.runOf('report')?.outcome).toBe('broken')
  })

  it('during close, lock.run still settles if the cluster is unreachable', { tags: 'slow' }, async () => {
    const ran = closing!.cluster.lock('door').run({}, passesSignalOn)
    await sim.run(100)
    sim.cutOff(closing!)
    void closing!.cluster.close()
    await expect(sim.settled(ran, 6_000)).rejects.toMatchObject({ code: 'RAFT_STOPPED' })
  })
})

describe('stop() while waiting for a role', () => {
  it("stopping a cluster.lead() call that is still waiting for its role resolves only after the process has left the role's wait queue", async () => {
    const first = other!.cluster.lead('mailer', () => {})
    await sim.run(100)
    const standing = closing!.cluster.lead('mailer', () => {})
    await sim.run(100)
    await endWith(standing.stop())
    await sim.settled(first.stop())
    expect(other!.cluster.leaderOf('mailer')).toBeNull()
  })
})
