// Compares ReplicatedLevel with a sorted list as its model, with buffered writes, with commits in progress, and after
// restarts and restores.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Driver } from '../../support/level-driver.js'

const BINARY = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
const key = fc.array(fc.constantFrom(0, 1, 0x7f, 0x80, 0xc3, 0xff), { maxLength: 3 }).map((bytes) => Buffer.from(bytes))
const value = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes))
const range = fc.record(
  { gt: key, gte: key, lt: key, lte: key, reverse: fc.boolean(), limit: fc.nat(40) },
  { requiredKeys: [] },
)
const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ batch: fc.array(fc.tuple(key, fc.option(value)), { maxLength: 90, size: 'max' }) }),
  },
  { weight: 4, arbitrary: fc.record({ read: range, size: fc.integer({ min: 1, max: 30 }), keys: fc.array(key) }) },
  { weight: 1, arbitrary: fc.record({ clear: range }) },
  { weight: 5, arbitrary: fc.constantFrom('pin', 'pin', 'commit', 'begin commit', 'restart', 'restore') },
)

type Model = ReadonlyMap<string, Buffer>
type Range = typeof range extends fc.Arbitrary<infer T> ? T : never

function expected(model: Model, { gt, gte, lt, lte, reverse, limit }: Range): [Buffer, Buffer][] {
  const entries = [...model]
    .map(([hex, bytes]): [Buffer, Buffer] => [Buffer.from(hex, 'hex'), bytes])
    .filter(([each]) => (gte ? each.compare(gte) >= 0 : !gt || each.compare(gt) > 0))
    .filter(([each]) => (lte ? each.compare(lte) <= 0 : !lt || each.compare(lt) < 0))
    .sort(([one], [other]) => one.compare(other))
  return (reverse ? entries.reverse() : entries).slice(0, limit)
}

describe('ReplicatedLevel', () => {
  it('after random operations, a ReplicatedLevel and each of its open read snapshots match a sorted-list model', async () => {
    const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (steps) => {
      const driver = await Driver.open()
      const db = driver.level<Buffer, Buffer>('b', BINARY)
      // Write to other databases whose names sort just before and after this one. Their keys must never appear in this
      // database.
      for (const name of ['a', 'b\x01', 'c']) await driver.level(name).put('', name)
      const model = new Map<string, Buffer>()
      let pinned: { snapshot: ReturnType<typeof db.snapshot> | undefined; model: Model }[] = []
      let committing: Promise<void> | undefined
      for (const each of steps) {
        if (typeof each === 'string' && each !== 'pin') await committing
        if (each === 'pin') {
          pinned.push({ snapshot: db.snapshot(), model: new Map(model) })
        } else if (each === 'commit') {
          await driver.commit()
        } else if (each === 'begin commit') {
          committing = driver.commit()
        } else if (each === 'restore') {
          await Promise.all(pinned.map((it) => it.snapshot!.cursor())).then(() => driver.restoreFrom(driver))
        } else if (each === 'restart') {
          await Promise.all(pinned.map(({ snapshot }) => snapshot!.cursor().then(() => snapshot!.close())))
          pinned = []
          await driver.commit()
          await driver.reopen()
        } else if ('batch' in each) {
          await db.batch(each.batch.map(([key, value]) => (value ? { type: 'put', key, value } : { type: 'del', key })))
          for (const [key, value] of each.batch) {
            value ? model.set(key.toString('hex'), value) : model.delete(key.toString('hex'))
          }
        } else if ('clear' in each) {
          await db.clear(each.clear)
          for (const [key] of expected(model, each.clear)) model.delete(key.toString('hex'))
        } else {
          for (const { snapshot, model: then } of [{ snapshot: undefined, model }, ...pinned]) {
            const iterator = db.iterator({ ...each.read, snapshot })
            const found = [...(await iterator.nextv(each.size))]
            for await (const entry of iterator) found.push(entry)
            expect(found).toEqual(expected(then, each.read))
            expect(await db.getMany(each.keys, { snapshot })).toEqual(
              each.keys.map((key) => then.get(key.toString('hex'))),
            )
          }
        }
      }
      await committing
      await db.close()
      expect(driver.state.stats().openViews).toBe(0)
      await driver.state.disk.close()
    })
    await fc.assert(property, { numRuns: 25 })
  })

  it('a ReplicatedLevel iterator returns all large values, in pages of bounded size', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const keys = Array.from({ length: 12 }, (_, at) => `k${at + 10}`)
    for (const name of keys) await db.put(name, name.repeat(100_000))
    await driver.commit()
    const iterator = db.iterator()
    const first = await iterator.nextv(1_000)
    expect(first).toHaveLength(4)
    expect([...first, ...(await iterator.all())].map(([name, text]) => text === name.repeat(100_000) && name)).toEqual(
      keys,
    )
  })
})
