// Queues during the events of test/feature-pairs.md.
// @module-tag slow
import { expect, it } from 'vitest'
import { Application, HOUR_MS, range } from './application.js'

// Feature pair: queues, skewed clock
it.each([HOUR_MS, -HOUR_MS])(
  'a delayed job starts on time if the clock of its producer, worker and new leader is off by %i ms',
  async (skewMs) => {
    const app = await Application.start()
    app.skewMs.b = skewMs
    const queue = app.of('b').queue<null, number>('mails')
    const addedAt = app.clock.now()
    queue.work(() => app.clock.now() - addedAt)
    const job = await app.settled(queue.add(null, { delayMs: 8_000 }))
    await app.makeLeader('b')
    expect(await app.settled(job.result())).toBeCloseTo(8_000, -3)
  },
)

// Feature pair: queues, full budget
it('the workers empty a queue that is at its limit, retries included, while the disks are full', async () => {
  const app = await Application.start({ jobs: 2 })
  const queue = app.of('b').queue<number, number>('mails')
  const jobs = await app.settled(queue.addMany([{ data: 1 }, { data: 2 }]))
  await expect(app.settled(queue.add(3))).rejects.toMatchObject({ code: 'RAFT_OVERLOADED' })
  app.fillDisks()
  queue.work(({ data, attempt }) => (attempt === 1 ? Promise.reject(new Error('first attempt')) : data))
  expect(await app.settled(Promise.all(jobs.map((job) => job.result())))).toEqual([1, 2])
  app.freeDisks()
  await app.run(1_500)
  expect((await app.settled(queue.add(3))).added).toBe(true)
})

// Feature pair: queues, full budget
it('a deployment redeclares its schedule and starts its workers although the queue and the memory budget are full', async () => {
  const app = await Application.start({ jobBytes: 20_000, memoryBytes: 400_000 })
  const queue = () => app.of('b').queue('mails')
  await app.runEverywhere((cluster) => cluster.queue('mails').schedule('digest', { everyMs: HOUR_MS }, 'x'.repeat(900)))
  const adds = await app.settled(Promise.allSettled(range(100).map(() => queue().add('x'.repeat(300)))))
  expect(adds.at(-1)).toMatchObject({ reason: { code: 'RAFT_OVERLOADED' } })
  await app.fillMemory()
  await app.deploy()
  let runs = 0
  queue().work(() => void (runs += 1))
  await app.run(1_000)
  expect(runs).toBe(adds.filter(({ status }) => status === 'fulfilled').length)
})
