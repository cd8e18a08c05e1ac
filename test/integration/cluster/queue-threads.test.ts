// Jobs in real worker threads, in a cluster of one process.
// @module-tag slow
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster, type Queue } from 'helios-raft/cluster'
import { expect, it, onTestFinished } from 'vitest'
import { bySize } from '../../support/test-size.js'
import { tempDirectory } from '../../support/temp-directory.js'

const JOBS = new URL('./queue-threads.mjs', import.meta.url)

async function opened(aliveMs = 10_000) {
  let tell: (line: string) => void = () => {}
  const logged = new Promise<string>((resolve) => (tell = resolve))
  const logger = {
    debug() {},
    info() {},
    warn() {},
    error: (fields: object, text: string) => tell(`${text} ${JSON.stringify(fields)}`),
  }
  const node = { logger, heartbeatIntervalMs: 20 }
  const cluster = await openCluster({
    id: 'a',
    storage: memoryStorage(),
    transport: new MemoryNetwork().transport('a'),
    aliveMs,
    node,
  })
  onTestFinished(() => cluster.close())
  return { cluster, queue: cluster.queue<object, unknown>('work'), logged }
}

const resultOf = async (queue: Queue<object, unknown>, data: object, options = {}): Promise<unknown> =>
  (await queue.add(data, { attempts: 1, ...options })).result()

it('a job runs in a worker thread, and its result or error is returned', async () => {
  const { queue } = await opened()
  queue.work(JOBS, { concurrency: 1 })
  expect(await resultOf(queue, { echo: Uint8Array.of(1) }, { id: 'x' })).toEqual({
    id: 'x',
    echo: Uint8Array.of(1),
    isMainThread: false,
  })
  await expect(resultOf(queue, { refuse: 'no such user' }, { attempts: 5 })).rejects.toMatchObject({
    cause: { message: 'no such user', stack: expect.stringContaining('queue-threads.mjs') },
  })
  await expect(resultOf(queue, { opens: true })).rejects.toThrow('openCluster is called in the thread of a job')
  await expect(resultOf(queue, { exit: 3 })).rejects.toThrow('its thread ended with exit code 3')
  expect(await resultOf(queue, { echo: 'in a new thread' })).toMatchObject({ echo: 'in a new thread' })
})

it("a threaded job still succeeds if its progress and result can't be copied out of its worker thread, but result() rejects", async () => {
  const { queue } = await opened()
  queue.work(JOBS, { concurrency: 1 })
  await expect(resultOf(queue, { uncloneable: true }, { id: 'x' })).rejects.toThrow(
    'its result could not be stored: what the job returned cannot leave its thread',
  )
  expect(queue.get('x')).toMatchObject({ state: 'done', failures: 0 })
})

it('a CPU-bound job in a thread can report progress and see that it was cancelled', async () => {
  const { queue } = await opened()
  queue.work(JOBS, { concurrency: 1 })
  const changes = queue.watch()
  const { id } = await queue.add({ computeMs: 600_000, looks: true })
  for await (const { progress } of changes) if (progress === 'computing') break
  await queue.cancel(id)
  // The thread was reused: a terminated one would have lost its count.
  expect(await resultOf(queue, { count: true })).toBe(2)
})

it('the process keeps its locks while a thread computes for longer than aliveMs', { timeout: 60_000 }, async () => {
  const { aliveMs, computeMs } = bySize({
    quick: { aliveMs: 2_000, computeMs: 2_500 },
    full: { aliveMs: 10_000, computeMs: 15_000 },
  })
  const { cluster, queue } = await opened(aliveMs)
  queue.work(JOBS)
  await cluster.lock('stock').run(async ({ signal, token }) => {
    expect(await resultOf(queue, { computeMs })).toBe('computed')
    expect([signal.aborted, cluster.lock('stock').holder?.token]).toEqual([false, token])
  })
})

it.runIf(bySize({ quick: false, full: true }))(
  'a worker thread whose job times out and ignores its abort signal is terminated, so the next job can run',
  async () => {
    const { queue } = await opened()
    queue.work(JOBS, { concurrency: 1 })
    await expect(resultOf(queue, { computeMs: 600_000 }, { timeoutMs: 100 })).rejects.toThrow('timeoutMs of 100')
    expect(await resultOf(queue, { count: true })).toBe(1)
  },
  60_000,
)

it('a worker whose module has no default export takes no jobs, and logs why', async () => {
  const directory = tempDirectory('helios-threads-')
  const { cluster, queue, logged } = await opened()
  await writeFile(join(directory, 'job.mjs'), 'export function run() {}')
  const { id } = await queue.add({})
  queue.work(pathToFileURL(join(directory, 'job.mjs')))
  expect(await logged).toMatch(/could not be loaded.*its default export is not a function/)
  expect([queue.get(id)?.failures, cluster.queues()[0]?.capacity]).toEqual([0, 0])
})
