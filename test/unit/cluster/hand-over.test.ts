// A program may end as soon as a call has settled. So whatever the call held or waited for is free by then, also during a close.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Held } from '../../../src/cluster/types.js'
import { type Process, Stage } from './stage.js'

let stage: Stage
let [closing, other]: Process[] = []
beforeEach(async () => {
  stage = new Stage()
  await stage.startAll()
  ;[closing, other] = stage.followers
})
afterEach(() => stage.stop())

/** As `fetch(url, { signal })`. */
const passesSignalOn = ({ signal }: Held): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
const ignoresSignal = (): Promise<never> => new Promise(() => {})

/** The program ends with this call. Gives what it rejected with. */
function endWith(call: Promise<unknown>): Promise<unknown> {
  const end = (error: unknown): unknown => {
    stage.pause(closing!)
    return error
  }
  return stage.settled(call.then(end, end))
}

/** Much less than the others wait for a silent process. */
async function expectFreeSoon(name: string): Promise<void> {
  await stage.settled(other!.cluster.lock(name).run({ waitMs: 300 }, () => {}))
}

describe('during a close', () => {
  it('run rejects only when all that the process held is free, and its node has stopped', async () => {
    const { cluster, node } = closing!
    await stage.settled(cluster.lock('window').tryAcquire())
    const ran = cluster.lock('door').run({}, passesSignalOn)
    await stage.run(100)
    void cluster.close()
    expect(await endWith(ran)).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(node.status().role).toBe('stopped')
    await expectFreeSoon('door')
    await expectFreeSoon('window')
  })

  it('a lock is free as soon as its own task has ended, although another task goes on', async () => {
    const { cluster } = closing!
    cluster.lead('mailer', ignoresSignal)
    const ran = cluster.lock('door').run({}, passesSignalOn)
    await stage.run(100)
    void cluster.close()
    await endWith(ran)
    await expectFreeSoon('door')
    expect(other!.cluster.leaderOf('mailer')).toBe(closing!.id)
  })

  it.each([1, 1_025])('%i calls that wait for a lock are out of the line when they reject', async (count) => {
    const { cluster } = closing!
    const held = await stage.settled(other!.cluster.lock('door').tryAcquire())
    cluster.lead('mailer', ignoresSignal)
    const waiting = Array.from({ length: count }, () => cluster.lock('door').run({}, () => {}))
    await stage.run(200)
    void cluster.close()
    await endWith(Promise.allSettled(waiting))
    await stage.settled(held!.release())
    await expectFreeSoon('door')
  })

  it('release resolves only when the lock is free, also if a listener of its signal calls it', async () => {
    const held = await stage.settled(closing!.cluster.lock('door').tryAcquire())
    const released = new Promise((resolve) => held!.signal.addEventListener('abort', () => resolve(held!.release())))
    void closing!.cluster.close()
    await endWith(released)
    await expectFreeSoon('door')
  })

  it('stop resolves only when the role is free', async () => {
    const standing = closing!.cluster.lead('mailer', passesSignalOn)
    await stage.run(100)
    other!.cluster.lead('mailer', () => {})
    void closing!.cluster.close()
    await endWith(standing.stop())
    await stage.run(300)
    expect(other!.cluster.leaderOf('mailer')).toBe(other!.id)
  })

  it('locks and jobs inside the task of a role do not hold it up', async () => {
    const { cluster } = closing!
    const job = (): Promise<unknown> => cluster.once('report', { forMs: 60_000 }, passesSignalOn)
    cluster.lead('mailer', async () => void (await cluster.lock('door').run({}, job)))
    await stage.run(100)
    other!.cluster.lead('mailer', () => {})
    void cluster.close()
    await stage.run(300)
    expect(other!.cluster.leaderOf('mailer')).toBe(other!.id)
    expect(other!.cluster.runOf('report')?.outcome).toBe('broken')
  })

  it('a job that returns at its signal is not taken for done', async () => {
    const untilAborted = ({ signal }: Held): Promise<void> =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve()))
    const ran = closing!.cluster.once('report', { forMs: 60_000 }, untilAborted)
    await stage.run(100)
    void closing!.cluster.close()
    await endWith(ran)
    await stage.run(300)
    expect(other!.cluster.runOf('report')?.outcome).toBe('broken')
  })

  it('run still settles when nobody answers', async () => {
    const ran = closing!.cluster.lock('door').run({}, passesSignalOn)
    await stage.run(100)
    stage.cutOff(closing!)
    void closing!.cluster.close()
    await expect(stage.settled(ran, 6_000)).rejects.toMatchObject({ code: 'RAFT_STOPPED' })
  })
})

describe('stop of a process that waits for a role', () => {
  it('resolves only when it is out of the line', async () => {
    const first = other!.cluster.lead('mailer', () => {})
    await stage.run(100)
    const standing = closing!.cluster.lead('mailer', () => {})
    await stage.run(100)
    await endWith(standing.stop())
    await stage.settled(first.stop())
    expect(other!.cluster.leaderOf('mailer')).toBeNull()
  })
})
