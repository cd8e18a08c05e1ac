// The real BullMQ on whole clusters, in virtual time: its dates and timers are those of the stage.
import { readFileSync } from 'node:fs'
import { FlowProducer, type Job, type Processor, Queue, QueueEvents, Worker, type WorkerOptions } from 'bullmq'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { bullmqBackend } from '../../../src/bullmq/index.js'
import { WRITTEN_FOR } from '../../../src/bullmq/newer-bullmq.js'
import { type Process, Stage } from '../cluster/stage.js'

const OPTIONS = { connection: {} }

let stage: Stage
let a: Process, b: Process, c: Process
let queue: Queue<any, any, string, any, any, string, any>
let errors: string[]

beforeEach(async () => {
  errors = []
  stage = new Stage()
  const { clock } = stage
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(clock.wallTime()))
  vi.stubGlobal('setTimeout', (fire: () => void, ms = 0) => clock.schedule(clock.now() + ms, fire))
  vi.stubGlobal('clearTimeout', (timer?: { cancel(): void }) => timer?.cancel())
  ;[a, b, c] = (await stage.startAll()) as [Process, Process, Process]
})

afterEach(async () => {
  await stage.stop()
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
})

const factoryOf = ({ cluster }: Process) => bullmqBackend(cluster)
const queueIn = (process: Process, name = 'mails'): typeof queue => new Queue(name, OPTIONS, factoryOf(process))
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
const never = (): Promise<never> => new Promise(() => {})
const add = (data: unknown, options = {}) => stage.settled(queue.add('mail', data, options))
const jobOf = async ({ id }: { id?: string | undefined }) => (await stage.settled(queue.getJob(id!)))!

function work(process: Process, run: Processor | null, options: Partial<WorkerOptions> = {}, name = 'mails') {
  const worker = new Worker(name, run, { ...OPTIONS, ...options }, factoryOf(process))
  return worker.on('error', ({ message }) => void errors.push(message))
}

/** The types of the commands for BullMQ from now on. */
function commands(): string[] {
  const types: string[] = []
  const { bullmq } = stage.leader.state.parts
  const apply = bullmq.apply.bind(bullmq)
  bullmq.apply = (command, ...rest) => (types.push(command.type), apply(command, ...rest))
  return types
}

describe('a job', () => {
  beforeEach(() => void (queue = queueIn(a)))

  it('runs in another process, and a third one hears of it', async () => {
    const events = new QueueEvents('mails', OPTIONS, factoryOf(c))
    const heard: string[] = []
    for (const name of ['added', 'active', 'progress', 'completed'] as const)
      events.on(name, () => void heard.push(name))
    const run = async (job: Job) => (await job.updateProgress(50), await job.log('sent'), job.data.x + 1)
    work(b, run, { name: 'sender' })
    await stage.settled(events.waitUntilReady())
    const job = await add({ x: 1 })
    expect(await stage.settled(job.waitUntilFinished(events))).toBe(2)
    expect(heard).toEqual(['added', 'active', 'progress', 'completed'])
    await stage.run(200)
    expect(await jobOf(job)).toMatchObject({ returnvalue: 2, progress: 50, attemptsMade: 1, processedBy: 'sender' })
    expect(await stage.settled(queue.getJobLogs(job.id!))).toEqual({ logs: ['sent'], count: 1 })
    expect(await stage.settled(queue.getWorkers())).toMatchObject([{ addr: 'b' }])
    expect(new Set([a, b, c].map(({ state }) => state.parts.bullmq.digest)).size).toBe(1)
  })

  it('costs two entries, however many workers are idle and however long it runs', async () => {
    for (const process of [a, b, c]) {
      for (const concurrency of [1, 10])
        work(process, () => sleep(600), { concurrency, lockDuration: 400, stalledInterval: 300, drainDelay: 1 })
    }
    await stage.run(2_000)
    const types = commands()
    for (let at = 0; at < 7; at++) {
      await add(at)
      await stage.run(700)
    }
    expect(await stage.settled(queue.getCompletedCount())).toBe(7)
    expect(types).toEqual(Array.from({ length: 7 }, () => ['add', 'finish']).flat())
  })

  it('that is delayed costs one more, and begins on time', async () => {
    const began: number[] = []
    for (const process of [a, b, c]) work(process, async () => void began.push(Date.now()))
    await stage.run(1_000)
    const types = commands()
    const { timestamp } = await add(1, { delay: 2_500 })
    await stage.run(4_000)
    expect(types).toEqual(['add', 'take', 'finish'])
    expect(began[0]! - timestamp).toSatisfy((ms: number) => ms >= 2_500 && ms < 2_600)
  })

  it('is found by a process that lags', async () => {
    const [slow] = stage.followers as [Process]
    const [here, there] = [queueIn(stage.leader), queueIn(slow)]
    await stage.settled(Promise.all([here.waitUntilReady(), there.waitUntilReady()]))
    stage.delay(slow, 60)
    const { id } = await stage.settled(here.add('mail', 1))
    expect(await stage.settled(there.getJob(id!))).toMatchObject({ data: 1 })
  })

  it('is heard of once by a process that gets a snapshot in place of its end', async () => {
    const [slow] = stage.followers as [Process]
    queue = queueIn(stage.leader)
    const events = new QueueEvents('mails', OPTIONS, factoryOf(slow))
    const heard: string[] = []
    events.on('completed', ({ jobId, returnvalue }) => void heard.push(`${jobId} gave ${returnvalue}`))
    events.on('failed', ({ jobId, failedReason }) => void heard.push(`${jobId} threw ${failedReason}`))
    work(stage.leader, async ({ data }) => (data === 'bad' ? Promise.reject(new Error('no')) : data))
    await stage.settled(events.waitUntilReady())
    await add('before')
    await stage.run(300)
    stage.cutOff(slow)
    for (const data of ['bad', 'good']) await add(data)
    await stage.run(3_000)
    for (const { node } of [a, b, c].filter((each) => each !== slow)) {
      node.reconfigure({ snapshot: { trailingEntries: 0 } })
      await stage.settled(node.takeSnapshot())
    }
    const restored = vi.fn()
    slow.state.news.on('restored', restored)
    stage.heal(slow)
    await stage.run(3_000)
    await add('after')
    await stage.run(300)
    expect(restored).toHaveBeenCalled()
    expect(heard).toEqual(['1 gave before', '2 threw no', '3 gave good', '4 gave after'])
  })

  it('runs by priority, and is tried again after its pause', async () => {
    await stage.settled(queue.addBulk([2, 1, 0].map((priority) => ({ name: 'n', data: priority, opts: { priority } }))))
    await add('bad', { lifo: true, attempts: 2, backoff: 500 })
    const ran: unknown[] = []
    work(b, async ({ data }) => (ran.push(data), data === 'bad' && Promise.reject(new Error('no'))))
    await stage.run(2_000)
    expect(ran).toEqual(['bad', 0, 1, 2, 'bad'])
    expect(await stage.settled(queue.getFailed())).toMatchObject([{ failedReason: 'no', stacktrace: { length: 2 } }])
  })

  it('fails if its result or its error is too large for a command', async () => {
    const large = 'x'.repeat(2 ** 21)
    work(b, async ({ data }) => (data === 'result' ? large : Promise.reject(new Error(large))))
    const jobs = [await add('result'), await add('error')]
    await stage.run(1_000)
    expect((await jobOf(jobs[0]!)).failedReason).toMatch(/commandBytes/)
    expect((await jobOf(jobs[1]!)).failedReason).toHaveLength(65_536)
    await expect(add(large)).rejects.toMatchObject({ code: 'RAFT_TOO_LARGE' })
  })

  it('is one of many that take several entries, and drain removes them all', async () => {
    const jobs = await stage.settled(
      queue.addBulk(Array.from({ length: 1_200 }, () => ({ name: 'n', data: 'x'.repeat(900) }))),
    )
    expect(jobs.at(-1)?.id).toBe('1200')
    expect((await stage.settled(queue.getWaiting(700, 701))).map(({ id }) => id)).toEqual(['701', '702'])
    await stage.settled(queue.drain())
    expect(await stage.settled(queue.count())).toBe(0)
  })

  it('of many is reported when it is stored, even if another one is refused', async () => {
    const entryOf = (data: string, parent?: object) => ({ job: { name: 'n', data, opts: {}, parent }, jobId: '' })
    const entries = [entryOf('1'), entryOf('2', { id: 'none', queueKey: 'bull:mails' }), entryOf('3')]
    const onJobAdded = vi.fn()
    const added = queue.getBackend().addJobs([...entries, entryOf('4'.repeat(2 ** 21))], onJobAdded)
    await expect(stage.settled(added)).rejects.toMatchObject({ code: 'RAFT_TOO_LARGE' })
    expect(onJobAdded.mock.calls.map(String)).toEqual(['0,1', '2,2'])
  })

  it('with a key of deduplication is added once in its time', async () => {
    const options = { deduplication: { id: 'k', ttl: 1_000 } }
    const ids = [await add(1, options), await stage.settled(queueIn(b).add('mail', 2, options))].map(({ id }) => id)
    await stage.run(1_100)
    expect([...ids, (await add(3, options)).id]).toEqual(['1', '1', '3'])
  })

  it('that deduplication replaces leaves its parent waiting, as on Redis', async () => {
    const options = { delay: 300, deduplication: { id: 'k', replace: true } }
    await add(1, { ...options, jobId: 'child' })
    const children = [{ name: 'n', queueName: 'mails', opts: { jobId: 'child' } }]
    const flow = new FlowProducer(OPTIONS, factoryOf(a)).add({ name: 'all', queueName: 'mails', children })
    const { job } = await stage.settled(flow)
    await add(2, options)
    const states = Promise.all([queue.getJobState('child'), job.getState()])
    expect(await stage.settled(states)).toEqual(['unknown', 'waiting-children'])
  })

  it('keeps to a rate limit over all processes', async () => {
    const began: number[] = []
    for (const process of [b, c])
      work(process, async () => void began.push(Date.now()), { limiter: { max: 2, duration: 1_000 } })
    await stage.settled(queue.addBulk([1, 2, 3, 4, 5].map((data) => ({ name: 'n', data }))))
    await stage.run(3_000)
    expect(began.map((at) => Math.round((at - began[0]!) / 1_000))).toEqual([0, 0, 1, 1, 2])
  })

  it('of a scheduler runs once at each date, however many processes say so', async () => {
    const dates: number[] = []
    const upserts = [a, b, c].map((each) => queueIn(each).upsertJobScheduler('report', { every: 1_000 }))
    await stage.settled(Promise.all(upserts))
    for (const process of [b, c]) work(process, async ({ id }) => void dates.push(Number(id!.split(':')[2])))
    await stage.run(3_500)
    expect(dates.map((at) => at - dates[0]!)).toEqual([0, 1_000, 2_000, 3_000])
  })

  it('of a scheduler that was promoted by hand goes on running when the scheduler is said again', async () => {
    const upsert = () => queue.upsertJobScheduler('report', { pattern: '0 0 1 1 *' })
    work(b, async () => (await sleep(500), 'ran'))
    const early = await stage.settled(upsert())
    await stage.settled(early.promote())
    await stage.run(200)
    const next = await stage.settled(upsert())
    await stage.run(1_000)
    expect((await jobOf(early)).returnvalue).toBe('ran')
    expect(await stage.settled(queue.getDelayed())).toMatchObject([{ id: next.id }])
  })

  it('of a flow runs after its children in other queues, with their results', async () => {
    work(b, async ({ data }) => (data === 0 ? Promise.reject(new Error('none')) : data * 2), {}, 'parts')
    work(c, async (job) => [
      Object.values(await job.getChildrenValues()),
      Object.values(await job.getIgnoredChildrenFailures()),
    ])
    const children = [1, 0, 2].map((data) => ({
      name: 'part',
      queueName: 'parts',
      data,
      opts: { ignoreDependencyOnFailure: true },
    }))
    const { job } = await stage.settled(
      new FlowProducer(OPTIONS, factoryOf(a)).add({ name: 'all', queueName: 'mails', children }),
    )
    await stage.run(1_000)
    expect((await jobOf(job)).returnvalue).toEqual([[2, 4], ['none']])
  })
})

describe('the job of a worker', () => {
  beforeEach(() => void (queue = queueIn(a)))

  it('that is killed goes to another one as a stall, and fails at the second', async () => {
    work(b, never)
    const job = await add(1)
    await stage.run(500)
    const stalled: string[] = []
    work(c, never, { stalledInterval: 100 }).on('stalled', (id) => void stalled.push(id))
    await stage.kill(b)
    await stage.run(4_000)
    expect([stalled, await jobOf(job)]).toMatchObject([[job.id], { stalledCounter: 1, attemptsStarted: 2 }])
    work(await stage.start('b'), async () => 'ran')
    await stage.run(1_000)
    await stage.kill(c)
    await stage.run(4_000)
    expect((await jobOf(job)).failedReason).toBe('job stalled more than allowable limit')
  })

  it('stalls once when all processes are killed together', async () => {
    for (const process of [a, b, c]) work(process, never, { concurrency: 3 })
    await stage.run(1_000)
    const jobs = [await add(1), await add(2), await add(3)]
    await stage.run(300)
    for (const process of [a, b, c]) await stage.kill(process)
    const again = await stage.startAll()
    for (const process of again) work(process, async () => 'ran')
    queue = queueIn(again[0]!)
    await stage.run(2_000)
    for (const job of jobs)
      expect(await jobOf(job)).toMatchObject({ returnvalue: 'ran', stalledCounter: 1, attemptsStarted: 2 })
  })

  it.each([0, 1])('that was dead before it came runs all the same, with maxStalledCount %i', async (allowed) => {
    const [dead, other] = stage.followers as [Process, Process]
    queue = queueIn(stage.leader)
    work(dead, never, { maxStalledCount: allowed })
    await stage.run(500)
    work(other, async () => 'ran', { maxStalledCount: allowed })
    await stage.run(500)
    await stage.kill(dead)
    const job = await add(1)
    await stage.run(4_000)
    expect(await jobOf(job)).toMatchObject({ returnvalue: 'ran', stalledCounter: allowed })
  })

  it('that is cut off runs elsewhere, its late result counts for nothing, and it works on', async () => {
    const [cut, other] = stage.followers as [Process, Process]
    queue = queueIn(stage.leader)
    work(cut, async ({ data }) => (await sleep(data), 'cut off'), { lockDuration: 1_000 })
    const job = await add(4_000)
    await stage.run(300)
    const second = work(other, async () => 'other')
    stage.cutOff(cut)
    await stage.run(5_000)
    await stage.settled(second.close())
    stage.heal(cut)
    const later = await add(0)
    await stage.run(3_000)
    expect([await jobOf(job), await jobOf(later)]).toMatchObject([{ returnvalue: 'other' }, { returnvalue: 'cut off' }])
    expect(errors).toContain('could not renew lock for job 1')
    expect(errors).toContain('Missing lock for job 1. moveToFinished')
  })

  it('that renews no lock is stalled, although its process lives', async () => {
    work(b, never, { skipLockRenewal: true, lockDuration: 1_000 })
    const job = await add(1)
    await stage.run(300)
    work(c, async () => 'ran', { stalledInterval: 100 })
    await stage.run(500)
    expect(await stage.settled(job.getState())).toBe('active')
    await stage.run(800)
    expect(await jobOf(job)).toMatchObject({ returnvalue: 'ran', stalledCounter: 1 })
  })

  it('whose cluster closes may end, or else goes on elsewhere without a stall', async () => {
    const closing = work(b, async ({ data }) => (await sleep(data), 'b'), { concurrency: 3 })
    const jobs = [await add(2_000), await add(60_000)]
    await stage.run(300)
    const closed = b.cluster.close()
    jobs.push(await add(0))
    await stage.settled(closed)
    work(c, async () => 'c')
    await stage.run(3_000)
    const ended = await Promise.all(jobs.map((job) => queue.getJob(job.id!)).map((job) => stage.settled(job)))
    expect(ended.map((job) => [job?.returnvalue, job?.stalledCounter])).toEqual([
      ['b', 0],
      ['c', 0],
      ['c', 0],
    ])
    await stage.settled(closing.close(true))
    expect(errors).toEqual([])
  })

  it('that has less room than it said goes back as if it had never left', async () => {
    const worker = work(b, never, { concurrency: 3 })
    await stage.run(1_000)
    worker.concurrency = 1
    await stage.settled(queue.addBulk([1, 2, 3].map((data) => ({ name: 'n', data }))))
    await stage.run(1_000)
    expect(await stage.settled(queue.getWaiting())).toMatchObject([2, 3].map((data) => ({ data, attemptsStarted: 0 })))
  })

  it('that pauses after a run stays in the queue', async () => {
    const worker = work(a, async () => {})
    await stage.run(1_000)
    const added = new Promise((resolve) =>
      worker.once('completed', () => resolve(worker.pause(true).then(() => queue.add('n', 2)))),
    )
    await add(1)
    const job = (await stage.settled(added)) as Job
    expect(await stage.settled(job.getState())).toBe('waiting')
  })

  it('ends although it was given values that no command can hold', async () => {
    await add(1)
    const worker = work(b, null)
    const job = await stage.settled(worker.getNextJob('mine'))
    for (const child of [{ id: '\ud83d', queue: 'bull:mails' }, null as never])
      expect(await stage.settled(job.moveToWaitingChildren('mine', { child }))).toBe(false)
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 0.5)
    const fieldsToUpdate = { stacktrace: '["\ud83d"]' }
    await stage.settled(worker.getBackend().retryJob(job.id!, false, 'mine', { fieldsToUpdate }))
    expect(await stage.settled(job.getState())).toBe('waiting')
  })

  it('that takes it by hand ends only with its token', async () => {
    await add(1)
    const job = await stage.settled(work(b, null).getNextJob('mine'))
    await expect(stage.settled(job.moveToCompleted(1, 'yours'))).rejects.toMatchObject({ code: -6 })
    await stage.settled(job.moveToCompleted(1, 'mine'))
    expect(await stage.settled(job.getState())).toBe('completed')
  })
})

it('closes a worker that has never reached a majority', async () => {
  stage.cutOff(b)
  const worker = work(b, never)
  await stage.run(100)
  await expect(stage.settled(worker.close(), 3_000)).resolves.toBeUndefined()
})

describe('a worker that is closed with a job, but without a majority,', () => {
  async function closeAlone() {
    queue = queueIn(stage.leader)
    const [cut] = stage.followers as [Process]
    const worker = work(cut, async () => (await sleep(500), 'ran'))
    const job = await add(1)
    await stage.run(300)
    stage.cutOff(cut)
    return { cut, job, closed: worker.close() }
  }

  it('ends once the others may take it for dead', async () => {
    const { closed } = await closeAlone()
    await expect(stage.settled(closed, 6_000)).resolves.toBeUndefined()
    expect(errors).toEqual([])
  })

  it('waits for one that comes back in time', async () => {
    const { cut, job, closed } = await closeAlone()
    const completed = closed.then(() => cut.state.parts.bullmq.store.job({ queue: 'bull:mails', id: job.id! })?.stage)
    await stage.run(600)
    stage.heal(cut)
    expect(await stage.settled(completed)).toBe('completed')
  })
})

describe('versions', () => {
  it('stay as they are until BullMQ is used, and a worker waits until every member knows version 3', async () => {
    factoryOf(a)
    await stage.run(2_000)
    expect([a.state.wantedVersion, a.state.parts.bullmq.digest]).toEqual([1, ''])
    c.node.reconfigure({ maxVersion: 2 })
    work(b, async () => 'ran')
    queue = queueIn(a)
    await expect(add(1)).rejects.toMatchObject({ code: 'RAFT_VERSION' })
    await stage.run(100)
    expect(errors[0]).toContain('queues of BullMQ can be used once every member')
    c.node.reconfigure({ maxVersion: 3 })
    const job = await add(2)
    await stage.run(2_000)
    expect(await jobOf(job)).toMatchObject({ id: '1', returnvalue: 'ran' })
  })

  it('of BullMQ are named when it calls a method that is missing', async () => {
    queue = queueIn(a)
    await stage.settled(queue.getVersion())
    const backend = queue.getBackend()
    expect(() => backend.moveToArchive()).toThrow(
      expect.objectContaining({
        code: 'RAFT_VERSION',
        message: expect.stringMatching(/BullMQ 6\.\d+\.\d+ calls moveToArchive .* of BullMQ 6/),
      }),
    )
    expect([backend.then, backend.client, backend.maximumBlockTimeout]).toEqual([undefined, undefined, undefined])
    const { devDependencies } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'))
    expect(WRITTEN_FOR).toBe(devDependencies.bullmq)
  })

  it('refuse options, which belong to a Queue or a Worker', () => {
    expect(() => Reflect.apply(bullmqBackend, null, [a.cluster, { prefix: 'app' }])).toThrow('takes no options')
    expect([a.cluster].map(bullmqBackend)).toHaveLength(1)
  })

  it('refuse what is no cluster', () => {
    expect(() => bullmqBackend(Promise.resolve(a.cluster) as never)).toThrow('await openCluster')
  })
})
