// The limit that a small heap puts on a process's waiting lock calls.
// @module-tag slow
import { readFileSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ClusterLocks } from '../../../../src/cluster/locks/lock.js'
import { stubHeapLimit } from '../../../support/heap-limit.js'
import { EngineCluster } from '../engine-cluster.js'

vi.mock('node:v8', { spy: true })

/** Returns locks that allow two waiters. */
async function started() {
  const sim = new EngineCluster(['a'])
  onTestFinished(() => sim.stop())
  const [own] = await sim.startAll()
  const locks = Object.assign(new ClusterLocks(own!.engine), { maxWaiters: 2 })
  return { sim, engine: own!.engine, locks, lock: locks.lock('stock') }
}

it("a lock call beyond the process's count of waiters is refused until a waiter has left", async () => {
  const { sim, locks, lock } = await started()
  const held = await sim.settled(lock.tryAcquire())
  const impatient = lock.run({ waitMs: 500 }, () => 'impatient').catch((error: Error) => error)
  const first = lock.run(() => 'first')
  await expect(sim.settled(lock.run(() => {}))).rejects.toMatchObject({
    code: 'RAFT_OVERLOADED',
    retryable: true,
    message: expect.stringMatching(/^2 calls .* limit for its heap: await some first, or raise --max-old-space-size/),
  })
  expect(await sim.settled(locks.lock('free').run({ waitMs: 0 }, () => 'did not wait'))).toBe('did not wait')
  expect(await sim.settled(impatient)).toMatchObject({ code: 'RAFT_TIMEOUT' })
  const second = lock.run(() => 'second')
  await sim.settled(held!.release())
  expect(await sim.settled(Promise.all([first, second]))).toEqual(['first', 'second'])
  expect(locks.waiterCount).toBe(0)
})

it('the lock calls of a burst run in request order up to the limit, and the others share one error', async () => {
  const { sim, lock } = await started()
  const order: number[] = []
  const calls = [0, 1, 2, 3].map((number) => lock.run(() => order.push(number)).catch((error: unknown) => error))
  const [one, other] = (await sim.settled(Promise.all(calls))).slice(2)
  expect(order).toEqual([0, 1])
  expect(one).toMatchObject({ code: 'RAFT_OVERLOADED' })
  expect(other).toBe(one)
})

it.each([256, 512, 1024, 2048, 4096])('limits.md lists the waiting lock calls for a heap of %i MiB', async (heap) => {
  const { engine } = await started()
  stubHeapLimit(heap + 96)
  const page = readFileSync(new URL('../../../../docs/reference/limits.md', import.meta.url), 'utf8')
  const row = page.split('\n').findLast((line) => line.startsWith(`| ${heap} |`))
  expect(row).toContain(`| ${new ClusterLocks(engine).maxWaiters.toLocaleString('en-US')} |`)
})
