// Tests how a LevelState starts when its folder has leftovers of a restore, missing files, or another program's data.
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ApplyContext, consoleLogger, MemoryNetwork } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { Level } from 'level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

type Values = Readonly<Record<string, string>>

const PATIENT = { timeoutMs: 60_000 }

class Texts extends LevelState<Values, void> {
  protected override execute(values: Values, transaction: LevelTransaction): void {
    for (const [key, value] of Object.entries(values)) transaction.database('texts').put(key, value)
  }
}

/** Opens a state without a node, and commits `values` at index 1. */
async function open(folder: string, values?: Values) {
  const state = new Texts()
  const reportCorruption = vi.fn()
  const close = async () => await state.disk.close()
  onTestFinished(close)
  const receipts = await state.disk.open({ folder, reportCorruption })
  const commit = async (
    index: number,
    { values = {}, keepAfter = 0 }: { values?: Values; keepAfter?: number } = {},
  ) => {
    await state.apply(values, { index } as ApplyContext)
    await state.disk.commit({ index, keepAfter, receipt: Uint8Array.of(index) })
  }
  if (values !== undefined) await commit(1, { values })
  const get = (key: string) => state.database('texts').get(key)
  return { state, reportCorruption, indexes: receipts.map(([index]) => index), commit, get, close }
}

/** Returns the folder of a state that had the value `old` and then restored a Raft snapshot with the value `new`. */
async function restoredFolder({ isCommitted }: { readonly isCommitted: boolean }): Promise<string> {
  const folder = tempDirectory()
  const source = await open(tempDirectory(), { key: 'new' })
  const target = await open(folder, { key: 'old' })
  await target.state.restore(source.state.snapshot())
  if (isCommitted) await target.commit(5)
  await target.close()
  return folder
}

const namesIn = (folder: string) => readdirSync(folder).sort()
const fileIn = (folder: string, name: RegExp) => join(folder, namesIn(folder).find((each) => name.test(each))!)

function contentsOf(folder: string): Record<string, string> {
  const read = (path: string) => (statSync(path).isFile() ? readFileSync(path, 'base64') : 'a folder')
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  return Object.fromEntries(names.map((name) => [name, read(join(folder, name))]))
}

async function expectRefusal(folder: string, code: string, message: string): Promise<void> {
  const before = contentsOf(folder)
  await expect(open(folder)).rejects.toMatchObject({ code, message: expect.stringContaining(message) })
  expect(contentsOf(folder)).toEqual(before)
}

/** Writes a database in the format of the earlier examples/state-on-disk, which users may have copied. */
async function writeExampleStore(folder: string, database: string): Promise<void> {
  const db = new Level(join(folder, database))
  const records = { dann: '100', n: '1', r0000000000000003: 'receipt', w: '1', w1: '1' }
  await db.batch(Object.entries(records).map(([key, value]) => ({ type: 'put', key, value })))
  await db.close()
  if (database !== '0') writeFileSync(join(folder, 'current'), database)
}

describe('the folder of a LevelState after a restore', () => {
  it('a LevelState that starts after an uncommitted restore has the old data, and deletes the restored database', async () => {
    const folder = await restoredFolder({ isCommitted: false })
    expect(namesIn(folder)).toEqual(['db-0', 'db-1'])

    expect((await open(folder)).get('key')).toBe('old')
    expect(namesIn(folder)).toEqual(['db-0'])
  })

  it('a LevelState deletes its old database when a restore is committed, or at the next start after a crash', async () => {
    const folder = await restoredFolder({ isCommitted: true })
    expect(namesIn(folder)).toEqual(['current-db', 'db-1'])
    cpSync(join(folder, 'db-1'), join(folder, 'db-0'), { recursive: true })

    expect((await open(folder)).get('key')).toBe('new')
    expect(namesIn(folder)).toEqual(['current-db', 'db-1'])
  })

  it.each<[string, (folder: string) => void]>([
    ['the file that names the database is missing', (folder) => rmSync(join(folder, 'current-db'))],
    ['the file that names the database is empty', (folder) => writeFileSync(join(folder, 'current-db'), '')],
    ['the current database is missing', (folder) => rmSync(join(folder, 'db-1'), { recursive: true })],
    ['the database has another number', (folder) => renameSync(join(folder, 'db-1'), join(folder, 'db-0'))],
  ])('a LevelState reports corruption at startup and changes nothing if %s', async (_, damage) => {
    const folder = await restoredFolder({ isCommitted: true })
    damage(folder)

    await expectRefusal(folder, 'RAFT_CORRUPTION', 'has lost its current database')
  })
})

describe('the database of a LevelState', () => {
  it.each([1, 3, 6])(
    'a LevelState reports corruption at startup if commit %i of 6 is damaged in the journal',
    async (lost) => {
      const folder = tempDirectory()
      const { commit, close } = await open(folder)
      // Each commit deletes the record (receipt) of the previous one, so the node can't notice a lost commit: the
      // LevelState itself must.
      for (const index of [1, 2, 3, 4, 5, 6]) {
        await commit(index, { values: { [`key ${index}`]: `value ${index}`.padEnd(40_000) }, keepAfter: index - 1 })
      }
      await close()
      const journal = fileIn(join(folder, 'db-0'), /\.log$/)
      const bytes = readFileSync(journal)
      bytes[bytes.indexOf(`value ${lost}`)]! ^= 1
      writeFileSync(journal, bytes)

      await expectRefusal(folder, 'RAFT_CORRUPTION', journal)
    },
  )

  it.each([
    ['file CURRENT', /^CURRENT$/],
    ['manifest', /^MANIFEST-/],
    ['journal', /\.log$/],
    ['table', /\.ldb$/],
  ])("a LevelState reports corruption at startup and changes nothing if LevelDB's %s is missing", async (_, name) => {
    const folder = tempDirectory()
    await (await open(folder, { key: 'old' })).close()
    // Reopen the state, which makes LevelDB move the journal into a table.
    await (await open(folder)).close()
    rmSync(fileIn(join(folder, 'db-0'), name))

    await expectRefusal(folder, 'RAFT_CORRUPTION', 'db-0')
  })

  it('a LevelState commit deletes the records of earlier commits (receipts) up to the index `keepAfter`, including those from before a restart', async () => {
    const folder = tempDirectory()
    const first = await open(folder)
    for (const index of [1, 2, 3]) await first.commit(index)
    await first.close()
    const second = await open(folder)
    await second.commit(10, { keepAfter: 2 })
    await second.close()

    expect((await open(folder)).indexes).toEqual([3, 10])
  })

  it('a LevelState finds a long non-ASCII key after reading a short key', async () => {
    const key = '€'.repeat(100)
    const { get } = await open(tempDirectory(), { ab: 'short', [key]: 'long' })
    expect([get('ab'), get(key)]).toEqual(['short', 'long'])
  })

  it('a LevelState reports a value that was altered on disk as corruption, and keeps it out of Raft snapshots', async () => {
    const folder = tempDirectory()
    await (await open(folder, { key: '100' })).close()
    const db = new Level(join(folder, 'db-0'), { valueEncoding: 'hex' })
    const stored = '\x05texts\0key'
    await db.put(stored, `${(await db.get(stored)).slice(0, -2)}31`)
    await db.close()
    // Reopen LevelDB to move the altered value from the journal into a table. In the journal, the startup check would
    // already reject it.
    await db.open()
    await db.close()
    const { state, get, reportCorruption } = await open(folder)

    expect(() => get('key')).toThrow('fails its checksum')
    expect(reportCorruption).toHaveBeenCalledOnce()
    await expect((await open(tempDirectory())).state.restore(state.snapshot())).rejects.toThrow('fails its checksum')
  })
})

describe('a folder that does not belong to the LevelState', () => {
  const start = (directory: string) =>
    openCluster({
      id: 'a',
      directory,
      transport: new MemoryNetwork().transport('a'),
      node: { logger: consoleLogger('silent'), snapshot: { trailingEntries: 0 } },
      states: { texts: new Texts() },
    })

  /**
   * Runs a single-member cluster until it has compacted its log, and stops it. Returns its directory and the
   * LevelState's folder.
   */
  async function stoppedCluster() {
    const directory = tempDirectory()
    const cluster = await start(directory)
    try {
      await cluster.state<Values, void>('texts').propose({ key: 'value' }, PATIENT)
      await cluster.node.takeSnapshot(PATIENT)
      // Wait for log compaction, because a complete log could rebuild the state.
      await cluster.node.waitFor(({ firstIndex }) => firstIndex > 1, PATIENT)
    } finally {
      await cluster.close()
    }
    return { directory, folder: join(directory, 'node-a', 'states', 'texts') }
  }

  it.each(['0', '1'])(
    'a LevelState refuses to open a folder in which the earlier state-on-disk example wrote a database named %s, and changes nothing',
    async (name) => {
      const folder = tempDirectory()
      await writeExampleStore(folder, name)

      await expectRefusal(folder, 'RAFT_VERSION', 'which no LevelState has written')
    },
  )

  it('openCluster refuses a store written by the earlier state-on-disk example at every start, and leaves it in place', async () => {
    const { directory, folder } = await stoppedCluster()
    rmSync(join(folder, 'db-0'), { recursive: true })
    await writeExampleStore(folder, '0')
    const names = namesIn(directory)
    const contents = contentsOf(folder)

    for (let starts = 0; starts < 2; starts++) {
      await expect(start(directory)).rejects.toMatchObject({
        code: 'RAFT_VERSION',
        message: expect.stringContaining('which no LevelState has written'),
      })
    }
    expect([namesIn(directory), contentsOf(folder)]).toEqual([names, contents])
  })

  it("a single-member cluster fails to start with RAFT_CORRUPTION if its LevelState's folder is missing", async () => {
    const { directory, folder } = await stoppedCluster()
    rmSync(folder, { recursive: true })

    await expect(start(directory)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it("openCluster fails with RAFT_IDENTITY if a LevelState's folder comes from another cluster", async () => {
    const { directory, folder } = await stoppedCluster()
    const other = await stoppedCluster()
    rmSync(folder, { recursive: true })
    renameSync(other.folder, folder)

    await expect(start(directory)).rejects.toMatchObject({ code: 'RAFT_IDENTITY' })
  })
})
