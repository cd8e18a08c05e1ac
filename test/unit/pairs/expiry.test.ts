// Keys with `ttlMs`, in a map and in the Level database, during the events of test/feature-pairs.md.
// @module-tag slow
import { expect, it } from 'vitest'
import { Application, HOUR_MS, IDS } from './application.js'

const KEPT = ['value', 'value']
const EXPIRED = [undefined, undefined]

async function putInBoth(app: Application, key: string, ttlMs: number): Promise<void> {
  const map = app.of('a').map('codes')
  const db = await app.level('a')
  await app.settled(Promise.all([map.set(key, 'value', { ttlMs }), db.put(key, 'value', { ttlMs })]))
}

async function readBoth(app: Application, key: string, id = 'a'): Promise<unknown[]> {
  return [app.of(id).map('codes').get(key), await app.settled((await app.level(id)).get(key))]
}

// Feature pair: expiry, deployment
it('a deployment neither shortens nor extends the ttlMs of a key', async () => {
  const app = await Application.start()
  const endsAt = app.clock.now() + 20_000
  await putInBoth(app, 'ada', 20_000)
  await app.deploy(IDS, () => app.run(2_000))
  await app.run(endsAt - 400 - app.clock.now())
  for (const id of IDS) expect(await readBoth(app, 'ada', id)).toEqual(KEPT)
  await app.run(800)
  for (const id of IDS) expect(await readBoth(app, 'ada', id)).toEqual(EXPIRED)
})

// Feature pair: expiry, failing task
it('an update whose function throws leaves a key its value and its expiry', async () => {
  const app = await Application.start()
  await putInBoth(app, 'ada', 3_000)
  await app.run(2_000)
  const fail = (): never => {
    throw new Error('of the task')
  }
  await expect(app.settled(app.of('b').map('codes').update('ada', fail))).rejects.toThrow('of the task')
  await expect(app.settled((await app.level('b')).update('ada', fail, { ttlMs: HOUR_MS }))).rejects.toThrow(
    'of the task',
  )
  expect(await readBoth(app, 'ada')).toEqual(KEPT)
  await app.run(1_200)
  expect(await readBoth(app, 'ada')).toEqual(EXPIRED)
})

// Feature pair: expiry, restored backup
it('after a restore, the first read omits a key that has expired since the backup, and another key keeps its deadline', async () => {
  const app = await Application.start()
  const endsAt = app.clock.now() + HOUR_MS + 10_000
  await putInBoth(app, 'long', HOUR_MS + 10_000)
  await putInBoth(app, 'short', 60_000)
  await app.restore(await app.backUp(), HOUR_MS)
  expect(await readBoth(app, 'short')).toEqual(EXPIRED)
  await app.run(endsAt - 400 - app.clock.now())
  expect(await readBoth(app, 'long')).toEqual(KEPT)
  await app.run(800)
  expect(await readBoth(app, 'long')).toEqual(EXPIRED)
})

// Feature pair: expiry, full budget
it('keys expire on time while the memory budget and the disks are full', async () => {
  const app = await Application.start({ memoryBytes: 200_000 })
  const endsAt = app.clock.now() + 10_000
  await putInBoth(app, 'ada', 10_000)
  await app.fillMemory()
  app.fillDisks()
  expect(await readBoth(app, 'ada')).toEqual(KEPT)
  await app.run(endsAt + 400 - app.clock.now())
  expect(await readBoth(app, 'ada')).toEqual(EXPIRED)
})
