// What a LevelState finds in its folder at a start: leftovers of a restore, lost files, and another program's data.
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

/** A folder whose state held `old` and has restored `new`. */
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

/** The layout of the store that examples/state-on-disk had before LevelState, and that users have copied. */
async function writeExampleStore(folder: string, database: string): Promise<void> {
  const db = new Level(join(folder, database))
  const records = { dann: '100', n: '1', r0000000000000003: 'receipt', w: '1', w1: '1' }
  await db.batch(Object.entries(records).map(([key, value]) => ({ type: 'put', key, value })))
  await db.close()
  if (database !== '0') writeFileSync(join(folder, 'current'), database)
}

describe('the folder of a LevelState after a restore', () => {
  it('a start after an uncommitted restore finds the old state, and removes the new one', async () => {
    const folder = await restoredFolder({ isCommitted: false })
    expect(namesIn(folder)).toEqual(['db-0', 'db-1'])

    expect((await open(folder)).get('key')).toBe('old')
    expect(namesIn(folder)).toEqual(['db-0'])
  })

  it('the commit after a restore removes the old database, and so does a start if a crash left it', async () => {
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
  ])('a start reports corruption and changes nothing if %s', async (_, damage) => {
    const folder = await restoredFolder({ isCommitted: true })
    damage(folder)

    await expectRefusal(folder, 'RAFT_CORRUPTION', 'has lost its current database')
  })
})

describe('the database of a LevelState', () => {
  it.each([1, 3, 6])('a start reports corruption if commit %i of 6 is damaged in the journal', async (lost) => {
    const folder = tempDirectory()
    const { commit, close } = await open(folder)
    // Each commit deletes the receipt before it, so the node couldn't notice a gap.
    for (const index of [1, 2, 3, 4, 5, 6])
      await commit(index, { values: { [`key ${index}`]: `value ${index}`.padEnd(40_000) }, keepAfter: index - 1 })
    await close()
    const journal = fileIn(join(folder, 'db-0'), /\.log$/)
    const bytes = readFileSync(journal)
    bytes[bytes.indexOf(`value ${lost}`)]! ^= 1
    writeFileSync(journal, bytes)

    await expectRefusal(folder, 'RAFT_CORRUPTION', journal)
  })

  it.each([
    ['file CURRENT', /^CURRENT$/],
    ['manifest', /^MANIFEST-/],
    ['journal', /\.log$/],
    ['table', /\.ldb$/],
  ])("a start without LevelDB's %s reports corruption, and changes nothing", async (_, name) => {
    const folder = tempDirectory()
    await (await open(folder, { key: 'old' })).close()
    // The second start turns the journal into a table.
    await (await open(folder)).close()
    rmSync(fileIn(join(folder, 'db-0'), name))

    await expectRefusal(folder, 'RAFT_CORRUPTION', 'db-0')
  })

  it('a commit deletes the receipts up to keepAfter, also those from before a restart', async () => {
    const folder = tempDirectory()
    const first = await open(folder)
    for (const index of [1, 2, 3]) await first.commit(index)
    await first.close()
    const second = await open(folder)
    await second.commit(10, { keepAfter: 2 })
    await second.close()

    expect((await open(folder)).indexes).toEqual([3, 10])
  })

  it('a long key that is not ASCII is found after a short one was read', async () => {
    const key = '€'.repeat(100)
    const { get } = await open(tempDirectory(), { ab: 'short', [key]: 'long' })
    expect([get('ab'), get(key)]).toEqual(['short', 'long'])
  })

  it('a value that was changed on disk is reported when it is read, and enters no snapshot', async () => {
    const folder = tempDirectory()
    await (await open(folder, { key: '100' })).close()
    const db = new Level(join(folder, 'db-0'), { valueEncoding: 'hex' })
    const stored = '\x05texts\0key'
    await db.put(stored, `${(await db.get(stored)).slice(0, -2)}31`)
    await db.close()
    // Moves that write into a table, because the high-water mark doesn't expect it in the journal.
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

  /** Runs a cluster of one up to a checkpoint, and returns its directory and the state's folder. */
  async function stoppedCluster() {
    const directory = tempDirectory()
    const cluster = await start(directory)
    try {
      await cluster.state<Values, void>('texts').propose({ key: 'value' }, PATIENT)
      await cluster.node.takeSnapshot(PATIENT)
      // Otherwise the log could rebuild the state.
      await cluster.node.waitFor(({ firstIndex }) => firstIndex > 1, PATIENT)
    } finally {
      await cluster.close()
    }
    return { directory, folder: join(directory, 'node-a', 'states', 'texts') }
  }

  it.each(['0', '1'])(
    "a start refuses database %s of the former example's store, and changes nothing",
    async (name) => {
      const folder = tempDirectory()
      await writeExampleStore(folder, name)

      await expectRefusal(folder, 'RAFT_VERSION', 'which no LevelState has written')
    },
  )

  it("openCluster refuses the former example's store at every start, and doesn't set it aside", async () => {
    const { directory, folder } = await stoppedCluster()
    rmSync(join(folder, 'db-0'), { recursive: true })
    await writeExampleStore(folder, '0')
    const [names, contents] = [namesIn(directory), contentsOf(folder)]

    for (let starts = 0; starts < 2; starts++)
      await expect(start(directory)).rejects.toMatchObject({
        code: 'RAFT_VERSION',
        message: expect.stringContaining('which no LevelState has written'),
      })
    expect([namesIn(directory), contentsOf(folder)]).toEqual([names, contents])
  })

  it("the only member reports corruption if its state's folder is missing", async () => {
    const { directory, folder } = await stoppedCluster()
    rmSync(folder, { recursive: true })

    await expect(start(directory)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it("a start refuses the folder of another cluster's state", async () => {
    const [{ directory, folder }, other] = [await stoppedCluster(), await stoppedCluster()]
    rmSync(folder, { recursive: true })
    renameSync(other.folder, folder)

    await expect(start(directory)).rejects.toMatchObject({ code: 'RAFT_IDENTITY' })
  })
})
