// Change feeds during the events of test/feature-pairs.md.
// @module-tag slow
import type { LevelChange, ReplicatedLevel } from 'helios-raft/abstract-level'
import { expect, it } from 'vitest'
import { Application, HOUR_MS, largeBatch, range } from './application.js'

/** Reads at least `count` operations, as in "put key". */
async function take(feed: AsyncIterable<LevelChange<string, string>>, count: number): Promise<string[]> {
  const seen: string[] = []
  for await (const { operations } of feed) {
    if (seen.push(...operations.map(({ type, key }) => `${type} ${key}`)) >= count) break
  }
  return seen
}

async function cursorOf(db: ReplicatedLevel): Promise<string> {
  const snapshot = db.snapshot()
  return snapshot.cursor().finally(() => snapshot.close())
}

// Feature pair: feeds, deployment
it('a feed continues while other processes are redeployed, and resumes from its cursor after its own restart', async () => {
  const app = await Application.start()
  const db = await app.level('c')
  const live = take(db.changes(), 2)
  await app.deploy(['a', 'b'], (id) => app.settled(db.put(id, '')))
  expect(await app.settled(live)).toEqual(['put a', 'put b'])
  const after = await app.settled(cursorOf(db))
  const writer = await app.level('a')
  await app.deploy(['c'], (id) => app.settled(writer.put(id, '')))
  const resumed = take((await app.level('c')).changes({ after }), 2)
  await app.settled(writer.del('a'))
  expect(await app.settled(resumed)).toEqual(['put c', 'del a'])
})

// Feature pair: feeds, failing task
it('a feed whose consumer throws disturbs no other feed, and repeats the failed change from the last cursor', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  let after = await app.settled(cursorOf(db))
  const other = take(db.changes(), 3)
  const failure = (async () => {
    for await (const { operations, cursor } of db.changes({ after })) {
      if (operations[0]!.key === '1') throw new Error('of the consumer')
      after = cursor
    }
  })().catch(String)
  for (const at of range(3)) await app.settled(db.put(`${at}`, ''))
  expect(await app.settled(failure)).toBe('Error: of the consumer')
  expect(await app.settled(other)).toEqual(['put 0', 'put 1', 'put 2'])
  expect(await app.settled(take(db.changes({ after }), 2))).toEqual(['put 1', 'put 2'])
})

// Feature pair: feeds, skewed clock; expiry, skewed clock
it.each([HOUR_MS, -HOUR_MS])(
  'a feed in a process whose clock is off by %i ms outlasts a quiet period, and reports an expiry on time',
  async (skewMs) => {
    const app = await Application.start()
    const db = await app.level('b', { timeoutMs: 2_000 })
    const seen = take(db.changes(), 2)
    app.skewMs.b = skewMs
    const putAt = app.clock.now()
    await app.settled(db.put('code', '', { ttlMs: 8_000 }))
    expect(await app.settled(seen)).toEqual(['put code', 'del code'])
    expect(app.clock.now() - putAt).toBeCloseTo(8_000, -3)
  },
)

// Feature pair: feeds, restored backup
it('after a restore, a cursor from before the backup resumes, and one from the lost writes reports a gap', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  const kept = await app.settled(cursorOf(db))
  await app.settled(db.put('kept', ''))
  const backup = await app.backUp()
  await app.settled(db.put('lost', ''))
  const lost = await app.settled(cursorOf(db))
  await app.restore(backup, HOUR_MS)
  const restored = await app.level('a')
  for (const key of ['new', 'newer']) {
    await expect(app.settled(restored.changes({ after: lost }).next())).rejects.toMatchObject({
      code: 'LEVEL_FEED_GAP',
    })
    await app.settled(restored.put(key, ''))
  }
  expect(await app.settled(take(restored.changes({ after: kept }), 3))).toEqual(['put kept', 'put new', 'put newer'])
})

// Feature pair: feeds, full budget
it('a feed starts inside the disk reserve, and reports deletions but no refused put', async () => {
  const app = await Application.start()
  const db = await app.level('b')
  await app.settled(db.put('old', ''))
  app.fillDisks()
  const after = await app.settled(cursorOf(db))
  await expect(app.settled(db.put('new', ''))).rejects.toMatchObject({ code: 'LEVEL_NO_SPACE' })
  await app.settled(db.del('old'))
  await app.deploy(['c'])
  expect(await app.settled(take((await app.level('c')).changes({ after }), 1))).toEqual(['del old'])
})

// Feature pair: feeds, full budget
it('a waiting feed receives a write that is larger than retentionBytes, and the write after it', async () => {
  const app = await Application.start()
  const db = await app.level('b', { retentionBytes: 1_000 })
  const seen = take(db.changes({ after: await app.settled(cursorOf(db)) }), 201)
  await app.settled(Promise.all([db.batch(largeBatch()), db.put('last', ''), seen]))
  expect((await seen).slice(200)).toEqual(['put last'])
})
