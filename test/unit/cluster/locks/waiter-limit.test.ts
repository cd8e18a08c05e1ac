// The limit that a small heap puts on a process's waiting lock calls.
// @module-tag slow
import { expect, it, onTestFinished, vi } from 'vitest'
import { fitsInHeap } from '../../../../src/base/heap.js'
import { ClusterLocks } from '../../../../src/cluster/locks/lock.js'
import { EngineCluster } from '../engine-cluster.js'

vi.mock('../../../../src/base/heap.js', { spy: true })

/** Returns locks that measure the heap from the third waiter on. */
async function started({ fits }: { fits: boolean }) {
  vi.mocked(fitsInHeap).mockClear().mockReturnValue(fits)
  const sim = new EngineCluster(['a'])
  onTestFinished(() => sim.stop())
  const [own] = await sim.startAll()
  const locks = Object.assign(new ClusterLocks(own!.engine), { maxWaiters: 2 })
  return { sim, locks, lock: locks.lock('stock') }
}

it("a lock call beyond the process's count of waiters is refused while the heap is full, until a waiter has left", async () => {
  const { sim, locks, lock } = await started({ fits: false })
  const held = await sim.settled(lock.tryAcquire())
  const impatient = lock.run({ waitMs: 500 }, () => 'impatient').catch((error: Error) => error)
  const first = lock.run(() => 'first')
  await expect(sim.settled(lock.run(() => {}))).rejects.toMatchObject({
    code: 'RAFT_OVERLOADED',
    retryable: true,
    message: expect.stringMatching(/heap is nearly full: await some first, or raise --max-old-space-size/),
  })
  expect(await sim.settled(locks.lock('free').run({ waitMs: 0 }, () => 'did not wait'))).toBe('did not wait')
  expect(await sim.settled(impatient)).toMatchObject({ code: 'RAFT_TIMEOUT' })
  const second = lock.run(() => 'second')
  await sim.settled(held!.release())
  expect(await sim.settled(Promise.all([first, second]))).toEqual(['first', 'second'])
  expect(locks.waiterCount).toBe(0)
})

it('a burst of lock calls beyond the count of waiters runs in request order while the heap has space', async () => {
  const { sim, lock } = await started({ fits: true })
  const numbers = Array.from({ length: 503 }, (_, at) => at)
  const order: number[] = []
  const calls = numbers.map((number) => lock.run(() => order.push(number)))
  // The rest of the burst would be missing from a measurement during it.
  expect(fitsInHeap).not.toHaveBeenCalled()
  await sim.settled(Promise.all(calls))
  expect(order).toEqual(numbers)
  expect(fitsInHeap).toHaveBeenCalledTimes(2)
})

it('a full heap is measured again only after 5 s, and lock calls are then admitted if it has space', async () => {
  const { sim, locks, lock } = await started({ fits: false })
  await sim.settled(lock.tryAcquire())
  for (let count = 0; count < 10; count++) lock.run(() => {}).catch(() => {})
  await sim.run(5_000)
  expect([locks.waiterCount, vi.mocked(fitsInHeap).mock.calls.length]).toEqual([2, 1])
  vi.mocked(fitsInHeap).mockReturnValue(true)
  expect(await sim.settled(locks.lock('free').run(() => 'ran'))).toBe('ran')
})

it('lock calls of a burst beyond what any heap of this size holds are refused with one shared error', async () => {
  const { sim, locks, lock } = await started({ fits: false })
  const calls = Array.from({ length: 10_006 }, () => lock.run(() => {}).catch((error: unknown) => error))
  expect(locks.deferredCount).toBe(10_002)
  const [one, other] = (await sim.settled(Promise.all(calls))).slice(-2)
  expect(one).toMatchObject({ code: 'RAFT_OVERLOADED' })
  expect(other).toBe(one)
})
