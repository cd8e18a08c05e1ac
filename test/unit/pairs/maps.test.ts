// Maps during the events of test/feature-pairs.md.
// @module-tag slow
import { expect, it } from 'vitest'
import { Application, HOUR_MS, IDS, range } from './application.js'

// Feature pair: maps, deployment
it('map updates that are in flight while the leader is redeployed apply once each, and a watcher sees them all', async () => {
  const app = await Application.start()
  const map = app.of('c').map<number>('counters')
  const seen: unknown[] = []
  const watching = (async () => {
    for await (const change of map.watch()) if (seen.push(change) === 100) return
  })()
  const counting = (async () => {
    for (const _ of range(100)) await map.update('visits', (count = 0) => count + 1)
  })()
  await app.deploy(['a', 'b'])
  await app.settled(Promise.all([counting, watching]))
  await app.deploy(['c'])
  expect(seen).toMatchObject(range(100).map((at) => ({ value: at + 1 })))
  expect(IDS.map((id) => app.of(id).map('counters').get('visits'))).toEqual([100, 100, 100])
})

// Feature pair: maps, skewed clock
it('a map key expires at the same time in processes whose clocks are an hour fast and an hour slow', async () => {
  const app = await Application.start()
  Object.assign(app.skewMs, { b: HOUR_MS, c: -HOUR_MS })
  const values = () => IDS.map((id) => app.of(id).map('codes').get('ada'))
  await app.settled(app.of('c').map('codes').set('ada', 1, { ttlMs: 5_000 }))
  await app.makeLeader('b')
  await app.run(4_000)
  expect(values()).toEqual([1, 1, 1])
  await app.run(1_500)
  expect(values()).toEqual([undefined, undefined, undefined])
})

// Feature pair: maps, full budget
it('a full map refuses a new key, still accepts an update of the same size, and accepts the key after a deletion', async () => {
  const app = await Application.start({ memoryBytes: 200_000 })
  const map = app.of('b').map<string>('settings')
  await app.settled(map.set('mode', 'day'))
  await app.fillMemory()
  await expect(app.settled(map.set('new', 'x'.repeat(100)))).rejects.toMatchObject({
    code: 'RAFT_OVERLOADED',
    outcome: 'rejected',
  })
  await app.settled(map.update('mode', () => 'off'))
  await app.settled(app.of('b').map('ballast').delete('0'))
  await app.settled(map.set('new', 'x'.repeat(100)))
  expect([map.get('mode'), map.size]).toEqual(['off', 2])
})

// Feature pair: maps, skewed clock
it('after sync, a process that has just restarted with a fast clock reads a map key whose ttlMs has not passed', async () => {
  const app = await Application.start()
  app.skewMs.b = 60_000
  await app.settled(app.of('a').map('codes').set('ada', 1, { ttlMs: 30_000 }))
  const seen: unknown[] = []
  await app.runEverywhere(async (cluster) => {
    await cluster.sync()
    seen.push(cluster.map('codes').get('ada'))
  })
  await app.deploy(['b'])
  expect(seen).toEqual([1, 1, 1, 1])
})
