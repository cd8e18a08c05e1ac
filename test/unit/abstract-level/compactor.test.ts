// Tests how a compaction is split into pieces, and how the tables of a LevelDB are listed and sized.
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { appendFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Compactor } from '../../../src/abstract-level/state/compactor.js'
import type { Database, Tables } from '../../../src/abstract-level/state/database.js'
import { GuardedLevel } from '../../../src/abstract-level/state/guarded-level.js'
import { CHECKSUMS, FENCED_KEY, NO_KEY, VALUES } from '../../../src/abstract-level/state/records.js'
import { ignore } from '../../../src/base/promises.js'
import * as space from '../../../src/stores/files/space.js'
import { MAX_INFO_LOG_BYTES } from '../../../src/stores/level/info-log.js'
import { has } from '../../support/facilities.js'
import { turn } from '../../support/level-driver.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { errorOf } from '../../support/test-cluster.js'

vi.mock('../../../src/stores/files/space.js', { spy: true })

const MIB = 1024 * 1024
const ALL = { first: `${VALUES}0`, last: `${VALUES}9` }

/** Returns a compactor for 20 tables of values, with the first keys 10 to 29. */
function compactorOf(onPiece: (first: string, last: string) => Promise<void>): Compactor {
  const tables: Tables = {
    tableBytes: 1,
    list: () => Array.from({ length: 20 }, (_, at) => ({ level: 3, sizeBytes: 1, firstKey: VALUES + (10 + at) })),
    hasReplacedTables: async () => false,
    sizeOf: async () => 0,
    space: async () => ({ freeBytes: MIB, reserveBytes: 0 }),
    startCompaction: async (first, last) => ({ done: first > '\x08' ? Promise.resolve() : onPiece(first, last) }),
  }
  const database = { write: async () => undefined } as unknown as Database
  const compactor = new Compactor(database, tables, {
    asWrite: (work) => work(),
    pinsTables: () => false,
    releaseTables: async () => undefined,
    log: ignore,
  })
  onTestFinished(() => compactor.stop())
  return compactor
}

async function openGuarded(reserveBytes?: number): Promise<GuardedLevel> {
  const database = await GuardedLevel.open(tempDirectory(), { cacheBytes: 0, verifiedBytes: 0, reserveBytes })
  onTestFinished(() => database.close())
  return database
}

describe('Compactor', () => {
  it('a range is compacted in pieces of eight tables, followed by its checksum records', async () => {
    const pieces: string[] = []
    await compactorOf(async (first, last) => void pieces.push(first + last)).compact(ALL)
    const v = VALUES
    const w = CHECKSUMS
    expect(pieces).toEqual([`${v}0${v}18`, `${v}18${v}26`, `${v}26${v}9`, `${w}0${w}9`])
  })

  it('the compactions of all databases in a process run one piece at a time', async () => {
    let running = 0
    let most = 0
    const onPiece = async () => {
      most = Math.max(most, ++running)
      await turn()
      running -= 1
    }
    await Promise.all([compactorOf(onPiece).compact(ALL), compactorOf(onPiece).compact(ALL)])
    expect(most).toBe(1)
  })

  it('only while a piece of a compaction runs, each write ends with a lower key than the last, so that LevelDB finishes level 0', async () => {
    const keys: string[] = []
    const compactor: Compactor = compactorOf(async () => {
      await turn()
      if (keys.length === 0) for (const _ of [1, 2, 3]) keys.push(...compactor.boundsOfWrite().map(({ key }) => key))
    })
    await compactor.compact(ALL)
    expect(keys.map((key, at) => key > FENCED_KEY && key < (keys[at - 1] ?? NO_KEY))).toEqual([true, true, true])
    expect(compactor.boundsOfWrite()).toEqual([])
  })

  it('a stopped compactor starts no further piece', async () => {
    const onPiece = vi.fn(async () => void compactor.stop())
    const compactor: Compactor = compactorOf(onPiece)
    expect(await errorOf(compactor.compact(ALL))).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
    expect(onPiece).toHaveBeenCalledOnce()
  })
})

describe('the LevelDB of a LevelState', () => {
  it.each([
    [100, 1],
    [1_000, 2],
    [100_000, 16],
  ])('a volume of %i MiB gets tables of %i MiB', async (volumeMib, tableMib) => {
    const volume = vi.spyOn(space, 'volumeSpaceOf').mockResolvedValue({ freeBytes: 0, totalBytes: volumeMib * MIB })
    onTestFinished(() => volume.mockRestore())
    expect((await openGuarded()).tables.tableBytes).toBe(tableMib * MIB)
  })

  it.each([
    [0, 16],
    [125, 5],
  ])('on a large volume, a reserve of %i MiB results in tables of %i MiB', async (reserveMib, tableMib) => {
    const volume = vi.spyOn(space, 'volumeSpaceOf').mockResolvedValue({ freeBytes: 0, totalBytes: 100_000 * MIB })
    onTestFinished(() => volume.mockRestore())
    expect((await openGuarded(reserveMib * MIB)).tables.tableBytes).toBe(tableMib * MIB)
  })

  it("the list of tables has each table's level and first key", async () => {
    const database = await openGuarded()
    await database.write([{ type: 'put', key: '\x00', value: Buffer.of() }])
    await (await database.tables.startCompaction('\x09', '\x09')).done
    expect(database.tables.list()).toEqual([{ level: 2, sizeBytes: expect.any(Number), firstKey: '\x00' }])
  })

  it.runIf(has('openFileChanges'))(
    "a compaction frees the space of LevelDB's info log only once that log exceeds its size limit",
    async () => {
      const database = await openGuarded()
      const path = join(database.location, 'LOG')
      const sizeAfterAppending = async (sizeBytes: number) => {
        appendFileSync(path, randomBytes(sizeBytes))
        await (await database.tables.startCompaction('\x09', '\x09')).done
        return statSync(path).size
      }
      expect(await sizeAfterAppending(MAX_INFO_LOG_BYTES / 2)).toBeGreaterThan(MAX_INFO_LOG_BYTES / 2)
      expect(await sizeAfterAppending(MAX_INFO_LOG_BYTES)).toBeLessThan(10_000)
    },
  )

  it.runIf(has('openFileChanges'))(
    "a LevelState that only overwrites keys, and so requests no compaction, frees the space of LevelDB's info log",
    async () => {
      const database = await openGuarded()
      const path = join(database.location, 'LOG')
      appendFileSync(path, randomBytes(2 * MAX_INFO_LOG_BYTES))
      const value = Buffer.alloc(database.tables.tableBytes)
      for (let count = 0; count < 2; count++) await database.write([{ type: 'put', key: 'key', value }])
      expect(statSync(path).size).toBeLessThan(10_000)
    },
  )

  it("LevelDB's info logs don't count toward the size of a LevelState", async () => {
    const { location } = await openGuarded()
    for (const name of ['LOG', 'LOG.old']) appendFileSync(join(location, name), Buffer.alloc(MIB))
    expect(await space.directoryBytes(location)).toBeLessThan(10_000)
  })

  it('a LevelState accepts no LevelDB write after a failed one, which may have torn the journal', async () => {
    const database = await openGuarded()
    const failure = new Error('no space left')
    vi.spyOn(database.reader as unknown as { _batch(): Promise<void> }, '_batch').mockRejectedValueOnce(failure)
    expect([await errorOf(database.write([])), await errorOf(database.write([]))]).toEqual([failure, failure])
  })
})
