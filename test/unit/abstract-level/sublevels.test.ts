// Tests the `update`, `transact` and `changes` of sublevels.
import { expect, it } from 'vitest'
import { Driver } from '../../support/level-driver.js'
import { errorOf } from '../../support/test-cluster.js'

const JSON_VALUES = { valueEncoding: 'json' }

it("update and transact of a nested sublevel run its hooks and events, as does the database's update with that sublevel", async () => {
  const db = (await Driver.open()).level()
  const outer = db.sublevel('outer')
  const index = db.sublevel('index')
  const counts = outer.sublevel<string, number>('counts', JSON_VALUES)
  counts.hooks.prewrite.add(({ key, value }, batch) =>
    batch.add({ type: 'put', sublevel: index as never, key: String(value), value: key }),
  )
  const events: string[] = []
  for (const [name, level] of Object.entries({ db, outer, counts })) level.on('write', () => events.push(name))
  await counts.update('a', (count = 0) => count + 1)
  await db.update('a', (count = 0) => count + 1, { sublevel: counts })
  await counts.transact(async (snapshot) => [
    { type: 'put', key: 'a', value: (await counts.get('a', { snapshot }))! + 1 },
  ])
  expect(await index.keys().all()).toEqual(['1', '2', '3'])
  expect(events).toEqual(Array(3).fill(['db', 'outer', 'counts']).flat())
  expect(counts.supports.additionalMethods).toEqual({ update: true, transact: true, changes: true })
})

it('concurrent update and transact calls of a nested sublevel lose no increment', async () => {
  const counts = (await Driver.open()).level().sublevel('outer').sublevel<string, number>('counts', JSON_VALUES)
  const increment = () =>
    counts.transact(async (snapshot) => [
      { type: 'put', key: 'a', value: ((await counts.get('a', { snapshot })) ?? 0) + 1 },
    ])
  await Promise.all([1, 2, 3].flatMap(() => [increment(), counts.update('a', (count = 0) => count + 1)]))
  expect(await counts.get('a')).toBe(6)
})

it("a nested sublevel's feed has only its own keys, in its encodings, and starts at the given cursor", async () => {
  const db = (await Driver.open()).level()
  const outer = db.sublevel('outer')
  const counts = outer.sublevel<string, number>('counts', JSON_VALUES)
  await counts.put('early', 0)
  const after = await db.snapshot().cursor()
  await outer.put('other', 'text')
  await counts.put('a', 1)
  expect((await counts.changes({ after }).next()).value?.operations).toEqual([{ type: 'put', key: 'a', value: 1 }])
  expect(() => counts.changes({ unknown: true } as never)).toThrow(/unknown option of changes/)
})

it.each(['open', 'opening'])("a sublevel's feed ends when the sublevel is closed while it is %s", async (status) => {
  const sublevel = (await Driver.open()).level().sublevel('sub')
  if (status === 'open') await sublevel.open()
  const next = sublevel.changes().next()
  await sublevel.close()
  expect((await next).done).toBe(true)
  expect(() => sublevel.changes()).toThrow(/closed/)
})

it("a sublevel's update refuses a sublevel of another database", async () => {
  const driver = await Driver.open()
  const own = driver.level().sublevel('sub')
  const sublevel = driver.level('other').sublevel('sub')
  expect(await errorOf(own.update('a', () => '', { sublevel }))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
})
