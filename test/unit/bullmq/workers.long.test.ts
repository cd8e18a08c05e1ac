// BullMQ workers that are killed, partitioned, paused or closed.
import type { Job } from 'bullmq'
import { beforeEach, describe, expect, it, vi } from 'vitest'
import type { Process } from '../cluster/engine-cluster.js'
import {
  a,
  add,
  b,
  c,
  errors,
  jobOf,
  never,
  produceIn,
  queue,
  restartWith,
  sleep,
  sim,
  useCluster,
  work,
} from './bullmq-cluster.js'

useCluster()

describe('jobs of a BullMQ worker', () => {
  beforeEach(() => produceIn(a))

  it('a BullMQ job moves to another worker when its worker is killed, and fails as stalled when the second worker is killed too', async () => {
    work(b, never)
    const job = await add(1)
    await sim.run(500)
    const stalled: string[] = []
    work(c, never, { stalledInterval: 100 }).on('stalled', (id) => void stalled.push(id))
    await sim.kill(b)
    await sim.run(4_000)
    expect([stalled, await jobOf(job)]).toMatchObject([[job.id], { stalledCounter: 1, attemptsStarted: 2 }])
    work(await sim.start('b'), async () => 'ran')
    await sim.run(1_000)
    await sim.kill(c)
    await sim.run(4_000)
    expect((await jobOf(job)).failedReason).toBe('job stalled more than allowable limit')
  })

  it('when all processes are killed together, each active BullMQ job counts as stalled exactly once and reruns after the restart', async () => {
    for (const process of [a, b, c]) work(process, never, { concurrency: 3 })
    await sim.run(1_000)
    const jobs = [await add(1), await add(2), await add(3)]
    await sim.run(300)
    for (const process of [a, b, c]) await sim.kill(process)
    const again = await sim.startAll()
    for (const process of again) work(process, async () => 'ran')
    produceIn(again[0]!)
    await sim.run(2_000)
    for (const job of jobs) {
      expect(await jobOf(job)).toMatchObject({ returnvalue: 'ran', stalledCounter: 1, attemptsStarted: 2 })
    }
  })

  it.each([0, 1])(
    'a BullMQ job dispatched to a worker that is already dead runs on another worker, with maxStalledCount %i',
    async (allowed) => {
      const [dead, other] = sim.followers as [Process, Process]
      produceIn(sim.leader)
      work(dead, never, { maxStalledCount: allowed })
      await sim.run(500)
      work(other, async () => 'ran', { maxStalledCount: allowed })
      await sim.run(500)
      await sim.kill(dead)
      const job = await add(1)
      await sim.run(4_000)
      expect(await jobOf(job)).toMatchObject({ returnvalue: 'ran', stalledCounter: allowed })
    },
  )

  it("a partitioned worker's job runs elsewhere, its late result is ignored, and the worker resumes after healing", async () => {
    const [cut, other] = sim.followers as [Process, Process]
    produceIn(sim.leader)
    work(cut, async ({ data }) => (await sleep(data), 'cut off'), { lockDuration: 1_000 })
    const job = await add(4_000)
    await sim.run(300)
    const second = work(other, async () => 'other')
    sim.cutOff(cut)
    await sim.run(5_000)
    await sim.settled(second.close())
    sim.heal(cut)
    const later = await add(0)
    await sim.run(3_000)
    expect([await jobOf(job), await jobOf(later)]).toMatchObject([{ returnvalue: 'other' }, { returnvalue: 'cut off' }])
    expect(errors).toContain('could not renew lock for job 1')
    expect(errors).toContain('Missing lock for job 1. moveToFinished')
  })

  it('a job stalls if its worker does not renew the lock, even though the process is alive', async () => {
    work(b, never, { skipLockRenewal: true, lockDuration: 1_000 })
    const job = await add(1)
    await sim.run(300)
    work(c, async () => 'ran', { stalledInterval: 100 })
    await sim.run(500)
    expect(await sim.settled(job.getState())).toBe('active')
    await sim.run(800)
    expect(await jobOf(job)).toMatchObject({ returnvalue: 'ran', stalledCounter: 1 })
  })

  it('on cluster.close(), an active BullMQ job either finishes or moves to another worker without counting as stalled', async () => {
    const closing = work(b, async ({ data }) => (await sleep(data), 'b'), { concurrency: 3 })
    const jobs = [await add(2_000), await add(60_000)]
    await sim.run(300)
    const closed = b.cluster.close()
    jobs.push(await add(0))
    await sim.settled(closed)
    work(c, async () => 'c')
    await sim.run(3_000)
    const ended = await Promise.all(jobs.map((job) => queue.getJob(job.id!)).map((job) => sim.settled(job)))
    expect(ended.map((job) => [job?.returnvalue, job?.stalledCounter])).toEqual([
      ['b', 0],
      ['c', 0],
      ['c', 0],
    ])
    await sim.settled(closing.close(true))
    expect(errors).toEqual([])
  })

  it("after a BullMQ worker's concurrency is lowered, surplus jobs dispatched to it return to the queue without using up an attempt", async () => {
    const worker = work(b, never, { concurrency: 3 })
    await sim.run(1_000)
    worker.concurrency = 1
    await sim.settled(queue.addBulk([1, 2, 3].map((data) => ({ name: 'n', data }))))
    await sim.run(1_000)
    expect(await sim.settled(queue.getWaiting())).toMatchObject([2, 3].map((data) => ({ data, attemptsStarted: 0 })))
  })

  it('a new BullMQ job stays in the waiting state if the only worker was paused right after completing a job', async () => {
    const worker = work(a, async () => {})
    await sim.run(1_000)
    const added = new Promise((resolve) =>
      worker.once('completed', () => resolve(worker.pause(true).then(() => queue.add('n', 2)))),
    )
    await add(1)
    const job = (await sim.settled(added)) as Job
    expect(await sim.settled(job.getState())).toBe('waiting')
  })

  it('an active BullMQ job can be retried even with unencodable input, such as a lone surrogate in its stack trace or a fractional timestamp', async () => {
    await add(1)
    const worker = work(b, null)
    const job = await sim.settled(worker.getNextJob('mine'))
    for (const child of [{ id: '\ud83d', queue: 'bull:mails' }, null as never]) {
      expect(await sim.settled(job.moveToWaitingChildren('mine', { child }))).toBe(false)
    }
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 0.5)
    const fieldsToUpdate = { stacktrace: '["\ud83d"]' }
    await sim.settled(worker.getBackend().retryJob(job.id!, false, 'mine', { fieldsToUpdate }))
    expect(await sim.settled(job.getState())).toBe('waiting')
  })

  it('a job fetched with getNextJob can be completed only with its token', async () => {
    await add(1)
    const job = await sim.settled(work(b, null).getNextJob('mine'))
    await expect(sim.settled(job.moveToCompleted(1, 'yours'))).rejects.toMatchObject({ code: -6 })
    await sim.settled(job.moveToCompleted(1, 'mine'))
    expect(await sim.settled(job.getState())).toBe('completed')
  })
})

it('worker.close() resolves for a worker that never reached a majority', async () => {
  await restartWith(2)
  sim.cutOff(b)
  const worker = work(b, never)
  await sim.run(100)
  await expect(sim.settled(worker.close(), 3_000)).resolves.toBeUndefined()
})

describe('closing a busy worker without a majority', () => {
  async function closeAlone() {
    produceIn(sim.leader)
    const [cut] = sim.followers as [Process]
    const worker = work(cut, async () => (await sleep(500), 'ran'))
    const job = await add(1)
    await sim.run(300)
    sim.cutOff(cut)
    return { cut, job, closed: worker.close() }
  }

  it('closing a busy BullMQ worker during a network partition resolves once the cluster has had time to declare the worker dead', async () => {
    const { closed } = await closeAlone()
    await expect(sim.settled(closed, 6_000)).resolves.toBeUndefined()
    expect(errors).toEqual([])
  })

  it('close() of a partitioned busy worker waits for the job to complete if the partition heals in time', async () => {
    const { cut, job, closed } = await closeAlone()
    const completed = closed.then(() => cut.state.parts.bullmq.store.job({ queue: 'bull:mails', id: job.id! })?.stage)
    await sim.run(600)
    sim.heal(cut)
    expect(await sim.settled(completed)).toBe('completed')
  })
})

it("worker.close() resolves even if the worker's process lost contact with the majority before the worker could register", async () => {
  sim.cutOff(b)
  const worker = work(b, never)
  await sim.run(100)
  await expect(sim.settled(worker.close(), 5_000)).resolves.toBeUndefined()
})
