// Tests custom commands on a LevelState, and its Raft snapshots and stored formats.
import { createHash } from 'node:crypto'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { describe, expect, it } from 'vitest'
import { LevelError } from '../../../src/abstract-level/errors.js'
import { storeOfState } from '../../../src/abstract-level/state/level-state.js'
import { encodeBatch, writeCommand } from '../../../src/abstract-level/write-command.js'
import { recordWarnings } from '../../support/process-warnings.js'
import { errorOf } from '../../support/test-cluster.js'
import { Driver, gate } from '../../support/level-driver.js'

/** A LevelState whose commands are functions, so that each test can script a transaction. */
class Scripted extends LevelState<(transaction: LevelTransaction) => unknown> {
  protected override execute(command: (transaction: LevelTransaction) => unknown, transaction: LevelTransaction) {
    return command(transaction)
  }
}

const run = async (driver: Driver<Scripted>, command: (transaction: LevelTransaction) => unknown) =>
  driver.apply(command)

async function bytesOf(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = []
  for await (const chunk of chunks) all.push(chunk)
  return Buffer.concat(all)
}

async function* inPieces(bytes: Buffer, size: number) {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

describe('a command of a LevelState', () => {
  it('a LevelState command shares data and encodings with a ReplicatedLevel, and sees its own writes in range reads', async () => {
    const driver = await Driver.open(new Scripted())
    const db = driver.level<string, number>('stock', { valueEncoding: 'json' })
    await db.open()
    await db.batch().put('a', 1).put('b', 2).write()
    await driver.commit()
    await db.put('c', 3)
    const result = await run(driver, async (transaction) => {
      const stock = transaction.database<string, number>('stock', { valueEncoding: 'json' })
      stock.del('b')
      const before = await stock.entries()
      stock.put('d', stock.get('a')! + stock.get('c')!)
      return [before, await stock.entries({ gt: 'a', reverse: true, limit: 1 })]
    })
    expect(result).toEqual([
      [
        ['a', 1],
        ['c', 3],
      ],
      [['d', 4]],
    ])
    expect(await db.keys().all()).toEqual(['a', 'c', 'd'])
    expect(driver.state.database('stock').get('d')).toBe('4')
  })

  it.each([
    ['a string', (text: string) => text],
    ['a Uint8Array', (text: string) => new TextEncoder().encode(text)],
  ])(
    'LevelState commands and ReplicatedLevel store the same bytes as classic-level if an encoding returns %s',
    async (_, encode) => {
      const encoding = { name: 'custom', encode, decode: String } as never
      const encodings = { keyEncoding: encoding, valueEncoding: encoding }
      const driver = await Driver.open(new Scripted())
      const db = driver.level('db', encodings)
      await run(driver, (transaction) => transaction.database('db', encodings).put('ä', 'öne'))
      await db.put('é', 'twö')
      await db.batch([{ type: 'put', key: 'ü', value: 'thrée' }])
      await driver.commit()
      expect(await driver.level().iterator().all()).toEqual(Object.entries({ ä: 'öne', é: 'twö', ü: 'thrée' }))
      expect(await db.keys({ gt: 'ä' }).all()).toEqual(['é', 'ü'])
      const valueEncoding = { name: 'number', encode: () => 1, decode: String } as never
      expect(await errorOf(db.put('key', '', { valueEncoding }))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    },
  )

  it.each(['buffered', 'committed'])(
    "a LevelState command's range reads of %s data finish in call order, and each sees only the writes before its call",
    async (kind) => {
      const driver = await Driver.open(new Scripted())
      await run(driver, (transaction) => {
        for (let at = 0; at < 3_000; at++) transaction.database('large').put(String(at), 'value')
        transaction.database('small').put('first', 'value')
      })
      if (kind === 'committed') await driver.commit()
      const finished: string[] = []
      await run(driver, async (transaction) => {
        const read = async (name: string, limit?: number) => {
          const { length } = await transaction.database(name).entries({ limit })
          finished.push(`${name} ${length}`)
        }
        const reads = [read('large').then(() => read('small', 1)), read('small'), read('large', 0), read('none')]
        transaction.database('small').put('second', 'value')
        await Promise.all([...reads, read('small')])
      })
      expect(finished).toEqual(['large 3000', 'small 1', 'large 0', 'none 0', 'small 2', 'small 1'])
      expect(driver.state.stats().openViews).toBe(0)
    },
  )

  it('a LevelState command may await its range reads in any order, and read more while others wait', async () => {
    const driver = await Driver.open(new Scripted())
    const result = await run(driver, async (transaction) => {
      const db = transaction.database('db')
      db.put('a', '1')
      const first = db.entries()
      db.put('b', '2')
      const nested = await Promise.all((await db.entries()).map(([gte]) => db.entries({ gte })))
      return [...nested, await first].map(({ length }) => length)
    })
    expect(result).toEqual([2, 1, 1])
  })

  it("a LevelState command's writes are invisible until it returns, and are discarded if it throws", async () => {
    const driver = await Driver.open(new Scripted())
    const db = driver.level()
    const { opened, open } = gate()
    const running = run(driver, (transaction) => (transaction.database('db').put('key', 'value'), opened))
    expect(await db.get('key')).toBeUndefined()
    open()
    await running
    const failing = run(driver, (transaction) => {
      transaction.database('db').del('key')
      throw new Error('a bug')
    })
    await expect(failing).rejects.toThrow('a bug')
    expect(await db.get('key')).toBe('value')
  })

  it('a LevelState command writes nothing if the state was closed and reopened while it ran', async () => {
    const driver = await Driver.open(new Scripted())
    const { opened, open } = gate()
    const running = errorOf(run(driver, (transaction) => (transaction.database('db').put('key', 'value'), opened)))
    await driver.reopen()
    open()
    expect(await running).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
    expect(await driver.level().get('key')).toBeUndefined()
  })

  it('a LevelState command that uses its transaction after it has returned gets an error, and one warning names the missing await', async () => {
    const warnings = recordWarnings()
    const driver = await Driver.open(new Scripted())
    const kept = (await run(driver, (transaction) => transaction)) as LevelTransaction
    expect(() => kept.database('db').put('key', 'value')).toThrow(/transaction has ended.+an `await` is missing/)
    expect(() => kept.database('db').get('key')).toThrow(/then read the database 'db'/)
    expect(warnings).toEqual([expect.stringMatching(/then wrote to the database 'db'.+an `await` is missing/)])
  })

  it('a LevelState command that returns during a range read takes effect, with a warning that names the missing await', async () => {
    const warnings = recordWarnings()
    const driver = await Driver.open(new Scripted())
    await run(driver, (transaction) => transaction.database('db').entries())
    expect(warnings).toEqual([])
    let reading: Promise<unknown> | undefined
    await run(driver, (transaction) => {
      reading = transaction.database('db').entries()
      transaction.database('db').put('key', 'value')
    })
    await reading
    expect(driver.state.database('db').get('key')).toBe('value')
    expect(warnings).toEqual([expect.stringMatching(/while it was reading the database 'db': an `await` is missing/)])
  })

  it('a LevelState command that iterates over the promise of entries() fails with an error that names the missing await', async () => {
    const driver = await Driver.open(new Scripted())
    let reading: unknown
    const running = run(driver, (transaction) => {
      reading = transaction.database('db').entries()
      return [...(reading as [])]
    })
    await expect(running).rejects.toThrow(/not iterable.+the database 'db', so an `await` may be missing/)
    await reading
  })

  it.each([
    ['runs again after a read lacked a file descriptor', 'Too many open files', 'second'],
    ['fails after any other read error', 'Input/output error', 'LEVEL_IO_ERROR'],
  ])('a LevelState command %s, even if the command caught the error', async (_, reason, outcome) => {
    const driver = await Driver.open(new Scripted())
    const store = storeOfState.get(driver.state)!
    store.readRecord = () => {
      delete (store as Partial<typeof store>).readRecord
      const cause = Object.assign(new Error(`IO error: 000005.ldb: ${reason}`), { code: 'LEVEL_IO_ERROR' })
      throw new LevelError('LEVEL_IO_ERROR', 'failed', { cause })
    }
    const running = run(driver, (transaction) => {
      const db = transaction.database('db')
      try {
        return db.get('key') ?? 'second'
      } catch {
        db.put('caught', '')
        return 'first'
      }
    })
    expect(await running.catch((error) => error.code)).toBe(outcome)
    expect(await driver.level().keys().all()).toEqual([])
  })

  it('a LevelState refuses to propose a command that is invalid, malformed or has no execute method to run it', () => {
    class Validated extends Scripted {
      protected override validate(): void {
        throw new Error('not valid')
      }
    }
    const propose = (state: LevelState<any>, command: unknown) => () => state.beforePropose(command, { version: 1 })
    expect(propose(new LevelState(), { type: 'put' })).toThrow(/implement `execute`/)
    expect(propose(new LevelState(), { $level: Uint8Array.of(1, 0, 0) })).toThrow(/malformed/)
    const summaryKey = Buffer.from('0100000000000000010000000101ffffffff', 'hex')
    expect(propose(new LevelState(), { $level: summaryKey })).toThrow(/a key has no database/)
    expect(propose(new LevelState(), { $level: Uint8Array.of(4) })).toThrow(/format 4/)
    expect(propose(new Validated(), { $level: [1] })).toThrow('not valid')
    expect(propose(new Validated(), { $level: Uint8Array.of(1) })).not.toThrow()
  })

  it('a LevelState refuses to propose a write whose action, expiry or size could not be applied', () => {
    const put = (value: string, details: object) => [
      encodeBatch({
        conditions: [],
        writes: [['db\0key', Buffer.from(value), { expiry: 1, sizeBytes: value.length, offset: 0, ...details }]],
      }),
    ]
    const position = { index: 1, hash: 1 }
    for (const command of [
      writeCommand([], { type: 'backfill', database: 'db\0' } as never),
      writeCommand(put('x', {}), { type: 'backfill', database: 'db\0', positions: [position, position] }),
      writeCommand([], { type: 'retain', database: '', sizeBytes: 1, replaces: true }),
      writeCommand(put('x', { sizeBytes: 2 }), { type: 'write' }),
      writeCommand(put('', { sizeBytes: 2 }), { type: 'stage', id: 0, offset: 0 }),
      writeCommand(put('x', { expiry: Number.NaN }), { type: 'write' }),
      writeCommand(put('x', {})),
    ]) {
      expect(() => new LevelState().beforePropose(command, { version: 1 })).toThrow(/malformed/)
    }
  })

  it.each([
    ['resolves', async () => {}],
    ['rejects', () => Promise.reject(new TypeError('no such account'))],
  ])(
    'a LevelState whose validate returns a promise that %s refuses the command, but still applies log entries',
    async (_, validate) => {
      class Hasty extends Scripted {}
      Object.assign(Hasty.prototype, { validate })
      const driver = await Driver.open(new Hasty())
      expect(() => driver.state.beforePropose(() => 1, { version: 1 })).toThrow(/returned a promise.*remove `async`/)
      expect(await driver.state.apply(() => 1, { index: 1, term: 1, timestamp: driver.now })).toBe(1)
    },
  )
})

describe('a LevelState', () => {
  it('LevelState refuses a subclass that overrides apply, and a storage without a directory', async () => {
    class Mistaken extends LevelState {}
    Object.assign(Mistaken.prototype, { apply() {} })
    expect(() => new Mistaken()).toThrow(/name it `execute`/)
    class WithField extends LevelState {
      override readonly apply = () => undefined
    }
    expect(() => new WithField()).toThrow(/apply/)
    await expect(new LevelState().disk.open({ folder: undefined, reportCorruption() {} })).rejects.toThrow(
      /needs a storage with a directory/,
    )
  })

  it('a reopened LevelState has none of its uncommitted writes, and only the commit records (receipts) above the index keepAfter', async () => {
    const driver = await Driver.open()
    await driver.level().put('kept', '')
    await driver.commit()
    await driver.commit()
    await driver.commit(2)
    const digest = driver.state.digest()
    await driver.level().put('dropped', '')
    expect(driver.state.digest()).not.toBe(digest)
    expect((await driver.reopen()).map(([index]) => index)).toEqual([3, 4])
    expect([await driver.level().keys().all(), driver.state.digest()]).toEqual([['kept'], digest])
  })

  it("a LevelState copies a small change out of Node's buffer pool, so that its change feed doesn't keep a whole pool slab alive (H96)", async () => {
    const driver = await Driver.open()
    await driver.level().put('key', 'value')
    const bytes = storeOfState.get(driver.state)!.changes.firstAfter(0, 'db\0')!.bytes!
    expect(bytes.buffer.byteLength).toBe(bytes.length)
  })

  it('a LevelState applies a format 1 write command and produces the expected format 1 Raft snapshot bytes', async () => {
    const driver = await Driver.open()
    const pair = (key: string, value: string) => `00000004${key}${value}`
    const long = Buffer.alloc(32, 'x')
    const batches = [
      `0000000000000002${pair('646200ff', '0000000131')}${pair('64620061', `00000020${long.toString('hex')}`)}`,
      `0000000100000001${pair('64620061', `00000020${createHash('sha256').update(long).digest('hex')}`)}${pair('64620061', 'ffffffff')}`,
      `0000000100000001${pair('646200ff', 'ffffffff')}${pair('64620062', '00000000')}`,
    ]
    expect(driver.apply({ $level: Buffer.from(`01${batches.join('')}`, 'hex') })).toEqual([[2, 0]])
    expect((await bytesOf(driver.state.snapshot())).toString('hex')).toMatchInlineSnapshot(
      `"485253544c45564c010000000400000005646200ff603f52963100000001000000110199b30322015995050f3ff0000000000000"`,
    )
  })

  it('a LevelState restores a Raft snapshot from chunks of any size, and keeps its data if the Raft snapshot is truncated or has a flipped bit', {
    tags: 'slow',
  }, async () => {
    const leader = await Driver.open()
    const follower = await Driver.open()
    await Promise.all([leader.level().put('a', '1'), leader.level().put('b', '')])
    await follower.level().put('old', '')
    const bytes = await bytesOf(leader.state.snapshot())
    const flipped = (at: number) => Buffer.from(bytes.map((byte, place) => (place === at ? byte ^ 1 : byte)))
    for (const damaged of [
      bytes.subarray(0, -1),
      bytes.subarray(0, 9),
      flipped(20),
      flipped(9),
      Buffer.concat([bytes, Buffer.of(0)]),
    ]) {
      expect(await errorOf(follower.state.restore(inPieces(damaged, 7)))).toMatchObject({ code: 'RAFT_CORRUPTION' })
    }
    expect(await errorOf(follower.state.restore(inPieces(Buffer.from('{"other":"format"}'), 7)))).toMatchObject({
      code: 'RAFT_VERSION',
    })
    expect(await follower.level().keys().all()).toEqual(['old'])
    await follower.state.restore(inPieces(bytes, 1))
    expect([await follower.level().keys().all(), follower.state.digest()]).toEqual([['a', 'b'], leader.state.digest()])
  })

  it('a LevelState reverts to its old data if it is closed between a restore and the next commit', async () => {
    const leader = await Driver.open()
    const follower = await Driver.open()
    await follower.level().put('old', '')
    await follower.commit()
    await follower.state.restore(leader.state.snapshot())
    await follower.reopen()
    expect(await follower.level().keys().all()).toEqual(['old'])
  })
})
