// Tests iterators and read snapshots that stay open across commits, on real LevelDB with small tables.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { ReplicatedLevel } from '../../../src/abstract-level/client/replicated-level.js'
import { LEVEL_LIMITS } from '../../../src/abstract-level/limits.js'
import type { Database } from '../../../src/abstract-level/state/database.js'
import { LevelState } from '../../../src/abstract-level/state/level-state.js'
import { REPLACED_VALUES } from '../../../src/abstract-level/state/records.js'
import { Driver, gate, turn } from '../../support/level-driver.js'
import {
  compactAll,
  compactFirstTable,
  flush,
  openSmallLevel,
  type SmallLevel,
  tableFiller,
} from '../../support/split-tables.js'
import { errorOf } from '../../support/test-cluster.js'

const BYTES = { valueEncoding: 'buffer' }

/**
 * Opens a LevelState and exposes its LevelDB databases: first the main database, then the temporary databases that keep
 * overwritten values.
 */
async function openExposed() {
  const levels: SmallLevel[] = []
  const hooks = { beforeWrite: async (_level: SmallLevel): Promise<unknown> => undefined }
  const databasesIn = (folder: string | undefined) => {
    const open = async (): Promise<Database> => {
      const level = await openSmallLevel(join(folder!, `db-${levels.length}`))
      levels.push(level)
      const write: Database['write'] = async (operations) => {
        await hooks.beforeWrite(level)
        await level.batch([{ type: 'put', key: '\x00', value: Buffer.of() }, ...operations])
      }
      return { reader: level, write, close: () => level.close(), destroy: () => level.close() }
    }
    return { openCurrent: open, openNext: open, openScratch: open, makeCurrent: async () => undefined }
  }
  const state = new LevelState()
  const openDisk = state.disk.open
  state.disk.open = (context) =>
    openDisk({ ...context, simulatedDatabases: () => databasesIn(context.folder) } as never)
  const driver = await Driver.open(state)
  driver.commandBytes = Number.POSITIVE_INFINITY
  const db = driver.level('db', { consistency: 'local' })
  await db.open()
  const commit = async (key: string, value: string | Buffer | null) => {
    await (value === null ? db.del(key) : db.put(key, Buffer.from(value), BYTES))
    await driver.commit()
  }
  /** Runs a compaction at the start of a write, which is when LevelDB itself would flush its memtable. */
  const compact = async (how: (level: SmallLevel) => Promise<void>) => {
    hooks.beforeWrite = async (level) => level === levels[0] && how(level)
    await driver.commit()
    hooks.beforeWrite = async () => undefined
  }
  return { driver, db, levels, hooks, commit, compact }
}

describe('an old view of a LevelState', () => {
  it.each<[string, (db: ReplicatedLevel, state: LevelState) => unknown]>([
    ['an iterator', (db) => db.iterator().next()],
    ['a snapshot of the database', (db) => db.snapshot()],
    ['a snapshot of the state', (_, state) => state.snapshot()[Symbol.asyncIterator]().next()],
  ])(
    'a get returns the newest value even if %s was open while LevelDB compacted two versions of the key',
    { tags: 'slow' },
    async (_, openView) => {
      const { driver, db, commit, compact } = await openExposed()
      for (const how of [flush, compactAll]) await commit('b', tableFiller()).then(() => compact(how))
      await openView(db, driver.state)
      const newest = tableFiller()
      await commit('k', 'old').then(() => compact(flush))
      await commit('k', newest).then(() => compact(compactFirstTable))
      expect(newest.equals((await db.get<string, Buffer>('k', BYTES))!)).toBe(true)
      expect(driver.corruptions).toEqual([])
    },
  )

  it.each([false, true])(
    'an iterator opened on an empty database returns nothing, even after two commits to LevelDB (reverse: %s)',
    async (reverse) => {
      const driver = await Driver.open()
      const db = driver.level('db', { consistency: 'local' })
      await db.open()
      const iterator = db.iterator({ reverse })
      for (const key of ['a', 'b']) await db.put(key, 'value').then(() => driver.commit())
      expect(await iterator.all()).toEqual([])
    },
  )

  it('a commit to LevelDB waits for a read in progress, but a later read waits for neither the commit nor that read', async () => {
    const { driver, db, levels, hooks, commit } = await openExposed()
    await commit('a', '1')
    const { opened, open } = gate()
    const events: string[] = []
    Object.assign(levels[0]!, {
      async getMany(keys: string[]) {
        Reflect.deleteProperty(levels[0]!, 'getMany')
        return opened.then(() => levels[0]!.getMany(keys)).finally(() => events.push('slow read'))
      },
    })
    hooks.beforeWrite = async () => events.push('write')
    const slow = db.get('a')
    await turn()
    const committing = driver.commit()
    events.push(`read ${await db.get('a')}`)
    open()
    await Promise.all([slow, committing])
    expect(events).toEqual(['read 1', 'slow read', 'write'])
  })

  it('read snapshots and iterators opened at different times each return the data as of their opening, even during a commit (seed 1)', {
    tags: 'slow',
  }, async () => {
    let seed = 1
    const random = (bound: number) => (seed = (seed * 48271) % 2147483647) % bound
    const driver = await Driver.open()
    const db = driver.level('db', { consistency: 'local' })
    await db.open()
    const keys = Array.from({ length: 40 }, (_, at) => `k${at + 10}`)
    const model = new Map<string, string>()
    const views: { check(): Promise<void>; close(): Promise<unknown> }[] = []
    const openView = () => {
      const values = keys.map((key) => model.get(key))
      const reverse = random(2) === 0
      const entries = [...model].sort(([one], [other]) => (one < other !== reverse ? -1 : 1))
      const snapshot = random(3) === 0 ? db.snapshot() : undefined
      const iterator = db.iterator({ reverse, snapshot })
      const check = async () => {
        const from = keys[random(keys.length)]!
        iterator.seek(from)
        const found = []
        for (let entry = await iterator.next(); entry !== undefined; entry = await iterator.next()) found.push(entry)
        expect(found).toEqual(entries.filter(([key]) => (reverse ? key <= from : key >= from)))
        if (snapshot === undefined) return
        expect(await db.getMany(keys, { snapshot })).toEqual(values)
        expect(keys.map((key) => db.getSync(key, { snapshot }))).toEqual(values)
      }
      views.push({ check, close: () => iterator.close().then(() => snapshot?.close()) })
    }
    for (let round = 0; round < 40; round++) {
      for (let count = random(12); count > 0; count--) {
        const key = keys[random(keys.length)]!
        if (random(4) === 0) await db.del(key).then(() => model.delete(key))
        else await db.put(key, `${round}.${count}`).then(() => model.set(key, `${round}.${count}`))
        if (random(12) === 0) openView()
      }
      const committing = driver.commit()
      if (random(3) === 0) openView()
      await Promise.all([committing, ...views.map((view) => view.check())])
      while (views.length > 10) await views.splice(random(views.length), 1)[0]!.close()
    }
    expect(readdirSync(driver.folder)).toHaveLength(2)
    await driver.state.disk.close()
    expect(readdirSync(driver.folder)).toEqual(['db-0'])
  })

  it('a read snapshot returns large values that were deleted after it was taken, in pages of bounded size', {
    tags: 'slow',
  }, async () => {
    const { driver, db, commit } = await openExposed()
    const value = 'x'.repeat(LEVEL_LIMITS.pageBytes / 2)
    const keys = ['a', 'b', 'c', 'd', 'e']
    for (const key of keys) await commit(key, value)
    const snapshot = db.snapshot()
    await db.clear()
    for (let count = 0; count < 2; count++) await driver.commit()
    const iterator = db.iterator({ snapshot })
    const pages = [await iterator.nextv(10), await iterator.nextv(10), await iterator.nextv(10)]
    expect(pages.map((page) => page.map(([key, found]) => found === value && key).join(''))).toEqual(['ab', 'cd', 'e'])
  })

  it.each([
    [LEVEL_LIMITS.pinnedScans - 1, 0],
    [LEVEL_LIMITS.pinnedScans, 0],
    [LEVEL_LIMITS.pinnedScans + 1, 1],
  ])(
    '%i iterators that stay open across commits need %i temporary databases for overwritten values',
    async (count, scratchCount) => {
      const { db, levels, commit } = await openExposed()
      await commit('a', 'first')
      const iterators = Array.from({ length: count }, () => db.values())
      for (const value of ['second', 'third', 'fourth']) await commit('a', value)
      expect(levels).toHaveLength(1 + scratchCount)
      for (const iterator of iterators) expect(await iterator.all()).toEqual(['first'])
      expect(levels.slice(1).filter(({ status }) => status === 'open')).toEqual([])
    },
  )

  it('a read snapshot that stays open across only one commit needs no temporary database for overwritten values', async () => {
    const { db, levels, commit } = await openExposed()
    for (const value of ['1', '2', '3']) {
      const snapshot = db.snapshot()
      await commit('a', value).then(() => snapshot.close())
    }
    expect(levels).toHaveLength(1)
  })

  it('the old values kept for read snapshots stay bounded, even if some read snapshot is always open while keys are added and deleted', {
    tags: 'slow',
  }, async () => {
    const { db, levels, commit } = await openExposed()
    const snapshots = []
    for (let round = 0; round < 60; round++) {
      snapshots.push(db.snapshot())
      await db.del(`k${round - 1}`)
      await commit(`k${round}`, 'value')
      await snapshots.at(-5)?.close()
    }
    expect(levels).toHaveLength(2)
    expect((await levels[1]!.keys().all()).length).toBeLessThan(40)
  })

  it.each<[string, (exposed: Awaited<ReturnType<typeof openExposed>>) => unknown]>([
    [
      "can't be written",
      ({ hooks, levels }) => {
        hooks.beforeWrite = async (level) => level === levels[1] && Promise.reject(new Error('No space left on device'))
      },
    ],
    ['has lost a value', ({ levels }) => levels[1]!.clear({ gte: REPLACED_VALUES })],
  ])(
    'reads from an old read snapshot fail, but current reads succeed, if the temporary database of overwritten values %s',
    async (_, injectFault) => {
      const exposed = await openExposed()
      const { driver, db, commit } = exposed
      await commit('a', 'first')
      const snapshot = db.snapshot()
      await commit('a', 'second').then(() => commit('b', 'second'))
      await injectFault(exposed)
      await commit('a', 'third')
      for (const read of [
        () => db.get('a', { snapshot }),
        async () => db.getSync('a', { snapshot }),
        () => db.iterator({ snapshot }).all(),
      ]) {
        expect(await errorOf(read())).toMatchObject({ code: 'LEVEL_IO_ERROR', retryable: true })
      }
      expect([await db.values().all(), driver.corruptions]).toEqual([['third', 'second'], []])
    },
  )

  it.each([false, true])(
    "an iterator that stays open across commits reports corruption if a value's checksum record is missing (reverse: %s)",
    async (reverse) => {
      const { driver, db, levels, commit } = await openExposed()
      for (const key of ['a', 'b', 'c']) await commit(key, 'value')
      await levels[0]!.del('\x06db\0b')
      const iterator = db.iterator({ reverse })
      for (let count = 0; count < 2; count++) await driver.commit()
      expect(await errorOf(iterator.all())).toMatchObject({ code: 'LEVEL_CORRUPTION' })
      expect(driver.corruptions).toHaveLength(1)
    },
  )
})
