// The limit that a small heap puts on a process's waiting lock calls.
import { expect, it, onTestFinished } from 'vitest'
import { ClusterLocks } from '../../../../src/cluster/locks/lock.js'
import { EngineCluster } from '../engine-cluster.js'

it("a lock call beyond the process's limit of waiters is refused, until a waiter has left", async () => {
  const sim = new EngineCluster(['a'])
  onTestFinished(() => sim.stop())
  const [own] = await sim.startAll()
  const locks = Object.assign(new ClusterLocks(own!.engine), { maxWaiters: 2 })
  const lock = locks.lock('stock')
  const held = await sim.settled(lock.tryAcquire())
  const impatient = lock.run({ waitMs: 500 }, () => 'impatient').catch((error: Error) => error)
  const first = lock.run(() => 'first')
  await expect(sim.settled(lock.run(() => {}))).rejects.toMatchObject({
    code: 'RAFT_OVERLOADED',
    retryable: true,
    message: expect.stringMatching(/^2 calls of this process wait.*--max-old-space-size/),
  })
  expect(await sim.settled(locks.lock('free').run({ waitMs: 0 }, () => 'did not wait'))).toBe('did not wait')
  expect(await sim.settled(impatient)).toMatchObject({ code: 'RAFT_TIMEOUT' })
  const second = lock.run(() => 'second')
  await sim.settled(held!.release())
  expect(await sim.settled(Promise.all([first, second]))).toEqual(['first', 'second'])
  expect(locks.waiterCount).toBe(0)
})
