// An encoding object must neither change what an encoding's name means in `execute`, nor stay in memory.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { expect, it } from 'vitest'
import { Driver } from '../../support/level-driver.js'
import { collectGarbageNow } from '../../support/live-buffers.js'

type Work = (transaction: LevelTransaction) => unknown

class Runner extends LevelState<{ work: Work }, unknown> {
  override execute({ work }: { work: Work }, transaction: LevelTransaction): unknown {
    return work(transaction)
  }
}

const altering = (name: string) => ({ name, format: 'utf8' as const, encode: JSON.stringify, decode: () => 'altered' })

const roundTrip: Work = (transaction) => {
  const database = transaction.database<string, object>('offers', { valueEncoding: 'json' })
  database.put('key', { cents: 5 })
  return database.get('key')
}

it.each(['json', 'json+dates', 'utf8'])(
  "a feed, a size estimate or a command with an encoding called %s doesn't change the built-in encodings in execute",
  async (name) => {
    const driver = await Driver.open(new Runner())
    const db = driver.level('events', { keyEncoding: altering(name), valueEncoding: altering(name) })
    await db.open()
    await db.changes().return()
    await db.approximateSize('a', 'z')
    const work: Work = (transaction) => transaction.database('other', { valueEncoding: altering(name) }).put('k', 'v')
    await driver.apply({ work })

    expect(await driver.apply({ work: roundTrip })).toEqual({ cents: 5 })
    expect(await driver.level('offers').keys().all()).toEqual(['key'])
  },
)

it("a feed resolves the name of its database's own encoding, as other calls of that database do", async () => {
  const driver = await Driver.open()
  const db = driver.level('events', { valueEncoding: altering('custom') })
  await db.open()
  const next = db.changes({ valueEncoding: 'custom' }).next()
  await db.put('key', 'value')
  expect(JSON.stringify((await next).value)).toContain('"altered"')
})

it('a command can name an encoding that an earlier command of its state has used, but not one that only a read or another LevelState has used', async () => {
  const driver = await Driver.open(new Runner())
  const other = await Driver.open(new Runner())
  const byName: Work = (transaction) => transaction.database('prices', { valueEncoding: 'money' }).get('key')
  const work: Work = (transaction) =>
    transaction.database('prices', { valueEncoding: altering('money') }).put('key', 'value')
  await driver.apply({ work })
  driver.state.database('prices', { valueEncoding: { ...altering('money'), decode: () => 'of a reader' } }).get('key')

  expect(await driver.apply({ work: byName })).toBe('altered')
  await expect(async () => await other.apply({ work: byName })).rejects.toThrow("Encoding 'money' is not found")
})

it('encoding objects that commands create in place are garbage-collected', { tags: 'slow' }, async () => {
  const driver = await Driver.open(new Runner())
  const encodings: WeakRef<object>[] = []
  const work: Work = (transaction) => {
    const valueEncoding = altering('')
    encodings.push(new WeakRef(valueEncoding.decode))
    transaction.database('offers', { valueEncoding }).put('key', 'value')
  }
  for (let count = 0; count < 1_000; count++) await driver.apply({ work })
  await nextTurn()
  collectGarbageNow()
  expect(encodings.filter((encoding) => encoding.deref() !== undefined).length).toBeLessThanOrEqual(64)
})
