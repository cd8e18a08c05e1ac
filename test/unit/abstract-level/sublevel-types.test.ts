// The types of sublevels. The compiler checks them; the functions are never called.
import type { AbstractBatchOperation, AbstractLevel, AbstractSublevel } from 'abstract-level'
import { ReplicatedLevel } from 'helios-raft/abstract-level'
import { expect, expectTypeOf, it } from 'vitest'

type Format = string | Buffer | Uint8Array
const JSON_VALUES = { valueEncoding: 'json' }

it("code that uses abstract-level's types for the sublevels of a ReplicatedLevel compiles", () => {
  const check = async (db: ReplicatedLevel): Promise<unknown> => {
    const counts: AbstractSublevel<ReplicatedLevel, Format, string, number> = db.sublevel('counts', JSON_VALUES)
    const names = db.sublevel('names')
    const nested = names.sublevel<string, number>('nested', JSON_VALUES)
    const annotated: AbstractSublevel<
      AbstractSublevel<ReplicatedLevel, Format, string, string>,
      Format,
      string,
      number
    > = nested
    const levels: AbstractLevel<Format, string, string>[] = [db, names]
    const loose: AbstractLevel<any, any, any>[] = [db, names, nested]
    const sublevels: AbstractSublevel<any, any, any, any>[] = [names, nested]
    const operations: AbstractBatchOperation<typeof db, string, string>[] = [{ type: 'del', key: 'a', sublevel: names }]
    await db.batch(operations)
    await db.batch().put('a', 1, { sublevel: counts }).del('b', { sublevel: nested }).write()
    await names.batch([{ type: 'del', key: 'a', sublevel: nested }])
    await names.batch().put('a', 1, { sublevel: nested }).write()
    names.hooks.prewrite.add((_, batch) => batch.add({ type: 'del', key: 'a', sublevel: nested }))
    db.hooks.prewrite.add((_, batch) => batch.add({ type: 'del', key: 'a', sublevel: names }))
    expectTypeOf(await db.update('a', (count = 0) => count + 1, { sublevel: nested })).toBeNumber()
    expectTypeOf(db.changes({ sublevel: nested })).toEqualTypeOf(db.changes({ sublevel: counts }))
    expectTypeOf(await nested.get('a')).toEqualTypeOf<number | undefined>()
    expectTypeOf(nested.db).toEqualTypeOf<ReplicatedLevel>()
    expectTypeOf(nested.parent.prefix).toBeString()
    class Shop extends ReplicatedLevel {
      readonly orders = this.sublevel('orders')
      readonly annotated: AbstractSublevel<this, Format, string, number> = this.sublevel('stock', JSON_VALUES)
      override async close(): Promise<void> {
        await super.close()
      }
    }
    return [annotated, levels, loose, sublevels, Shop]
  }
  expect(check).toBeTypeOf('function')
})

it("TypeScript infers the keys and values of a sublevel's update, transact and changes, at any depth", () => {
  const check = async (db: ReplicatedLevel): Promise<void> => {
    const counts = db.sublevel('a').sublevel<string, number>('counts', JSON_VALUES)
    expectTypeOf(await counts.update('a', (count = 0) => count + 1)).toBeNumber()
    expectTypeOf(await db.sublevel('a').update('a', (text = '') => `${text}x`)).toBeString()
    // @ts-expect-error -- the values are numbers
    await counts.update('a', () => 'text')
    await counts.transact(async (snapshot) => [{ type: 'put', key: 'b', value: await counts.get('a', { snapshot }) }])
    for await (const { operations } of counts.changes()) {
      for (const each of operations) if (each.type === 'put') expectTypeOf(each.value).toBeNumber()
    }
  }
  expect(check).toBeTypeOf('function')
})
