// The two layouts of a key's records: a sealed value with a binary checksum record, and a bare one with an ASCII
// checksum record.
import { crc32 } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { checksumRecordOf, recordOf, seal, valueOf, verified } from '../../../src/abstract-level/state/records.js'
import { Driver } from '../../support/level-driver.js'

describe('the layouts of records', () => {
  it.each(['db\0ascii', 'db\0\xe9', `db\0${'long'.repeat(20)}`])(
    'the checksum of the key %j is that of zlib',
    (key) => {
      expect(seal(key, Buffer.from('value')).readUInt32BE()).toBe(crc32('value', crc32(key)))
    },
  )

  it('a LevelState in format 2 stores a value without its checksum, and a checksum record of ten ASCII bytes', () => {
    const sealed = seal('db\0key', Buffer.from('value'))
    const digits = (number: number) => [0, 7, 14, 21, 28].map((shift) => (number >>> shift) % 128)
    expect([recordOf(sealed, 2).toString(), [...checksumRecordOf(sealed, 2)]]).toEqual([
      'value',
      [...digits(sealed.readUInt32BE()), ...digits(9)],
    ])
  })

  it('no flipped bit in a bare value or its checksum record yields another value, nor does a record of the other layout', () => {
    const sealed = seal('db\0key', Buffer.from('value'))
    const outcomeOf = (record: Buffer, checksumRecord: Buffer) => {
      try {
        return valueOf(verified('db\0key', record, checksumRecord)!).toString()
      } catch (error) {
        return (error as { code: string }).code
      }
    }
    const flips = (bytes: Buffer) =>
      Array.from({ length: 8 * bytes.length }, (_, bit) =>
        Buffer.from(bytes).fill(bytes[bit >> 3]! ^ (1 << (bit & 7)), bit >> 3, (bit >> 3) + 1),
      )
    const record = recordOf(sealed, 2)
    const checksumRecord = checksumRecordOf(sealed, 2)
    const damaged = [
      ...flips(record).map((each) => outcomeOf(each, checksumRecord)),
      outcomeOf(sealed, checksumRecord),
      outcomeOf(record, checksumRecordOf(sealed)),
    ]
    expect(new Set(damaged)).toEqual(new Set(['LEVEL_CORRUPTION']))
    // The last digit of each number has three unused bits.
    expect(flips(checksumRecord).filter((each) => outcomeOf(record, each) !== 'LEVEL_CORRUPTION').length).toBe(6)
  })

  it('reads, Raft snapshots and old iterators work on a LevelState with records in both layouts', {
    tags: 'slow',
  }, async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const put = async (keys: string, value: string) => {
      await db.batch([...keys].map((key) => ({ type: 'put', key, value })))
      await driver.commit()
    }
    await put('ace', 'binary')
    await driver.tick()
    await put('bcd', '')
    const expected = [...'abcde'].map((key) => [key, 'ae'.includes(key) ? 'binary' : ''])
    const copy = await Driver.open()
    await copy.restoreFrom(driver)
    const snapshot = db.snapshot()
    expect(await db.iterator({ gte: 'b', lte: 'd' }).all()).toEqual(expected.slice(1, 4))
    expect([await db.iterator().all(), await copy.level().iterator().all()]).toEqual([expected, expected])
    for (const value of '123') await put('abcde', value)
    expect([await db.iterator({ snapshot }).all(), await db.getMany(['a', 'b'], { snapshot })]).toEqual([
      expected,
      ['binary', ''],
    ])
  })

  it('values stored without a checksum that are read twice in one call share no memory', async () => {
    const driver = await Driver.open()
    await driver.tick()
    const db = driver.level<string, Buffer>('db', { valueEncoding: 'buffer' })
    for (const options of [{}, { ttlMs: 1_000 }]) {
      await db.put('key', Buffer.from('abc'))
      await db.put('other', Buffer.from('abc'), options)
      await driver.commit()
      const buffers = (await db.getMany(['key', 'key'])).map((value) => value!.buffer)
      expect([new Set(buffers).size, buffers.map(({ byteLength }) => byteLength)]).toEqual([2, [3, 3]])
    }
  })
})
