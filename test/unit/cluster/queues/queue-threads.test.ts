// The threads of one worker, on a manual clock: their starts, and their messages to the main thread.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { failureOf } from '../../../../src/cluster/queues/job-error.js'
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

function threadsOf(source: string) {
  const clock = new TestClock()
  const lines: { readonly text: string; readonly retryMs?: number }[] = []
  const record = (fields: object, text: string): void => void lines.push({ ...fields, text })
  const logger = { debug() {}, info() {}, warn: record, error: record }
  const threads = new Threads(urlOf(source), { clock, logger, fields: {} })
  onTestFinished(() => threads.close())
  const until = (condition: () => boolean): Promise<void> =>
    new Promise((resolve) => {
      threads.onChange = () => void (condition() && resolve())
      threads.onChange()
    })
  return { threads, clock, lines, until, idle: () => until(() => threads.prepare(1)) }
}

async function failureInThread(expression: string) {
  const { threads, idle } = threadsOf(`export default () => { throw ${expression} }`)
  await idle()
  const job = { id: 'x', data: null, attempt: 1, token: 1, signal: new AbortController().signal, progress() {} }
  return await threads.run(job).then(() => null, failureOf)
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

it('a thread that starts slowly is logged once, and is used when it has loaded', async () => {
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
  const sim = new EngineCluster(['a'])
  onTestFinished(() => sim.stop())
  const [own] = await sim.startAll()
  const queue = own!.cluster.queue('work')
  // Threads run in real time, so the clock is paused while they work.
  const untilEnded = async (id: string): Promise<void> => {
    while (queue.get(id)?.endedAt === undefined) await sim.run(0)
  }
  const { source, open } = gatedModule()
  open()
  await sim.settled(queue.add('exit', { id: 'first', attempts: 1 }))
  await sim.settled(queue.add(null, { id: 'second', attempts: 1, timeoutMs: 100 }))
  queue.work(urlOf(source), { concurrency: 1 })
  await untilEnded('first')
  await sim.run(20_000)
  expect(queue.get('second')?.state).toBe('running')
  open()
  await untilEnded('second')
  expect(queue.get('second')).toMatchObject({ state: 'done', failures: 0 })
})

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
  ["{ status: 429, body: 'quota', headers: { key: 'hunter2' }, close() {} }", 'status: 429, body: quota'],
  ['Object.create(null)', 'the thrown value has no message'],
  ['new TypeError()', 'TypeError'],
  ["'text'", 'text'],
])('a job in a thread that throws %s fails with the message "%s"', async (expression, message) => {
  expect((await failureInThread(expression))?.error).toBe(message)
})

it('progress reports from a tight loop in a worker thread are throttled, and the last one is delivered', async () => {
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
