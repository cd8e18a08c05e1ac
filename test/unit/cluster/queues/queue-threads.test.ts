// The threads of one worker, on a manual clock: their starts, and their messages to the main thread.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { failureOf } from '../../../../src/cluster/queues/job-error.js'
import { Thread } from '../../../../src/cluster/queues/thread.js'
import { Threads } from '../../../../src/cluster/queues/threads.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { TestClock } from '../../../support/test-cluster.js'
import { EngineCluster } from '../engine-cluster.js'

const STEPS = 200_000
const MODULE = `export default ({ data, progress }) => {
  for (let step = 1; step <= data; step++) progress(step)
  return new Promise(() => {})
}`

const urlOf = (source: string): URL => new URL(`data:text/javascript,${encodeURIComponent(source)}`)

/** Returns a module that loads only after `open` is called. The job `exit` ends its thread, and closes the gate again. */
function gatedModule() {
  const gate = join(tempDirectory('helios-threads-'), 'gate')
  writeFileSync(gate, '')
  const source = `import { existsSync, writeFileSync } from 'node:fs'
while (existsSync(${JSON.stringify(gate)})) await new Promise((resolve) => setTimeout(resolve, 5))
export default ({ data }) => {
  if (data !== 'exit') return
  writeFileSync(${JSON.stringify(gate)}, '')
  process.exit()
}`
  return { source, open: () => rmSync(gate) }
}

function threadsOf(source: string, concurrency = 1) {
  const clock = new TestClock()
  const lines: { readonly text: string; readonly retryMs?: number }[] = []
  const record = (fields: object, text: string): void => void lines.push({ ...fields, text })
  const logger = { debug() {}, info() {}, warn: record, error: record }
  const threads = new Threads(urlOf(source), { clock, logger, concurrency, fields: {} })
  onTestFinished(() => threads.close())
  const until = (condition: () => boolean): Promise<void> =>
    new Promise((resolve) => {
      threads.onChange = () => void (condition() && resolve())
      threads.onChange()
    })
  return { threads, clock, lines, until, idle: () => until(() => threads.prepare(1)) }
}

const jobOf = (data: unknown = null) => ({
  id: 'x',
  data,
  attempt: 1,
  token: 1,
  signal: new AbortController().signal,
  progress() {},
})

async function failureInThread(expression: string) {
  const { threads, idle } = threadsOf(`export default () => { throw ${expression} }`)
  await idle()
  return await threads.run(jobOf()).then(() => null, failureOf)
}

/** Records the threads that are started. Those that `hangs` selects, by their number from 1, never finish loading. */
function spyOnLoads(hangs: (count: number) => boolean = () => false) {
  const { load } = Thread.prototype
  const spy = vi.spyOn(Thread.prototype, 'load')
  spy.mockImplementation(function (this: Thread, module) {
    return hangs(spy.mock.calls.length) ? new Promise(() => {}) : load.call(this, module)
  })
  onTestFinished(() => spy.mockRestore())
  return spy
}

async function startedQueue() {
  const sim = new EngineCluster(['a'])
  onTestFinished(() => sim.stop())
  const [own] = await sim.startAll()
  const { cluster } = own!
  const queue = cluster.queue('work')
  // Threads run in real time, so the clock is paused while they work.
  const untilEnded = async (id: string): Promise<void> => {
    while (queue.get(id)?.endedAt === undefined) await sim.run(0)
  }
  return { sim, cluster, queue, untilEnded }
}

it('the backoff of a module that keeps failing to load doubles up to a minute, and closing ends it', {
  tags: 'slow',
}, async () => {
  const { threads, clock, lines, until } = threadsOf("throw new Error('no database')")
  threads.prepare(1)
  for (let count = 1; count <= 8; count++) {
    await until(() => lines.length === count)
    expect([threads.prepare(1), threads.capacity]).toEqual([false, 0])
    if (count < 8) await clock.run(lines.at(-1)!.retryMs)
  }
  expect(lines.map(({ retryMs }) => retryMs! / 1_000)).toEqual([1, 2, 4, 8, 16, 32, 60, 60])
  threads.close()
  expect(clock.timerCount).toBe(0)
})

it('a rejection that a module leaves unhandled while it loads counts as a failed load', async () => {
  const { threads, lines, until } = threadsOf("Promise.reject(new Error('no database')); export default () => {}")
  threads.prepare(1)
  await until(() => lines.length > 0)
  expect(lines).toMatchObject([{ text: expect.stringContaining('could not be loaded'), reason: 'no database' }])
})

it('a thread that starts slowly is logged once, and is used when it has loaded', { tags: 'slow' }, async () => {
  const { source, open } = gatedModule()
  const { threads, clock, lines, idle } = threadsOf(source)
  threads.prepare(1)
  await clock.run(9_999)
  expect(lines).toEqual([])
  await clock.run(3_600_000)
  open()
  await idle()
  expect(lines).toEqual([{ text: expect.stringContaining('still loading after 10 s') }])
})

it("a job's timeoutMs starts only when its thread has loaded the module", { tags: 'slow' }, async () => {
  const { sim, queue, untilEnded } = await startedQueue()
  const { source, open } = gatedModule()
  open()
  await sim.settled(queue.add('exit', { id: 'first', attempts: 1 }))
  await sim.settled(queue.add(null, { id: 'second', attempts: 1, timeoutMs: 100 }))
  queue.work(urlOf(source), { concurrency: 1 })
  await untilEnded('first')
  await sim.run(9_000)
  expect(queue.get('second')?.state).toBe('running')
  open()
  await untilEnded('second')
  expect(queue.get('second')).toMatchObject({ state: 'done', failures: 0 })
})

it('a job that waits for a hung load returns to the queue after 10 s, and runs in another thread', {
  tags: 'slow',
}, async () => {
  spyOnLoads((count) => count === 2)
  const { sim, cluster, queue, untilEnded } = await startedQueue()
  await sim.settled(queue.add('exit', { id: 'first', attempts: 1 }))
  await sim.settled(queue.add(null, { id: 'second', attempts: 1 }))
  queue.work(urlOf("export default ({ data }) => void (data === 'exit' && process.exit())"), { concurrency: 1 })
  await untilEnded('first')
  await sim.run(10_500)
  expect([queue.get('second')?.state, cluster.queues()[0]?.capacity]).toEqual(['waiting', 0])
  await sim.run(1_000)
  await untilEnded('second')
  expect(queue.get('second')).toMatchObject({ state: 'done', failures: 0, stalls: 0 })
})

it('a hung load is replaced once a later load has succeeded', async () => {
  const loads = spyOnLoads((count) => count === 1)
  const { threads, clock, until } = threadsOf(MODULE, 2)
  threads.prepare(1)
  await clock.run(11_000)
  await until(() => threads.capacity >= 2)
  threads.run(jobOf(0)).catch(() => {})
  await until(() => threads.prepare(2))
  expect([loads.mock.calls.length, clock.timerCount]).toEqual([3, 0])
})

it('while every load hangs, a thread is added every 5 minutes, up to twice the concurrency plus two', async () => {
  const loads = spyOnLoads(() => true)
  const { threads, clock } = threadsOf(MODULE)
  threads.prepare(1)
  const counts = []
  for (const ms of [10_999, 1, 299_999, 1, 300_000, 3_600_000]) {
    await clock.run(ms)
    counts.push(loads.mock.calls.length)
  }
  expect(counts).toEqual([1, 2, 2, 3, 4, 4])
})

it('when a slow load and the extra one both succeed, only as many threads as the concurrency remain', {
  tags: 'slow',
}, async () => {
  const loads = spyOnLoads()
  const ends = vi.spyOn(Thread.prototype, 'end')
  onTestFinished(() => ends.mockRestore())
  const { source, open } = gatedModule()
  const { threads, clock, idle } = threadsOf(source)
  threads.prepare(1)
  await clock.run(180_000)
  open()
  await Promise.all(loads.mock.results.map(({ value }) => value))
  await idle()
  expect([loads.mock.calls.length, ends.mock.calls.length]).toEqual([2, 1])
})

it.each([
  ['node:domain', "import 'node:domain'; process.on('uncaughtException', exitIfAlone(2))"],
  ['a listener that defers to others', "process.on('uncaughtException', exitIfAlone(1))"],
  ['no listener', ''],
])("with %s, an uncaught error ends its thread, is logged, and is the job's reason", async (_, setup) => {
  const { threads, lines, idle } = threadsOf(`${setup}
function exitIfAlone(count) {
  return () => process.listenerCount('uncaughtException') === count && setImmediate(() => process.exit(1))
}
export default () => new Promise(() => setImmediate(() => { throw new Error('bad JSON') }))`)
  await idle()
  expect(await threads.run(jobOf()).catch(failureOf)).toMatchObject({ error: 'bad JSON' })
  expect(lines).toMatchObject([{ reason: 'bad JSON' }])
})

it("an uncaught error that the module handles leaves its thread running, and isn't the reason of a later exit", async () => {
  const { threads, idle } =
    threadsOf(`export default ({ data }) => data === 'exit' ? process.exit(3) : new Promise((resolve) => {
  process.once('uncaughtException', () => resolve('handled'))
  setImmediate(() => { throw new Error('bad JSON') })
})`)
  await idle()
  expect(await threads.run(jobOf())).toBe('handled')
  expect(await threads.run(jobOf('exit')).catch(failureOf)).toMatchObject({
    error: 'its thread ended with exit code 3',
    stack: expect.stringContaining('[cause]: Error: bad JSON'),
  })
})

it.each([
  ['a forgotten await', "Promise.reject(new Error('late'))"],
  ['a process.nextTick callback', "process.nextTick(() => { throw new Error('late') })"],
])(
  'when %s ends a thread, its job keeps its result, and the next job loses no attempt',
  { tags: 'slow' },
  async (_, mistake) => {
    const { sim, queue, untilEnded } = await startedQueue()
    const gate = join(tempDirectory('helios-threads-'), 'gate')
    writeFileSync(gate, '')
    // The dying thread is held until it has been given the next job.
    const source = `import { existsSync } from 'node:fs'
process.on('uncaughtExceptionMonitor', () => { while (existsSync(${JSON.stringify(gate)})); })
export default async ({ id }) => { if (id === 'first') ${mistake} }`
    await sim.settled(queue.add(null, { id: 'first', attempts: 1 }))
    await sim.settled(queue.add(null, { id: 'second', attempts: 1 }))
    const runs = vi.spyOn(Thread.prototype, 'run')
    onTestFinished(() => runs.mockRestore())
    queue.work(urlOf(source), { concurrency: 1 })
    while (runs.mock.calls.length < 2) await sim.run(0)
    rmSync(gate)
    await untilEnded('second')
    expect([queue.get('first')?.state, queue.get('second')?.state]).toEqual(['done', 'done'])
  },
)

it("a thread's error keeps the codes and messages of its causes, despite cycles, getters and functions", async () => {
  const failure = await failureInThread(`(() => {
    const refused = Object.assign(new Error('refused'), { code: 'ECONNREFUSED', password: 'hunter' + 2, close() {} })
    const error = new Error('fetch failed', { cause: new AggregateError([refused, 'timed out'], 'all failed') })
    refused.cause = error
    return Object.defineProperty(error, 'code', { get() { throw new Error('getter') } })
  })()`)
  expect(failure?.error).toBe('fetch failed')
  expect(failure?.stack?.split('\n').slice(-3)).toEqual([
    '[cause]: AggregateError: all failed',
    '[cause][errors][0]: Error: ECONNREFUSED: refused',
    '[cause][errors][1]: timed out',
  ])
  expect(failure?.stack).not.toContain('hunter2')
})

it.each([
  ["{ status: 429, apiKey: 'hunter2', headers: { key: 'hunter2' }, close() {} }", 'status: 429'],
  ['Object.create(null)', 'the thrown value has no message'],
  ['new TypeError()', 'TypeError'],
  ["'text'", 'text'],
  ["{ statusCode: 400, message: ['no email', 'no name'] }", 'no email,no name'],
])('a job in a thread that throws %s fails with the message "%s"', async (expression, message) => {
  expect((await failureInThread(expression))?.error).toBe(message)
})

it('progress reports from a tight loop in a worker thread are throttled, and the last one is delivered', {
  tags: 'slow',
}, async () => {
  const { threads, idle } = threadsOf(MODULE)
  await idle()
  let heard = 0
  await new Promise<void>((resolve, reject) => {
    const progress = (step: unknown): void => {
      heard += 1
      if (step === STEPS) resolve()
    }
    const { signal } = new AbortController()
    threads.run({ id: 'x', data: STEPS, attempt: 1, token: 1, signal, progress }).catch(reject)
  })
  expect(heard).toBeLessThan(STEPS / 20)
})
