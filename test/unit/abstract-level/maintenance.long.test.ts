// Tests the background work of a LevelState on real LevelDB: compaction of deleted data, and verification of records.
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { LEVEL_LIMITS } from '../../../src/abstract-level/limits.js'
import type { Database, Databases, Tables } from '../../../src/abstract-level/state/database.js'
import type { GuardedLevel } from '../../../src/abstract-level/state/guarded-level.js'
import { LevelDatabases } from '../../../src/abstract-level/state/level-databases.js'
import { LevelState } from '../../../src/abstract-level/state/level-state.js'
import { CHECKSUMS, VALUES } from '../../../src/abstract-level/state/records.js'
import { journalsAmong } from '../../../src/stores/level/file-names.js'
import { keysInTable } from '../../../src/stores/level/table.js'
import { Driver, gate } from '../../support/level-driver.js'
import { errorOf } from '../../support/test-cluster.js'
import { watchSnapshots } from '../../tools/src/level-profile/snapshot-watch.js'

const MIB = 1024 * 1024
const eventually = <T>(check: () => T | Promise<T>) => vi.waitFor(check, { timeout: 60_000, interval: 50 })
/** The size of a value that `clear` reads, so that few keys take several pages. */
const PAGED_BYTES = 8_000
const keyOf = (at: number) => String(1e6 + at)
const newestJournal = (folder: string) => journalsAmong(readdirSync(folder)).at(-1)
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at)

/**
 * Opens a LevelState whose databases the test can observe. Compaction is scaled down to tables of 64 KiB, and the rule
 * that no LevelDB snapshot spans two writes (the fence) is checked.
 */
async function open({ reserveBytes = 0 } = {}) {
  const databases: Database[] = []
  const log: string[] = []
  const violations: string[] = []
  const hooks = {
    freeBytes: Number.POSITIVE_INFINITY,
    reserveBytes: 0,
    checks: 0,
    pieces: 0,
    pieceEnd: Promise.resolve(),
  }
  const observed = (database: Database): Database => {
    const real = database.tables as Tables
    const tables: Tables = {
      ...real,
      tableBytes: 64 * 1024,
      space: async () => {
        hooks.checks += 1
        return { freeBytes: hooks.freeBytes, reserveBytes: hooks.reserveBytes }
      },
      startCompaction: async (first, last) => {
        const { location } = database as Partial<GuardedLevel>
        const journal = location && newestJournal(location)
        const { done } = await real.startCompaction(first, last)
        if (location && journal === newestJournal(location)) {
          violations.push('writes continue before the memtable is switched')
        }
        if (first > '\x08') return { done }
        hooks.pieces += 1
        return { done: done.then(() => hooks.pieceEnd) }
      },
    }
    databases.push(Object.assign(database, { tables }))
    return watchSnapshots(database, (problem) => violations.push(problem))
  }
  const databasesIn = (folder: string | undefined): Databases => {
    const real = new LevelDatabases(folder, { cacheBytes: 0, verifiedBytes: 0, reserveBytes })
    return {
      openCurrent: (progress) => real.openCurrent(progress).then(observed),
      openNext: () => real.openNext(),
      openScratch: () => real.openScratch().then(observed),
      makeCurrent: (database) => real.makeCurrent(database),
    }
  }
  const state = new LevelState()
  const openDisk = state.disk.open
  state.disk.open = (context) =>
    openDisk({
      ...context,
      simulatedDatabases: () => databasesIn(context.folder),
      logProgress: (_: object, text: string) => log.push(text),
    } as never)
  const driver = await Driver.open(state)
  onTestFinished(() => expect(violations).toEqual([]))
  driver.commandBytes = Number.POSITIVE_INFINITY
  const db = driver.level<string, Buffer>('db', { consistency: 'local', valueEncoding: 'buffer' })
  await db.open()
  const put = async (keys: number[], sizeBytes: number) => {
    await db.batch(keys.map((at) => ({ type: 'put', key: keyOf(at), value: randomBytes(sizeBytes) })))
    await driver.commit()
  }
  const del = async (keys: number[]) => {
    await db.batch(keys.map((at) => ({ type: 'del', key: keyOf(at) })))
    await driver.commit()
  }
  const files = (pattern: RegExp, name = 'db-0') =>
    readdirSync(join(driver.folder, name))
      .filter((file) => pattern.test(file))
      .map((file) => join(driver.folder, name, file))
  const diskBytes = (name?: string) => files(/\.(ldb|log)$/, name).reduce((sum, path) => sum + statSync(path).size, 0)
  /** Counts the values, checksum records and their tombstones in the tables. Fails while the journal holds any. */
  const recordCount = async () => {
    expect(files(/\.log$/).map((path) => statSync(path).size)).toEqual([0])
    let count = 0
    for (const path of files(/\.ldb$/)) {
      for await (const keys of keysInTable(path, statSync(path).size)) {
        count += keys.filter(([prefix]) => [VALUES, CHECKSUMS].includes(String.fromCharCode(prefix!))).length
      }
    }
    return count
  }
  const expectKeys = (count: number) => eventually(async () => expect(await recordCount()).toBe(2 * count))
  return { driver, db, databases, log, hooks, put, del, files, diskBytes, expectKeys }
}

describe('deleted data of a LevelState', { timeout: 120_000 }, () => {
  it('cleared values, checksum records and tombstones leave the disk without a further write', async () => {
    const { driver, db, put, expectKeys } = await open()
    await put(numbers(500), 1_000)
    await db.clear()
    await driver.commit()
    await expectKeys(0)
  })

  it('scattered deletions are compacted after a restart', async () => {
    const { driver, db, put, del, expectKeys } = await open()
    await put(numbers(1_000), 1_000)
    await del(numbers(500).map((at) => 2 * at))
    await driver.reopen()
    await expectKeys(500)
    expect(await db.keys().all()).toEqual(numbers(500).map((at) => keyOf(2 * at + 1)))
  })

  it('a single deleted large value is compacted', async () => {
    const { db, put, del, expectKeys } = await open()
    await put(numbers(100), 1_000)
    await put([9_000], MIB)
    await db.compactRange('0', '9')
    await del([9_000])
    await expectKeys(100)
  })

  it('the tombstones at the head of a queue are compacted once reads have to skip them', async () => {
    const { db, put, del, expectKeys } = await open()
    await put(numbers(101), 1)
    await del(numbers(100))
    for (let read = 0; read < 100; read++) expect(await db.keys({ limit: 1 }).all()).toEqual([keyOf(100)])
    await expectKeys(1)
  })

  it.each([
    ['after a forward read', { lt: keyOf(1) }],
    ['after a reverse read', { lt: keyOf(1), reverse: true }],
    ['before a reverse read', { gte: keyOf(101), reverse: true }],
  ])('tombstones just outside the range, %s, are compacted once reads have to skip them', async (_, range) => {
    const { db, put, del, expectKeys } = await open()
    await put(numbers(102), 1)
    await del(numbers(100).map((at) => at + 1))
    for (let read = 0; read < 100; read++) expect(await db.keys(range).all()).toHaveLength(1)
    await expectKeys(2)
  })

  it('deleted commit records leave the disk', async () => {
    const { driver, diskBytes } = await open()
    await driver.state.disk.commit({ index: ++driver.index, receipt: randomBytes(MIB), keepAfter: 0 })
    await driver.commit(driver.index)
    await eventually(() => expect(diskBytes()).toBeLessThan(10_000))
  })

  it('old views keep their data during a compaction, and the replaced table files leave the disk when the views close', async () => {
    const { driver, db, put, del, diskBytes } = await open()
    await put(numbers(500), 1_000)
    await db.compactRange('0', '9')
    const iterator = db.keys()
    const snapshot = db.snapshot()
    await del(numbers(500))
    await db.compactRange('0', '9')
    expect(diskBytes()).toBeGreaterThan(500_000)
    expect(await db.keys({ snapshot }).all()).toHaveLength(500)
    expect(await iterator.all()).toHaveLength(500)
    await snapshot.close()
    await eventually(() => expect(diskBytes()).toBeLessThan(10_000))
    expect(driver.corruptions).toEqual([])
  })

  it('commits, reads and close do not wait for a compaction, which resumes after the restart', async () => {
    const { driver, db, put, del, hooks, expectKeys } = await open()
    const { opened, open: endPiece } = gate()
    hooks.pieceEnd = opened
    onTestFinished(endPiece)
    await put(numbers(500), 1_000)
    await del(numbers(500))
    await eventually(() => expect(hooks.pieces).toBe(1))
    await put([600], 1)
    expect(await db.keys().all()).toEqual([keyOf(600)])
    await driver.reopen()
    endPiece()
    await expectKeys(1)
  })

  it('a compaction that would not fit on the disk is refused or postponed until it fits', async () => {
    const { db, put, del, hooks, log, expectKeys } = await open()
    hooks.freeBytes = 1_000
    await put(numbers(500), 1_000)
    await del(numbers(500))
    expect(await errorOf(db.compactRange('0', '9'))).toMatchObject({ code: 'LEVEL_IO_ERROR', retryable: true })
    await eventually(() => expect(log).toEqual(['Compaction of deleted data postponed']))
    expect(hooks.pieces).toBe(0)
    hooks.freeBytes = Number.POSITIVE_INFINITY
    await expectKeys(0)
  })

  it('deletions too sparse to justify a compaction are compacted once disk space is short', async () => {
    const { db, put, del, hooks, expectKeys } = await open()
    await put(numbers(1_000), 1_000)
    await db.compactRange('0', '9')
    await del(numbers(50).map((at) => 20 * at))
    Object.assign(hooks, { checks: 0, pieces: 0 })
    await eventually(() => expect(hooks.checks).toBeGreaterThan(1))
    expect(hooks.pieces).toBe(0)
    Object.assign(hooks, { freeBytes: 100 * MIB, reserveBytes: 100 * MIB })
    await expectKeys(950)
  })

  it('inside the disk reserve, an open iterator fails only once it keeps replaced tables', async () => {
    const { driver, db, put, hooks, log, diskBytes } = await open()
    await put(numbers(500), 1_000)
    await db.compactRange('0', '9')
    const early = db.keys()
    const late = db.keys()
    for (const _ of numbers(2)) await put(numbers(500), 1)
    Object.assign(hooks, { freeBytes: 99 * MIB, reserveBytes: 100 * MIB, checks: 0 })
    await eventually(() => expect(hooks.checks).toBeGreaterThan(1))
    expect(await early.all()).toHaveLength(500)

    hooks.freeBytes = Number.POSITIVE_INFINITY
    await db.compactRange('0', '9')
    expect(diskBytes()).toBeGreaterThan(500_000)
    hooks.freeBytes = 99 * MIB
    await eventually(() => expect(diskBytes()).toBeLessThan(100_000))
    expect(await errorOf(late.all())).toMatchObject({
      code: 'LEVEL_IO_ERROR',
      retryable: true,
      message: expect.stringContaining('reserve'),
    })
    expect([log, driver.corruptions]).toEqual([['Long iterators aborted'], []])
    expect(await db.keys().all()).toHaveLength(500)
  })

  it("the tables that LevelDB's own compaction replaced leave the disk when an iterator closes", async () => {
    const { db, put, databases, diskBytes } = await open()
    await put(numbers(500), 1_000)
    await db.compactRange('0', '9')
    const iterator = db.keys()
    for (const _ of numbers(2)) await put(numbers(500), 1)
    await (await databases[0]!.tables!.startCompaction('\0', '\x08')).done
    expect(diskBytes()).toBeGreaterThan(500_000)
    await iterator.close()
    await eventually(() => expect(diskBytes()).toBeLessThan(100_000))
  })

  it('compactRange waits for uncommitted deletions, and approximateSize shows its effect', async () => {
    const { driver, db, put } = await open()
    await put(numbers(200), 10_000)
    await db.compactRange('0', '9')
    const start = Buffer.from(keyOf(0)).toString('hex')
    const end = Buffer.from(keyOf(100)).toString('hex')
    expect((await db.approximateSize(start, end, { keyEncoding: 'hex' })) / 1e6).toBeCloseTo(1, 1)
    expect(await driver.level('other').approximateSize('0', '9')).toBe(0)
    await db.clear({ lt: keyOf(10) })
    let isCompacted = false
    const compacting = db.compactRange(keyOf(0), keyOf(9)).then(() => (isCompacted = true))
    await driver.level('other').get('a')
    expect(isCompacted).toBe(false)
    await driver.commit()
    await compacting
    expect((await db.approximateSize('0', '9')) / 1e6).toBeCloseTo(1.9, 1)
    await db.close()
    expect(await errorOf(db.approximateSize('0', '9'))).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
  })
})

describe('the scratch database of a LevelState', { timeout: 120_000 }, () => {
  it('a long-lived read snapshot fails instead of using the disk reserve, and commits continue', async () => {
    const { db, put } = await open({ reserveBytes: Number.MAX_SAFE_INTEGER })
    const snapshot = db.snapshot()
    for (const at of numbers(3)) await put([at], 1)
    const error = await errorOf(db.get(keyOf(0), { snapshot }))
    expect(error).toMatchObject({ code: 'LEVEL_IO_ERROR', message: expect.stringContaining('reserve') })
    expect(await db.keys().all()).toHaveLength(3)
  })

  it('a clear neither needs a scratch database nor keeps the tables that it has emptied', async () => {
    const { driver, db, put, databases, diskBytes } = await open({ reserveBytes: Number.MAX_SAFE_INTEGER })
    await put(numbers(650), PAGED_BYTES)
    await db.compactRange('0', '9')
    const sizes: number[] = []
    driver.beforeProposal = async () => {
      await driver.commit()
      await db.compactRange('0', '9')
      sizes.push(diskBytes())
    }
    await db.clear()
    expect(await db.keys().all()).toEqual([])
    expect(databases).toHaveLength(1)
    expect(sizes.at(-1)).toBeLessThan(2 * MIB)
  })

  it.each([0, LEVEL_LIMITS.pinnedScans])(
    'beside %i long-lived iterators, a clear spares a key that was added meanwhile, and saves none of its own deletions',
    async (count) => {
      const { driver, db, put, databases, diskBytes } = await open()
      await put(numbers(1_000), PAGED_BYTES)
      const iterators = numbers(count).map(() => db.iterator())
      const other = driver.level('db', { consistency: 'local' })
      let proposals = 0
      let scratchBytes = 0
      driver.beforeProposal = async () => {
        if (++proposals === 3) await other.put(keyOf(2_000), 'new')
        await driver.commit()
        if (databases.length > 1) scratchBytes = diskBytes('db-1')
      }
      await db.clear()
      expect(await db.keys().all()).toEqual([keyOf(2_000)])
      expect(databases).toHaveLength(count === 0 ? 1 : 2)
      expect(scratchBytes).toBeLessThan(1_000)
      await Promise.all(iterators.map((iterator) => iterator.close()))
    },
  )

  it('the values saved for a closed read snapshot leave the disk while another read snapshot stays open', async () => {
    const { db, put, diskBytes } = await open()
    await put(numbers(20), MIB / 10)
    const first = db.snapshot()
    await put(numbers(20), 1)
    const second = db.snapshot()
    for (const _ of numbers(2)) await put([100], 1)
    expect(diskBytes('db-1')).toBeGreaterThan(MIB)
    await first.close()
    for (const _ of numbers(2)) await put(numbers(20), 2)
    await eventually(() => expect(diskBytes('db-1')).toBeLessThan(20_000))
    expect(await db.get(keyOf(0), { snapshot: second })).toHaveLength(1)
  })
})

describe('background verification of a LevelState', { timeout: 120_000 }, () => {
  it('a flipped bit in a table that nothing reads is reported, but a read that lacks file descriptors is not', async () => {
    const { driver, db, put, files, databases, log } = await open()
    await put(numbers(30), MIB / 10)
    const value = (await db.get(keyOf(25)))!
    await db.compactRange('0', '9')
    const shortage = Object.assign(new Error('IO error: 000005.ldb: Too many open files'), { code: 'LEVEL_IO_ERROR' })
    const iterator = vi.spyOn(databases[0]!.reader, 'iterator').mockImplementation(() => {
      throw shortage
    })
    await eventually(() => expect(log).toEqual(['Verification of the state postponed']))
    expect(driver.corruptions).toEqual([])
    for (const path of files(/\.ldb$/)) {
      const bytes = readFileSync(path)
      const at = bytes.indexOf(value.subarray(1_000, 1_016))
      if (at !== -1) writeFileSync(path, bytes.fill(bytes[at]! ^ 1, at, at + 1), { flag: 'r+' })
    }
    iterator.mockRestore()
    await eventually(() => expect(driver.corruptions).toMatchObject([{ code: 'LEVEL_CORRUPTION' }]))
  })
})
