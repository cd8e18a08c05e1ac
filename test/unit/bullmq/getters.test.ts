// Tests that BullMQ's getters see every acknowledged write, and how they fail without a majority.
import { QueueEvents } from 'bullmq'
import { beforeEach, expect, it, vi } from 'vitest'
import type { Process } from '../cluster/engine-cluster.js'
import { add, factoryOf, OPTIONS, produceIn, queue, queueIn, sim, useCluster, work } from './bullmq-cluster.js'

useCluster()

let follower: Process
let reader: typeof queue
beforeEach(async () => {
  follower = sim.followers[0]!
  produceIn(sim.leader)
  reader = queueIn(follower)
  await sim.settled(Promise.all([queue.getVersion(), reader.getVersion()]))
})

it("BullMQ's getters see another process's acknowledged writes on a lagging follower", { tags: 'slow' }, async () => {
  sim.delay(follower, 60)
  const job = await add(1)
  expect(await sim.settled(reader.getWaitingCount())).toBe(1)
  await sim.settled(job.updateData(2))
  expect(await sim.settled(reader.getJob(job.id!))).toMatchObject({ data: 2 })
  await sim.settled(job.remove())
  expect(await sim.settled(reader.getJobState(job.id!))).toBe('unknown')
})

it("a BullMQ getter doesn't join a round trip that began before an acknowledged write", async () => {
  sim.delay(follower, 60)
  const earlier = reader.getWaitingCount()
  await sim.run(70)
  await add(1)
  const [, count] = await sim.settled(Promise.all([earlier, reader.getWaitingCount()]))
  expect(count).toBe(1)
})

it("BullMQ's getJobs needs two round trips, however many jobs it returns", async () => {
  await sim.settled(queue.addBulk(Array.from({ length: 50 }, (_, data) => ({ name: 'n', data }))))
  const read = vi.spyOn(follower.engine.node, 'read')
  expect(await sim.settled(reader.getJobs('waiting'))).toHaveLength(50)
  expect(read).toHaveBeenCalledTimes(2)
})

it("BullMQ's getters fail without a majority, at once after the first timeout, and work again when it is back", {
  tags: 'slow',
}, async () => {
  const waitOfFailure = async (): Promise<number> => {
    const start = Date.now()
    const failed = reader.count().then(
      () => Number.NaN,
      () => Date.now() - start,
    )
    return await sim.settled(failed)
  }
  sim.cutOff(follower)
  expect(await waitOfFailure()).toBeLessThan(3_100)
  expect(await waitOfFailure()).toBeLessThan(100)
  await add(1)
  sim.heal(follower)
  await sim.run(2_000)
  expect(await sim.settled(reader.count())).toBe(1)
})

it("a running BullMQ job's getter outlasts an outage that fails a dashboard's", { tags: 'slow' }, async () => {
  await add(1)
  const job = await sim.settled(work(follower, null).getNextJob('token'))
  sim.cutOff(follower)
  const values = job!.getChildrenValues()
  await sim.run(3_500)
  sim.heal(follower)
  expect(await sim.settled(values)).toEqual({})
})

it("waitUntilFinished outlasts an outage that fails a dashboard's getter", { tags: 'slow' }, async () => {
  const events = new QueueEvents('mails', OPTIONS, factoryOf(follower))
  await sim.settled(events.waitUntilReady())
  const job = await sim.settled(reader.add('mail', 1))
  sim.cutOff(follower)
  const result = job.waitUntilFinished(events)
  work(sim.leader, async () => 'sent')
  await sim.run(3_500)
  sim.heal(follower)
  expect(await sim.settled(result)).toBe('sent')
})

it('a BullMQ getter outlasts a pause of its process', { tags: 'slow' }, async () => {
  await add(1)
  sim.cutOff(follower)
  const count = reader.getWaitingCount()
  await sim.run(10)
  sim.pause(follower)
  await sim.run(4_000)
  sim.resume(follower)
  expect(await sim.settled(count)).toBe(1)
})
