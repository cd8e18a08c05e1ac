// Tests the migration script of the BullMQ guide, which moves jobs from a real redis-server into a cluster.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createRedisBackend, FlowProducer, Queue, setDefaultBackendFactory, Worker } from 'bullmq'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { bullmqBackend } from 'helios-raft/bullmq'
import { openCluster } from 'helios-raft/cluster'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { importExample } from './guide-examples.js'
import { cleanUp, killOnCleanUp } from './samples.js'

const HOUR_MS = 3_600_000

type MoveJobs = (name: string, redis: object) => Promise<Record<string, number>>

async function startRedis(): Promise<{ readonly path: string }> {
  const directory = tempDirectory('helios-redis-')
  const path = join(directory, 'socket')
  const server = spawn('redis-server', ['--port', '0', '--save', '', '--dir', directory, '--unixsocket', path])
  killOnCleanUp(server)
  for (let said = ''; !/ready to accept/i.test(said);) said += String(await once(server.stdout, 'data'))
  return { path }
}

describe.runIf(has('redisServer'))('migrating BullMQ jobs from Redis', () => {
  let connection: { readonly path: string }
  let from: Queue
  let to: Queue
  let move: () => ReturnType<MoveJobs>
  let close: () => Promise<void>

  beforeEach(async () => {
    connection = await startRedis()
    const cluster = await openCluster({
      id: 'a',
      storage: memoryStorage(),
      transport: new MemoryNetwork().transport('a'),
      node: { logger: consoleLogger('error') },
    })
    setDefaultBackendFactory(bullmqBackend(cluster))
    from = new Queue('mails', { connection }, createRedisBackend)
    to = new Queue('mails', { connection })
    const { moveJobs } = (await importExample('bullmq/move-jobs.mjs')) as {
      moveJobs: MoveJobs
    }
    move = () => moveJobs('mails', connection)
    close = () => cluster.close()
  })

  afterEach(async () => {
    vi.restoreAllMocks()
    await Promise.all([from.close(), to.close()])
    await close()
    await cleanUp()
  })

  const namesIn = async (queue: Queue) =>
    (await queue.getJobs(['waiting', 'prioritized'], 0, -1, true)).map(({ name }) => name)

  /** Fetches the next job from Redis, which makes it active. */
  async function taken() {
    const worker = new Worker('mails', null, { connection, lockDuration: HOUR_MS }, createRedisBackend)
    onTestFinished(() => worker.close())
    const job = await worker.getNextJob('token')
    await worker.pause(true)
    return job
  }

  it('moveJobs preserves job order, data, priorities, custom ids and the paused state', async () => {
    await from.add('second', { to: 'ada' }, { jobId: 'own' })
    await from.add('third', {}, { deduplication: { id: 'key' } })
    await from.removeDeduplicationKey('key')
    await from.add('fourth', {}, { deduplication: { id: 'key' } })
    await from.add('first', {}, { lifo: true })
    await from.add('last', {}, { priority: 2 })
    await (await from.add('fifth', {}, { priority: 3 })).changePriority({ priority: 1 })
    await from.pause()
    expect(Object.values(await move())).toEqual([0, 0, 0, 0, 0, 0])
    expect(await namesIn(to)).toEqual(['first', 'second', 'third', 'fourth', 'fifth', 'last'])
    expect((await to.getJob('own'))?.data).toEqual({ to: 'ada' })
    expect(await to.isPaused()).toBe(true)
  })

  it("the BullMQ migration script (moveJobs) preserves a failed job's retry time and its number of remaining attempts", async () => {
    await from.add('retried', {}, { attempts: 3, backoff: HOUR_MS, timestamp: Date.now() - 5 * HOUR_MS })
    const before = Date.now()
    await (await taken()).moveToFailed(new Error('not yet'), 'token')
    await move()
    const [job] = await to.getDelayed()
    expect(job?.opts.attempts).toBe(2)
    const failedAt = Number(job?.timestamp) + Number(job?.delay) - HOUR_MS
    expect(failedAt).toBeGreaterThanOrEqual(before - 1_000)
    expect(failedAt).toBeLessThanOrEqual(Date.now())
  })

  it('moveJobs preserves the repeat options, templates and next run times of job schedulers', async () => {
    const template = { name: 'digest', data: { to: 'team' }, opts: { attempts: 2 } }
    const startDate = (Math.floor(Date.now() / HOUR_MS) + 2) * HOUR_MS
    await from.upsertJobScheduler('hourly', { every: HOUR_MS, limit: 5, startDate }, template)
    await from.promoteJobs()
    await (await taken()).moveToCompleted(null, 'token', false)
    await from.upsertJobScheduler('yearly', { pattern: '0 9 1 1 *', tz: 'Europe/Oslo' })
    const [hourly, yearly] = await from.getJobSchedulers(0, -1, true)
    expect(Object.values(await move())).toEqual([0, 0, 0, 0, 0, 0])
    expect(await to.getJobScheduler('hourly')).toMatchObject({
      every: HOUR_MS,
      limit: 4,
      next: hourly?.next,
      template: hourly?.template,
    })
    expect(await to.getJobScheduler('yearly')).toEqual(yearly)
    expect([await to.count(), await from.getJobSchedulersCount()]).toEqual([2, 0])
  })

  it('the BullMQ migration script (moveJobs) leaves parent and child jobs (flows) in Redis, and reports how many jobs it left', async () => {
    const flows = new FlowProducer({ connection }, createRedisBackend)
    await flows.add({ name: 'ready', queueName: 'mails', children: [{ name: 'done', queueName: 'mails' }] })
    await (await taken()).moveToCompleted('needed by its parent', 'token', false)
    await flows.add({ name: 'parent', queueName: 'mails', children: [{ name: 'child', queueName: 'mails' }] })
    await flows.close()
    expect(await move()).toMatchObject({ waiting: 2, 'waiting-children': 1 })
    expect(await to.count()).toBe(0)
  })

  it('moveJobs neither loses nor duplicates a job when it is interrupted and run again', async () => {
    await from.addBulk(['one', 'two'].map((name) => ({ name, data: {} })))
    vi.spyOn(Queue.prototype, 'add').mockRejectedValueOnce(new Error('before the add'))
    await expect(move()).rejects.toThrow('before the add')
    vi.spyOn(Queue.prototype, 'remove').mockRejectedValueOnce(new Error('after the add'))
    await expect(move()).rejects.toThrow('after the add')
    await move()
    expect([await namesIn(to), await namesIn(from)]).toEqual([['one', 'two'], []])
  })
})
