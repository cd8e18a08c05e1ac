// Tests who owns the buffers that a ReplicatedLevel is given and returns.
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Driver } from '../../support/level-driver.js'

const BINARY = { keyEncoding: 'buffer', valueEncoding: 'buffer' }

it.each(['database', 'sublevel'])('a chained batch of a %s stores each content of a reused buffer', async (kind) => {
  const db = (await Driver.open()).level<Buffer, Buffer>('db', BINARY)
  const level = kind === 'database' ? db : db.sublevel<Buffer, Buffer>('sub', BINARY)
  await level.open()
  const scratch = Buffer.alloc(1)
  const batch = level.batch()
  for (const byte of [1, 2, 3]) batch.put(scratch.fill(byte), scratch)
  batch.del(scratch.fill(2))
  scratch.fill(0)
  await batch.write()
  expect((await level.iterator().all()).flat().map(([byte]) => byte)).toEqual([1, 1, 3, 3])
})

it.each([
  ['buffer', Buffer.of(0)],
  ['json', [0]],
])(
  'ReplicatedLevel.update writes the %s key that it was given, even if the caller reuses it',
  async (keyEncoding, key) => {
    const db = (await Driver.open()).level<Buffer | number[], string>('db', { keyEncoding })
    const updates = [1, 2, 2].map((byte) => ((key[0] = byte), db.update(key, (text = '') => `${text}x`)))
    key[0] = 9
    await Promise.all(updates)
    expect((await db.iterator().all()).map(([[byte], text]) => `${byte}${text}`)).toEqual(['1x', '2xx'])
  },
)

it.each(['buffer', 'view'])(
  'keys and values with the encoding %s have an ArrayBuffer of their own, in reads, commands and the feed',
  async (encoding) => {
    const encodings = { keyEncoding: encoding, valueEncoding: encoding }
    const key = Uint8Array.of(1, 2, 3)
    class Reader extends LevelState {
      protected override async execute(_: unknown, transaction: LevelTransaction): Promise<unknown> {
        const database = transaction.database('db', encodings)
        return [database.get(key as never), await database.entries()]
      }
    }
    const driver = await Driver.open(new Reader())
    const db = driver.level<Uint8Array, Uint8Array>('db', { ...encodings, consistency: 'local' })
    // The open feed's timer would outlive this file.
    onTestFinished(() => db.close())
    const change = db.changes().next()
    await db.put(key, key)
    const [{ key: changedKey, value: changedValue }] = (await change).value!.operations as [never]
    const found = [
      [await db.get(key), db.getSync(key), await db.getMany([key])],
      [await db.iterator().all(), await db.keys().all(), await db.values().all()],
      [await driver.apply('read'), changedKey, changedValue],
    ].flat(4) as Uint8Array[]
    expect(found.map(({ buffer }) => [...new Uint8Array(buffer)])).toEqual(Array(12).fill([1, 2, 3]))
  },
)

it('iterators with text encodings allocate no ArrayBuffer for an entry, also on sublevels', async () => {
  const db = (await Driver.open()).level('db', { valueEncoding: 'json' })
  const nested = db.sublevel('outer').sublevel('inner', { valueEncoding: 'json' })
  await nested.put('key', 'value')
  const allocations = vi.spyOn(Buffer, 'allocUnsafeSlow')
  onTestFinished(() => allocations.mockRestore())
  for (const level of [db, nested]) {
    await Promise.all([level.iterator().all(), level.keys().all(), level.values().all()])
  }
  expect(allocations).toHaveBeenCalledTimes(0)
  await nested.values({ valueEncoding: 'buffer' }).all()
  expect(allocations).toHaveBeenCalledTimes(1)
})

it('a seek in an iterator of text keys leaves the utf8 encoding of its database unchanged', async () => {
  const db = (await Driver.open()).level<string, string>('db')
  await db.batch(['a', 'b', 'é'].map((key) => ({ type: 'put', key, value: key })))
  const iterator = db.iterator()
  iterator.seek('b')
  expect((await iterator.all()).flat()).toEqual(['b', 'b', 'é', 'é'])
  expect(await db.getMany(['a', 'é'], { valueEncoding: 'utf8' })).toEqual(['a', 'é'])
  expect(await db.keys({ keyEncoding: 'utf8' }).all()).toEqual(['a', 'b', 'é'])
})
