// Job queues on full clusters in virtual time.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { JobError, type JobInfo, type Queue, type RunningJob } from '../../../../src/cluster/index.js'
import { type Process, EngineCluster } from '../engine-cluster.js'
import { poseAsOlderRelease } from '../older-release.js'

let sim: EngineCluster
let all: Process[]
let warnings: string[]
/** The same queue, as opened by processes a, b and c. */
let a: Queue<any, any>, b: Queue<any, any>, c: Queue<any, any>

beforeEach(start)

async function start(): Promise<void> {
  warnings = []
  const note = (fields: object, text: string): void => void warnings.push(`${text} ${JSON.stringify(fields)}`)
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn: note, error: note } })
  all = await sim.startAll()
  ;[a, b, c] = all.map(({ cluster }) => cluster.queue<any, any>('mails')) as [typeof a, typeof a, typeof a]
}
afterEach(() => sim.stop())

const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => void sim.clock.schedule(sim.clock.now() + ms, resolve))

/** Returns a handler for `work` whose runs finish only when the test ends them. */
function manualHandler() {
  const runs: (RunningJob<any> & { end: (result?: unknown) => void })[] = []
  const run = (job: RunningJob<any>) => new Promise((end) => void runs.push({ ...job, end }))
  return { runs, run, data: () => runs.map(({ data }) => data) }
}

describe('jobs', { tags: 'slow' }, () => {
  it('a job runs in another process, its result returns to the producer, and a third process sees it as done', async () => {
    b.work(({ data, attempt }) => ({ sum: data.x + 1, attempt }))
    const job = await sim.settled(a.add({ x: 1 }))
    expect(await sim.settled(job.result())).toEqual({ sum: 2, attempt: 1 })
    await sim.run(200)
    expect(c.get(job.id)).toMatchObject({ state: 'done', data: { x: 1 }, result: { sum: 2 }, failures: 0 })
    expect(c.counts).toEqual({ waiting: 0, delayed: 0, running: 0, done: 1, failed: 0 })
    expect(all[2]!.cluster.queues()).toEqual([{ name: 'mails', counts: c.counts, capacity: 10, isPaused: false }])
  })

  it('a cluster.queue job writes exactly two Raft log entries, regardless of the number of idle workers', async () => {
    for (const queue of [a, b, c, a, b, c]) queue.work(() => {})
    await sim.run(1_000)
    const commands: string[] = []
    const { queues } = sim.leader.state.parts
    const apply = queues.apply.bind(queues)
    queues.apply = (command, ...rest) => (commands.push(command.type), apply(command, ...rest))
    await sim.settled((await sim.settled(a.add(1))).result())
    await sim.run(5_000)
    expect(commands).toEqual(['add', 'finish'])
  })

  it('queue.add ignores a job whose id already exists, unless the existing job has failed', async () => {
    const added = await sim.settled(Promise.all([a, b, c].map((queue) => queue.add('first', { id: 'x' }))))
    expect(added.filter((job) => job.added)).toHaveLength(1)
    a.work(({ data }) => (data === 'bad' ? Promise.reject(new JobError('no', { retry: false })) : data))
    expect(await sim.settled(Promise.all(added.map((job) => job.result())))).toEqual(['first', 'first', 'first'])
    expect((await sim.settled(a.add('second', { id: 'x' }))).added).toBe(false)
    await expect(sim.settled((await sim.settled(a.add('bad', { id: 'y' }))).result())).rejects.toThrow('has failed: no')
    expect(await sim.settled((await sim.settled(a.add('good', { id: 'y' }))).result())).toBe('good')
  })

  it('jobs run by priority, then in insertion order, and never before their delay has elapsed', async () => {
    const options = [{ delayMs: 3_000, priority: -9 }, {}, { priority: 1 }, { priority: -1 }, {}]
    await sim.settled(Promise.all(options.map((each, at) => a.add(at, each))))
    const ran: number[] = []
    b.work(({ data }) => void ran.push(data), { concurrency: 1 })
    await sim.run(2_500)
    expect(ran).toEqual([3, 1, 4, 2])
    await sim.run(800)
    expect(ran).toEqual([3, 1, 4, 2, 0])
  })

  it('a failing job is retried with backoff, records its last error, and can be retried manually', async () => {
    const began: number[] = []
    b.work(({ attempt }) => {
      began.push(sim.clock.now())
      if (attempt < 4) throw new Error(`half a character \ud83d in run ${attempt}`)
    })
    const job = await sim.settled(a.add(null, { attempts: 3 }))
    const error = await sim.settled(job.result().catch((thrown: unknown) => thrown))
    expect(error).toMatchObject({ code: 'RAFT_JOB_FAILED', cause: { message: 'half a character \uFFFD in run 3' } })
    expect(began.slice(1).map((at, before) => Math.round((at - began[before]!) / 1_000))).toEqual([1, 4])
    expect(a.list('failed')).toMatchObject([
      { id: job.id, failures: 3, error: { stack: expect.stringContaining('queue.test.ts') } },
    ])
    expect(warnings.filter((text) => text.startsWith('A job has failed'))).toHaveLength(1)
    expect(await sim.settled(c.retry(job.id))).toBe(true)
    await sim.runUntil(() => a.get(job.id)?.state === 'done')
    expect(await sim.settled(c.retry(job.id))).toBe(false)
  })

  it('a job that exceeds timeoutMs fails, even if it ignores its signal or returns later', async () => {
    const { runs, run } = manualHandler()
    b.work(run)
    const job = await sim.settled(a.add(1, { timeoutMs: 1_000, attempts: 2, retryMs: 0 }))
    await sim.run(1_200)
    expect(runs[0]!.signal.reason).toMatchObject({ code: 'RAFT_TIMEOUT' })
    runs[0]!.end('late')
    await expect(sim.settled(job.result())).rejects.toThrow('longer than its timeoutMs of 1000')
    expect(runs).toHaveLength(2)
  })

  it('progress updates are throttled to five per second, and the last one is always delivered', async () => {
    b.work(async ({ progress }) => {
      for (let step = 1; step <= 100; step++) await sleep(10).then(() => progress(step))
      await sleep(1_000)
    })
    const seen: JobInfo<any, any>[] = []
    const changes = c.watch()
    await sim.settled(a.add(1))
    await sim.settled(
      (async () => {
        for await (const job of changes) if (seen.push(job) && job.state === 'done') break
      })(),
    )
    const told = seen.flatMap(({ progress }) => progress ?? [])
    expect([told.length <= 7, told[0], told.at(-1)]).toEqual([true, 1, 100])
    expect(seen.slice(0, 2)).toMatchObject([{ state: 'waiting' }, { state: 'running', by: 'b' }])
  })

  it('any process can cancel a job, and a new job with the same id waits for the cancelled run to end', async () => {
    const { runs, run, data } = manualHandler()
    b.work(run, { concurrency: 5 })
    const [running, later] = await sim.settled(Promise.all([a.add('old', { id: 'x' }), a.add(0, { delayMs: 500 })]))
    const results = Promise.allSettled([running.result(), later.result()])
    expect(await sim.settled(Promise.all([c.cancel('x'), c.cancel(later.id), c.cancel('none')]))).toEqual([
      true,
      true,
      false,
    ])
    expect(await sim.settled(results)).toMatchObject(Array(2).fill({ reason: { code: 'RAFT_JOB_FAILED' } }))
    const again = await sim.settled(a.add('new', { id: 'x' }))
    await sim.run(1_000)
    expect([runs[0]!.signal.aborted, again.added, data(), a.get(later.id)]).toEqual([true, true, ['old'], undefined])
    runs[0]!.end('of the old one')
    await sim.runUntil(() => runs.length === 2)
    runs[1]!.end('of the new one')
    expect(await sim.settled(again.result())).toBe('of the new one')
  })
})

describe('workers', { tags: 'slow' }, () => {
  it('workers respect concurrency, globalConcurrency and groupConcurrency', async () => {
    const { runs, run, data } = manualHandler()
    for (const queue of [a, b]) queue.work(run, { concurrency: 2, globalConcurrency: 3, groupConcurrency: 1 })
    await sim.run(500)
    await sim.settled(Promise.all(['g1', 'g2', 'h1', 'x1', 'y1'].map((name) => c.add(name, { group: name[0] }))))
    await sim.run(500)
    expect(data().sort()).toEqual(['g1', 'h1', 'x1'])
    runs.find((each) => each.data === 'h1')!.end()
    await sim.run(500)
    runs.find((each) => each.data === 'g1')!.end()
    await sim.run(500)
    expect(data().slice(3)).toEqual(['y1', 'g2'])
  })

  it('workers start no job while the queue is paused', async () => {
    const { run, data } = manualHandler()
    await sim.settled(a.pause())
    b.work(run)
    await sim.settled(a.add(1))
    await sim.run(1_000)
    expect(data()).toEqual([])
    await sim.settled(c.resume())
    await sim.runUntil(() => data().length === 1)
  })

  it('stopping a queue worker lets its running jobs finish, and requeues jobs that were dispatched to it but not yet started', async () => {
    const { runs, run, data } = manualHandler()
    const [follower] = sim.followers
    const queue = follower!.cluster.queue<string, unknown>('mails')
    const working = queue.work(run)
    await sim.settled(a.add('first'))
    await sim.run(500)
    sim.delay(follower!, 100)
    const second = await sim.settled(sim.leader.cluster.queue('mails').add('second'))
    let isStopped = false
    void working.stop().then(() => (isStopped = true))
    await sim.run(1_000)
    expect([isStopped, data(), a.get(second.id)]).toMatchObject([false, ['first'], { state: 'waiting', stalls: 0 }])
    runs[0]!.end()
    await sim.runUntil(() => isStopped)
    expect(queue.counts).toMatchObject({ done: 1, waiting: 1, running: 0 })
  })

  it('a warning names the job that blocks the event loop', async () => {
    const { clock } = all[1]!
    const now = clock.now.bind(clock)
    b.work(async ({ data }) => {
      await sleep(data === 'heavy' ? 10 : 500)
      if (data === 'heavy') clock.now = () => now() + 400
    })
    await sim.settled(Promise.all([a.add('light', { id: 'light' }), a.add('heavy', { id: 'heavy' })]))
    await sim.runUntil(() => a.counts.done === 2)
    expect(warnings).toEqual([
      expect.stringMatching(/was blocked.*new URL.*"job":"'heavy' of queue 'mails'","blockedMs":4\d\d/),
    ])
  })
})

describe('when a worker process stops', () => {
  // Feature pair: queues, deployment
  it("cluster.close() waits up to the worker's closeMs timeout for running jobs, and requeues unfinished jobs without counting them as stalled", {
    tags: 'slow',
  }, async () => {
    const { runs, run } = manualHandler()
    b.work(run, { closeMs: 2_000 })
    await sim.settled(Promise.all([a.add(1, { id: 'quick' }), a.add(2, { id: 'slow' })]))
    await sim.run(500)
    const closed = all[1]!.cluster.close()
    await sim.run(1_500)
    runs[0]!.end()
    await sim.settled(a.add(3, { id: 'late' }))
    expect(runs[1]!.signal.aborted).toBe(false)
    // Like a loop that checks its signal, the handler returns without having completed the job.
    runs[1]!.signal.addEventListener('abort', () => runs[1]!.end())
    await sim.settled(closed)
    await sim.run(1_000)
    expect(['quick', 'slow', 'late'].map((id) => a.get(id))).toMatchObject([
      { state: 'done' },
      { state: 'waiting', stalls: 0, failures: 0 },
      { state: 'waiting' },
    ])
    expect(runs).toHaveLength(2)
  })

  it('a partitioned worker aborts its job before another worker starts it, and resumes after healing', {
    tags: 'slow',
  }, async () => {
    const first = manualHandler()
    const second = manualHandler()
    b.work(first.run)
    const job = await sim.settled(a.add(1))
    await sim.runUntil(() => first.runs.length === 1)
    c.work(second.run, { concurrency: 1 })
    await sim.run(500)
    let secondRunsAtAbort = -1
    first.runs[0]!.signal.addEventListener('abort', () => (secondRunsAtAbort = second.runs.length))
    sim.cutOff(all[1]!)
    await sim.runUntil(() => second.runs.length === 1)
    expect([secondRunsAtAbort, second.runs[0]!.token > first.runs[0]!.token]).toEqual([0, true])
    first.runs[0]!.end('late')
    sim.heal(all[1]!)
    await sim.settled(a.add(2))
    await sim.runUntil(() => first.runs.length === 2)
    expect(a.get(job.id)).toMatchObject({ state: 'running', by: 'c', stalls: 1 })
  })

  it('a job that crashes its process three times is marked failed, but jobs that ran alongside it are not', {
    tags: 'slow',
  }, async () => {
    await sim.settled(Promise.all(['good', 'poison', 'fine'].map((id) => a.add(id, { id }))))
    let process = all[1]!
    let kills = 0
    while (a.counts.waiting + a.counts.running > 0) {
      let isPoisoned = false
      process.cluster.queue('mails').work(({ data }) => {
        isPoisoned ||= data === 'poison'
        return sleep(data === 'poison' ? 100_000 : 1_000)
      })
      await sim.runUntil(() => isPoisoned || a.counts.waiting + a.counts.running === 0)
      if (!isPoisoned) break
      kills += 1
      await sim.kill(process)
      process = await sim.start('b')
      await sim.run(3_000)
    }
    expect([kills, a.counts.done]).toEqual([3, 2])
    expect(a.list('done', 1)).toMatchObject([{ id: 'good' }])
    expect(warnings.filter((text) => /^A job has failed.*poison/.test(text))).toHaveLength(1)
    expect(a.get('poison')).toMatchObject({
      state: 'failed',
      error: { message: 'its process ended 3 times while it ran' },
    })
  })
})

describe('schedules', () => {
  it('a queue schedule that every process sets adds one job per interval, and setting the schedule again does not delay the next job', {
    tags: 'slow',
  }, async () => {
    const ran: string[] = []
    a.work(({ id }) => void ran.push(id))
    const everywhere = () =>
      sim.settled(Promise.all([a, b, c].map((queue) => queue.schedule('digest', { everyMs: 2_000 }, 1))))
    await everywhere()
    await sim.run(1_500)
    await everywhere()
    await sim.run(5_000)
    const times = ran.map((id) => Number(id.replace('digest@', '')))
    expect(times.map((at) => at - times[0]!)).toEqual([0, 2_000, 4_000])
    expect(await sim.settled(Promise.all([b.unschedule('digest'), b.unschedule('digest')]))).toEqual([true, false])
    await sim.run(5_000)
    expect(ran).toHaveLength(3)
  })

  it('a recurring queue schedule keeps at most one job waiting while the queue has no worker', {
    tags: 'slow',
  }, async () => {
    await sim.settled(a.schedule('digest', { everyMs: 500 }, 1))
    await sim.run(5_000)
    expect(a.counts.waiting).toBe(1)
  })

  it("a queue schedule's custom next-date function runs in the process that set the schedule last, and in another process if that process dies", {
    tags: 'slow',
  }, async () => {
    const asked: string[] = []
    const ruleOf = (id: string) => ({ next: (after: Date) => (asked.push(id), new Date(after.getTime() + 1_000)) })
    a.work(() => {})
    await sim.settled(b.schedule('digest', ruleOf('b'), 1))
    await sim.settled(c.schedule('digest', ruleOf('c'), 1))
    await sim.run(300)
    asked.length = 0
    await sim.run(3_000)
    expect(new Set(asked)).toEqual(new Set(['c']))
    await sim.kill(all[2]!)
    await sim.runUntil(() => asked.includes('b'))
    const restarted = await sim.start('c')
    await sim.run(2_000)
    await sim.kill(all[1]!)
    await sim.run(10_000)
    const before = a.counts.done
    await sim.settled(restarted.cluster.queue('mails').schedule('digest', ruleOf('c'), 1))
    await sim.run(700)
    expect(a.counts.done).toBe(before + 1)
  })
})

it('queues use state version 2 while a member supports no later one, and switch to the newest version automatically once that member is upgraded', {
  tags: 'slow',
}, async () => {
  const versions = (): unknown[] => all.map(({ state }) => state.versionInForce)
  await sim.stop()
  const older = poseAsOlderRelease(['c'], 2)
  await start()
  await sim.run(3_000)
  await sim.settled(a.add(1))
  await sim.run(3_000)
  expect(versions()).toEqual([2, 2, 2])
  older.clear()
  await sim.run(3_000)
  expect(versions()).toEqual([7, 7, 7])
})

it("adding a cluster's first job fails with an error naming the member that blocks the state version upgrade by never announcing its supported versions", {
  tags: 'slow',
}, async () => {
  await sim.stop()
  poseAsOlderRelease(['c'], null)
  await start()
  await sim.run(3_000)
  await sim.kill(all[2]!)
  await sim.run(3_000)
  await expect(sim.settled(a.add(1))).rejects.toMatchObject({
    code: 'RAFT_VERSION',
    message: expect.stringContaining("and 'c' isn't running"),
  })
})

describe('cluster.write', () => {
  it('cluster.write either applies both a map change and a job insertion, or applies neither', {
    tags: 'slow',
  }, async () => {
    const { cluster } = all[0]!
    const order = () =>
      cluster.write((writes) => {
        writes.queue('mails').add('thanks')
        writes.map('orders').set('17', { pieces: 2 }, { ifVersion: 0 })
      })
    const [first, second] = await sim.settled(Promise.all([order(), order()]))
    expect([second, cluster.map('orders').get('17'), a.counts.waiting]).toEqual([null, { pieces: 2 }, 1])
    b.work(({ data }) => data)
    expect(await sim.settled(first![0]!.result())).toBe('thanks')
  })

  it.each<[string, (writes: any) => unknown]>([
    ['is async', async (writes) => writes.queue('mails').add(1)],
    ["changes 'k' of map 'm' twice", (writes) => [writes.map('m').set('k', 1), writes.map('m').delete('k')]],
    ['up to 1000 changes and jobs', (writes) => Array.from({ length: 1_001 }, () => writes.queue('mails').add(1))],
    ['the data of a job', (writes) => [writes.map('m').set('k', 1), writes.queue('mails').add(new Map())]],
  ])('an invalid cluster.write changes nothing and throws: %s', async (text, collect) => {
    await expect(all[0]!.cluster.write(collect)).rejects.toThrow(text)
    await sim.run(500)
    expect([a.counts.waiting, all[0]!.cluster.map('m').size]).toEqual([0, 0])
  })
})

it.each<[string, () => unknown]>([
  ['a job has no name', () => a.add('welcome', { to: 'ada' } as never)],
  ['add takes (data, options)', () => (a.add as any)('tick', {}, { attempts: 1 })],
  ['queue takes only a name', () => (all[0]!.cluster as any).queue('mails', { attempts: 1 })],
  ['write watch({ signal })', () => a.watch(AbortSignal.abort() as never)],
  ['watch takes no function', () => a.watch((() => {}) as never)],
  ['which has no worker', async () => sim.settled((await sim.settled(a.add(1))).result({ timeoutMs: 100 }))],
  ["unknown option of add 'delay': use delayMs", () => a.add(1, { delay: 5 } as never)],
  ['attempts is 0', () => a.add(1, { attempts: 0 })],
  ['delayMs is NaN', () => a.add(1, { delayMs: Number.NaN })],
  ['the id of the job is 17', () => a.add(1, { id: 17 as never })],
  ['may take 1000000', () => a.add('x'.repeat(1_000_000))],
  ["the first argument of work is './job.js'", () => a.work('./job.js' as never)],
  ['there is no such file', () => a.work(new URL('./none.js', import.meta.url))],
  ['up to 1000 jobs at a time', () => a.work(() => {}, { concurrency: 1_001 })],
  ['croner', () => a.schedule('s', '0 9 * * 1' as never, 1)],
  ['return a later Date', () => a.schedule('s', { next: (after) => after }, 1)],
  ['return a later Date', () => a.schedule('s', { next: (after) => (after.getTime() + 1) as never }, 1)],
  ['timeoutMs is -1', async () => (await sim.settled(a.add(1))).result({ timeoutMs: -1 })],
  ["list is given 'active'", () => a.list('active' as never)],
])('a misuse of the queue API throws a helpful error: %s', { tags: 'slow' }, async (text, call) => {
  await expect((async () => call())()).rejects.toThrow(text)
})
