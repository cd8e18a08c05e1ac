// A large read for a lagging follower must take few event loop turns, because a busy leader appends more in each.
// Real files and a real LevelDB.
// @module-tag slow
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { LogStore } from '../../../src/interfaces/log-store.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { DirectoryFiles } from '../../../src/stores/wal/directory-files.js'
import { WalLogStore } from '../../../src/stores/wal/index.js'
import { entry } from '../../support/log-entries.js'
import { withFormat } from '../../tools/src/base/level-formats.js'

const ENTRY_COUNT = 6_000
const ENTRY_BYTES = 1_024

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'large-reads-'))
  onTestFinished(() => rm(directory, { recursive: true, force: true }))
  return directory
}

async function fill(store: LogStore): Promise<void> {
  await store.open()
  onTestFinished(() => store.close())
  for (let first = 1; first <= ENTRY_COUNT; first += 200) {
    await store.write({ entries: Array.from({ length: 200 }, (_, at) => entry(first + at, 1, ENTRY_BYTES)) })
  }
}

const readAll = (store: LogStore) => store.read(1, ENTRY_COUNT, ENTRY_COUNT * ENTRY_BYTES)

test('the WAL reads 6 MB of entries in two slices', async () => {
  const directory = await temporaryDirectory()
  const files = new DirectoryFiles(directory)
  const store = new WalLogStore({ directory, files })
  await fill(store)
  const sizes: number[] = []
  const open = files.open.bind(files)
  files.open = async (name) => {
    const file = await open(name)
    const read = file.read.bind(file)
    return Object.assign(file, { read: (at: number, size: number) => (sizes.push(size), read(at, size)) })
  }
  expect(await readAll(store)).toHaveLength(ENTRY_COUNT)
  expect(sizes).toHaveLength(2)
})

test('the WAL keeps a segment open between large reads, and closes it after a small read and at `close`', async () => {
  const directory = await temporaryDirectory()
  const files = new DirectoryFiles(directory)
  const store = new WalLogStore({ directory, files })
  await fill(store)
  const calls: string[] = []
  const open = files.open.bind(files)
  files.open = async (name) => {
    const file = await open(name)
    const close = file.close.bind(file)
    calls.push('open')
    return Object.assign(file, { close: () => (calls.push('close'), close()) })
  }
  const first = await readAll(store)
  expect((await readAll(store)).at(-1)).toEqual(first.at(-1))
  expect(calls).toEqual(['open'])
  await store.read(1, 1, ENTRY_BYTES)
  expect(calls).toEqual(['open', 'close'])
  await readAll(store)
  await store.close()
  expect(calls).toEqual(['open', 'close', 'open', 'close'])
})

test.each([false, true])(
  'the LevelDB log store reads 6 MB of entries in two slices (batch records: %s)',
  async (allowsBatchRecords) => {
    const { logStore } = levelStorage({ directory: await temporaryDirectory() })
    await fill(withFormat(logStore, { allowsBatchRecords }))
    const iterator = vi.spyOn(Level.prototype, 'iterator')
    onTestFinished(() => iterator.mockRestore())
    expect(await readAll(logStore)).toHaveLength(ENTRY_COUNT)
    expect(iterator).toHaveBeenCalledTimes(2)
  },
)
