// Writes that exceed a log entry, during the events of test/feature-pairs.md.
// @module-tag slow
import { expect, it } from 'vitest'
import { storeOfState } from '../../../src/abstract-level/state/level-state.js'
import { lower } from '../../support/level-driver.js'
import { Application, HOUR_MS, IDS, largeBatch, range } from './application.js'

const valuesIn = async (app: Application, id: string): Promise<string[]> =>
  app.settled((await app.level(id)).values().all())

const whole = (value = 'value'): string[] => largeBatch(value).map(() => value)

/** Calls `action` as soon as the leader has an upload at that stage. */
function atStage<T>(app: Application, stage: 'open' | 'committed', action: () => T): Promise<Awaited<T>> {
  const store = storeOfState.get(app.state('a'))!
  return app.onApplied('a', () => store.catalog.header!.uploads.some((each) => each.stage === stage), action)
}

/** Commits a large batch, most of which can't be merged for lack of space. */
async function fillDisksDuringMerge(app: Application): Promise<void> {
  lower('stepKeys', 20)
  const db = await app.level('b')
  await app.settled(Promise.all([atStage(app, 'committed', () => app.fillDisks()), db.batch(largeBatch())]))
  await app.run(3_000)
}

// Feature pair: large writes, deployment
it('a large write succeeds although the leader is redeployed between its parts', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  await app.settled(Promise.all([atStage(app, 'open', () => app.of('a').close()), db.batch(largeBatch())]))
  await app.deploy()
  for (const id of IDS) expect(await valuesIn(app, id)).toEqual(whole())
})

// Feature pair: large writes, deployment
it('a large write whose own process closes between its parts is applied whole or rejected, and leaves no parts', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  const closed = atStage(app, 'open', () => app.of('b').close())
  const outcome = await app.settled(
    db.batch(largeBatch()).then(
      () => 'applied',
      (error) => error.outcome,
    ),
  )
  await app.settled(closed)
  await app.run(32_000)
  expect([
    ['applied', whole()],
    ['rejected', []],
  ]).toContainEqual([outcome, await valuesIn(app, 'a')])
  expect(app.state('a').stats().uploads).toBe(0)
})

// Feature pair: large writes, failing task
it('a large batch whose prewrite hook throws at the last operation writes nothing, and can be repeated', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  const batch = largeBatch()
  const hook = ({ key }: { key: string }): void => {
    if (key === batch.at(-1)!.key) throw new Error('of the hook')
  }
  db.hooks.prewrite.add(hook)
  await expect(app.settled(db.batch(batch))).rejects.toMatchObject({ cause: { message: 'of the hook' } })
  expect([await valuesIn(app, 'a'), app.state('a').stats().uploads]).toEqual([[], 0])
  db.hooks.prewrite.delete(hook)
  await app.settled(db.batch(batch))
  expect(await valuesIn(app, 'a')).toEqual(whole())
})

// Feature pair: large writes, skewed clock
it("a large write succeeds although its writer's clock is an hour slow, and a leader with a fast clock takes over", async () => {
  const app = await Application.start()
  Object.assign(app.skewMs, { b: -HOUR_MS, c: HOUR_MS })
  const db = await app.level('b')
  const transferred = atStage(app, 'open', () => app.of('a').node.transferLeadership('c'))
  await app.settled(Promise.all([transferred, db.batch(largeBatch(), { ttlMs: 5_000 })]))
  await app.run(4_000)
  for (const id of IDS) expect(await valuesIn(app, id)).toEqual(whole())
  await app.run(1_500)
  expect(await valuesIn(app, 'b')).toEqual([])
})

// Feature pair: large writes, burst
it('a burst of large writes to the same keys from every process succeeds, and no read sees a mixture', async () => {
  const app = await Application.start()
  const dbs = [await app.level('a'), await app.level('b'), await app.level('c')]
  const reads = dbs.flatMap((db, writer) =>
    range(3).map((round) => db.batch(largeBatch(`${writer}/${round}`)).then(() => db.values().all())),
  )
  for (const values of await app.settled(Promise.all(reads))) expect(values).toEqual(whole(values[0]))
  await app.until(() => IDS.every((id) => app.state(id).stats().uploads === 0))
  expect([whole('0/2'), whole('1/2'), whole('2/2')]).toContainEqual(await valuesIn(app, 'a'))
})

// Feature pair: large writes, restored backup
it('a backup that was taken between the parts of a large write restores none of it, and the parts are deleted', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  const cut = atStage(app, 'open', () => app.cutOff('b'))
  db.batch(largeBatch()).catch(() => {})
  await app.settled(cut)
  await app.restore(await app.backUp(), 1_000)
  expect([await valuesIn(app, 'a'), app.state('a').stats().uploads]).toEqual([[], 1])
  await app.run(32_000)
  expect([await valuesIn(app, 'a'), app.state('a').stats().uploads]).toEqual([[], 0])
})

// Feature pair: large writes, full budget
it('a large write that fills the disks stays readable, and is merged once there is space', async () => {
  const app = await Application.start()
  await fillDisksDuringMerge(app)
  expect([await valuesIn(app, 'c'), app.state('c').stats().uploads]).toEqual([whole(), 1])
  app.freeDisks()
  await app.run(3_000)
  expect([await valuesIn(app, 'c'), app.state('c').stats().uploads]).toEqual([whole(), 0])
})

// Feature pair: large writes, full budget
it("clear frees the space of a large write that can't be merged because the disks are full", async () => {
  const app = await Application.start()
  await fillDisksDuringMerge(app)
  const before = await app.backUp()
  await app.settled((await app.level('b')).clear())
  expect(await valuesIn(app, 'c')).toEqual([])
  expect((await app.backUp()).length).toBeLessThan(before.length / 10)
})

// Feature pair: large writes, full budget
it('consecutive large batches of deletions succeed while the disks are full', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  await app.settled(db.batch(largeBatch()))
  await app.until(() => app.state('b').stats().uploads === 0)
  app.fillDisks()
  lower('stepKeys', 10)
  const deletions = largeBatch().map(({ key }) => ({ type: 'del', key }) as const)
  await app.settled(db.batch(deletions.slice(0, 100)).then(() => db.batch(deletions.slice(100))))
  expect(await valuesIn(app, 'c')).toEqual([])
})

// Feature pair: large writes, full budget
it("a large batch of deletions that follows a write which can't be merged is refused with the way out", async () => {
  const app = await Application.start()
  await fillDisksDuringMerge(app)
  const refused = (await app.level('b')).batch(largeBatch().map(({ key }) => ({ type: 'del', key })))
  const message = expect.stringContaining('clear or smaller batches')
  await expect(app.settled(refused)).rejects.toMatchObject({ code: 'LEVEL_NO_SPACE', outcome: 'rejected', message })
})
