// Locks during the events of test/feature-pairs.md.
// @module-tag slow
import { expect, it } from 'vitest'
import { ALIVE_MS, Application, IDS, range } from './application.js'

// Feature pair: locks, burst
it('a burst of 300 calls for one lock runs each task alone, with rising tokens, and costs no other holder its lock', async () => {
  const app = await Application.start()
  const other = await app.settled(app.of('b').lock('other').tryAcquire())
  const steps: number[] = []
  const task = async ({ token }: { token: number }): Promise<void> => {
    steps.push(token)
    await new Promise<void>((resolve) => app.clock.schedule(app.clock.now() + 20, resolve))
    steps.push(token)
  }
  const calls = Promise.all(IDS.flatMap((id) => range(100).map(() => app.of(id).lock('door').run(task))))
  await app.run(2 * ALIVE_MS)
  await app.settled(calls)
  expect(steps).toEqual(steps.toSorted((one, next) => one - next))
  expect([new Set(steps).size, other?.signal.aborted]).toEqual([300, false])
})

// Feature pair: locks, restored backup
it('a lock that was held in a backup becomes free after the restore, with a token above those that were lost', async () => {
  const app = await Application.start()
  const held = await app.settled(app.of('b').lock('door').tryAcquire())
  const backup = await app.backUp()
  await app.settled(held!.release())
  const lost = await app.settled(app.of('c').lock('door').tryAcquire())
  const restored = await app.restore(backup, 60_000)
  expect(await app.settled(restored.lock('door').run(({ token }) => token))).toBeGreaterThan(lost!.token)
})

// Feature pair: locks, full budget
it('a lock is acquired and passed on while the memory budget and the disks are full', async () => {
  const app = await Application.start({ memoryBytes: 200_000 })
  await app.fillMemory()
  app.fillDisks()
  const calls = IDS.map((id) =>
    app
      .of(id)
      .lock('cleanup')
      .run(() => id),
  )
  expect(await app.settled(Promise.all(calls))).toEqual(IDS)
})
