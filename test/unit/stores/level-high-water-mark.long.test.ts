// The high-water mark distinguishes a log that has lost its tail from one whose last write was torn by a crash:
// everything up to the mark must be present (H81). The mark must never reject a valid log, whatever a crash or an older
// release did in the meantime.
import { cp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { Level } from 'level'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { BYTES } from '../../../src/stores/level/database.js'
import { LevelDirectory } from '../../../src/stores/level/level-directory.js'
import { levelStorage, LevelLogStore } from '../../../src/stores/level/index.js'
import { HighWaterMarkFile } from '../../../src/stores/level/high-water-mark.js'
import { command } from '../../../src/testing/suites/log-fixture.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ENTRIES = 20
/** Copy options that skip the lock socket and the owner file, which are not part of the log. */
const WITHOUT_LOCK = { recursive: true, filter: (path: string) => !/^(lock|owner)-/.test(basename(path)) }
let root = ''
let directory = ''
beforeEach(() => {
  root = tempDirectory('helios-reached-')
  directory = join(root, 'node')
})
afterEach(() => {
  vi.useRealTimers()
})

const entry = (index: number) => ({ ...command(index, 1), data: new Uint8Array(100).fill(index) })

/** Opens the log, appends `count` entries and closes it. */
async function appendAndClose(count: number): Promise<void> {
  const { logStore } = levelStorage({ directory })
  const { lastIndex } = await logStore.open()
  for (let index = lastIndex + 1; index <= lastIndex + count; index++) await logStore.write({ entries: [entry(index)] })
  await logStore.close()
}

/** Opens a copy of the directory after applying `change`. Returns the last index, or the error. */
async function start(
  change: (folder: string) => Promise<unknown> = async () => undefined,
  from: string = directory,
): Promise<unknown> {
  const copy = join(root, 'copy')
  await cp(from, copy, WITHOUT_LOCK)
  await change(join(copy, 'log'))
  const { logStore } = levelStorage({ directory: copy })
  try {
    return (await logStore.open()).lastIndex
  } catch (error) {
    return error
  } finally {
    await logStore.close()
    await rm(copy, { recursive: true })
  }
}

async function newestJournal(folder: string): Promise<string> {
  const names = (await readdir(folder)).filter((name) => name.endsWith('.log'))
  return join(folder, names.sort().at(-1) ?? '')
}

const cutTo = (bytes: number) => async (folder: string) => truncate(await newestJournal(folder), bytes)

test('opening a cleanly closed LevelDB log whose journal was truncated fails with RAFT_CORRUPTION and the file name, instead of losing entries', async () => {
  await appendAndClose(ENTRIES)
  const { length } = await readFile(await newestJournal(join(directory, 'log')))
  expect(length).toBeGreaterThan(ENTRIES * 100)
  for (const bytes of [0, 1, 700, 1_000, length - 200, length - 30, length - 1]) {
    const answer = await start(cutTo(bytes))
    expect(answer, `cut to ${bytes} of ${length} bytes`).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(answer)).toMatch(/000003\.log': its end is lost: the log had reached write 22,/)
  }
})

test('opening a cleanly closed LevelDB log fails with RAFT_CORRUPTION if any sector of its journal was zeroed', async () => {
  await appendAndClose(ENTRIES)
  const { length } = await readFile(await newestJournal(join(directory, 'log')))
  for (let sector = 0; sector < length; sector += 512) {
    const answer = await start(async (folder) => {
      const journal = await newestJournal(folder)
      await writeFile(journal, (await readFile(journal)).fill(0, sector, Math.min(sector + 512, length)))
    })
    expect(answer, `zeros from ${sector}`).toMatchObject({ code: 'RAFT_CORRUPTION' })
  }
})

test('opening a LevelDB log fails with RAFT_CORRUPTION if all its files are gone except the marker file that records the last write', async () => {
  await appendAndClose(ENTRIES)
  const answer = await start(async (folder) => {
    for (const name of await readdir(folder)) if (name !== 'reached') await rm(join(folder, name), { recursive: true })
  })
  expect(answer).toMatchObject({ code: 'RAFT_CORRUPTION' })
})

test('a LevelDB log opens with all its entries when the marker file that records its last write is missing or truncated', async () => {
  await appendAndClose(ENTRIES)
  expect(await start((folder) => rm(join(folder, 'reached')))).toBe(ENTRIES)
  for (const bytes of [0, 5, 20]) {
    expect(await start((folder) => truncate(join(folder, 'reached'), bytes))).toBe(ENTRIES)
  }
})

test('a LevelDB log that was reopened several times still detects a truncated journal and fails with RAFT_CORRUPTION', async () => {
  for (const count of [ENTRIES, 5, 0, 3]) await appendAndClose(count)
  expect(await start()).toBe(ENTRIES + 8)
  expect(await start(cutTo(100))).toMatchObject({ code: 'RAFT_CORRUPTION' })
})

test('a LevelDB log opens with all its entries after an older release of the library crashed in the middle of a write', async () => {
  await appendAndClose(ENTRIES)
  const answer = await start(async (folder) => {
    const level = new Level<Uint8Array, Uint8Array>(folder, { keyEncoding: 'view', valueEncoding: 'view' })
    await level.put(Uint8Array.of(9), new Uint8Array(100))
    await level.close()
    await cutTo(50)(folder)
  })
  expect(answer).toBe(ENTRIES)
})

test('a LevelDB log can be reopened after a crash that happened during or shortly after the previous open', async () => {
  await appendAndClose(ENTRIES)
  // LevelDB has created its next journal, but the manifest doesn't list it yet.
  expect(await start((folder) => writeFile(join(folder, '000007.log'), ''))).toBe(ENTRIES)
  // Freeze timers, so that the store's one-second update of the high-water mark doesn't run.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const { logStore } = levelStorage({ directory })
  await logStore.open()
  expect(await start()).toBe(ENTRIES)
  await logStore.write({ entries: [entry(ENTRIES + 1)] })
  expect(await start()).toBe(ENTRIES + 1)
  expect(await start(cutTo(60))).toBe(ENTRIES)
  await logStore.close()
})

test('after a crash, opening a LevelDB log fails with RAFT_CORRUPTION if a write older than one second is missing', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const { logStore } = levelStorage({ directory })
  await logStore.open()
  for (let index = 1; index <= ENTRIES; index++) await logStore.write({ entries: [entry(index)] })
  const { length } = await readFile(await newestJournal(join(directory, 'log')))
  expect(await start(cutTo(length - 200))).toBe(ENTRIES - 1)
  await vi.advanceTimersByTimeAsync(1_000)
  const folder = join(directory, 'log')
  // `waitFor` advances fake timers, which would give the store more than its second.
  vi.useRealTimers()
  await vi.waitFor(async () => expect((await readFile(join(folder, 'reached'))).length).toBeGreaterThan(0), 30_000)
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  expect(await start(cutTo(length - 200))).toMatchObject({ code: 'RAFT_CORRUPTION' })
  await logStore.write({ entries: [entry(ENTRIES + 1)] })
  expect(await start(cutTo(length + 100))).toBe(ENTRIES)
  await logStore.close()
})

test("a LevelDB log reopens without data loss when LevelDB's newest journal file was started by a deletion and holds no other write", async () => {
  const database = new LevelDirectory(directory)
  await database.open()
  const folder = join(directory, 'log')
  const before = await newestJournal(folder)
  const batch = database.batch()
  for (let key = 1; key <= 5; key++) batch.put(Uint8Array.of(key), new Uint8Array(1024 * 1024), BYTES)
  await batch.write({ sync: true })
  await database.clear({ ...BYTES, lt: Uint8Array.of(2) })
  // LevelDB converts the journal that contains the write into a table.
  await vi.waitFor(async () => expect(await readdir(folder)).not.toContain(basename(before)), { timeout: 10_000 })
  await database.close()
  await database.open()
  expect(await database.get(Uint8Array.of(5), BYTES)).toHaveLength(1024 * 1024)
  await database.close()
})

test('a LevelDB log opens with all its entries when one journal file ends in a partly written deletion and later writes are in the next file', async () => {
  await appendAndClose(ENTRIES)
  const answer = await start(async (folder) => {
    const journal = join(folder, '000003.log')
    const bytes = await readFile(journal)
    // Cut after the tenth record. Each record has its length at byte 4.
    let cut = 0
    for (let left = 10; left > 0; left--) cut += 7 + bytes.readUInt16LE(cut + 4)
    await writeFile(join(folder, '000009.log'), bytes.subarray(cut))
    // The power was cut after LevelDB had switched to the next journal, with half of a deletion written to this one.
    await writeFile(journal, bytes.subarray(0, cut + 20))
    const file = new HighWaterMarkFile(folder)
    await file.update({ journal: 9, write: 22 })
    await file.close()
  })
  expect(answer).toBe(ENTRIES)
})

test('a damaged deletion record in a cleanly closed LevelDB log fails with RAFT_CORRUPTION instead of being accepted as crash damage', async () => {
  const { logStore } = levelStorage({ directory })
  await logStore.open()
  for (let index = 1; index <= 5; index++) await logStore.write({ entries: [entry(index)] })
  await logStore.compact(3)
  await logStore.close()
  const answer = await start(async (folder) => {
    const journal = await newestJournal(folder)
    const bytes = await readFile(journal)
    // The deletion (0) of entry 1's 9-byte key. Only the write made by `close` follows it.
    const removal = bytes.indexOf(Uint8Array.of(0, 9, 4, 0, 0, 0, 0, 0, 0, 0, 1))
    expect(removal).toBeGreaterThan(0)
    bytes.writeUInt8(9, removal + 10)
    await writeFile(journal, bytes)
  })
  expect(answer).toMatchObject({ code: 'RAFT_CORRUPTION' })
})

test("on macOS the journal is synced after each write, because LevelDB leaves it in the drive's cache", async () => {
  const disk = join(root, 'disk')
  const syncFile = (path: string) => cp(path, join(disk, 'log', basename(path)))
  const database = new LevelDirectory(directory, { platform: 'darwin', syncFile })
  const store = new LevelLogStore({ database })
  await store.open()
  await cp(directory, disk, WITHOUT_LOCK)
  for (let index = 1; index <= ENTRIES; index++) {
    await store.write({ entries: [entry(index)] })
    // Simulate a power cut: only the synced part of the journal remains.
    if (index % 5 === 0) expect(await start(undefined, disk)).toBe(index)
  }
  await store.close()
})
