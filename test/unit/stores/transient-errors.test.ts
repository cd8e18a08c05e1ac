// Tests that a transient error never causes an intact log to be reported as damaged, or to be repaired.
import { randomBytes } from 'node:crypto'
import { type FileHandle, open, readdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import type { LogStore } from '../../../src/interfaces/log-store.js'
import { hasCrc32c } from '../../../src/stores/level/crc32c.js'
import { verifyDatabase } from '../../../src/stores/level/directory-guard.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { entriesOf } from '../../../src/stores/wal/batch.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { ALL, command, commands } from '../../../src/testing/suites/log-fixture.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('../../../src/stores/level/crc32c.js', { spy: true })
vi.mock('../../../src/stores/wal/batch.js', { spy: true })

afterEach(() => {
  vi.resetAllMocks()
  vi.restoreAllMocks()
})

function failToAllocate(): never {
  throw new Error(`${new ArrayBuffer(2 ** 52).byteLength} bytes were allocated`)
}

/** Creates a closed LevelDB log whose entries 1..9 are in a table. */
async function levelLog(): Promise<{ readonly store: LogStore; readonly folder: string }> {
  const directory = tempDirectory()
  const store = levelStorage({ directory }).logStore
  onTestFinished(() => store.close())
  await store.open()
  await store.write({ entries: commands(1, 9, 1) })
  await store.close()
  await store.open()
  await store.close()
  return { store, folder: join(directory, 'log') }
}

test("a read of a LevelDB log fails with RAFT_STORAGE while a table file can't be opened, and succeeds afterwards", {
  tags: 'slow',
}, async () => {
  const directory = tempDirectory()
  const folder = join(directory, 'log')
  const store = levelStorage({ directory }).logStore
  onTestFinished(() => store.close())
  // The entries fill three tables, and startup opens only the first and the last.
  const entries = commands(1, 12, 1).map((entry) => ({ ...entry, data: new Uint8Array(randomBytes(512 * 1024)) }))
  await store.open()
  await store.write({ entries })
  await store.close()
  const level = new Level(folder) as Level & { compactRange(a: string, z: string): Promise<void> }
  await level.compactRange('\0', 'z')
  await level.close()
  await store.open()
  const tables = (await readdir(folder)).filter((name) => name.endsWith('.ldb')).sort()
  const middle = join(folder, tables[1]!)

  await rename(middle, `${middle}.away`)
  await expect(store.read(1, 12, ALL)).rejects.toMatchObject({
    code: 'RAFT_STORAGE',
    // LevelDB appends its file names with a slash on every system.
    message: expect.stringContaining(`${folder}/${tables[1]}`),
  })

  await rename(`${middle}.away`, middle)
  expect(await store.read(1, 12, ALL)).toHaveLength(12)
})

test.each([
  ['verified', Number.POSITIVE_INFINITY],
  ['only read', 0],
])(
  'a LevelDB table that is %s at startup is not reported as damaged if file reads return fewer bytes than requested',
  async (_, bytes) => {
    const { folder } = await levelLog()
    const file = await open(join(folder, 'CURRENT'))
    await file.close()
    const handles = Object.getPrototypeOf(file) as {
      read(this: FileHandle, bytes: Uint8Array, offset: number, length: number, position: number): Promise<unknown>
    }
    const { read } = handles
    const shortRead = vi.spyOn(handles, 'read').mockImplementation(function (
      this: FileHandle,
      into,
      offset,
      length,
      at,
    ) {
      return read.call(this, into, offset, Math.min(length, 100), at)
    })
    await verifyDatabase(folder, bytes)
    expect(shortRead.mock.calls.length).toBeGreaterThan(2)
  },
)

test('a failed allocation while any block of a LevelDB log is verified gives RAFT_STORAGE, and discards nothing', {
  tags: 'slow',
}, async () => {
  const { store, folder } = await levelLog()
  vi.mocked(hasCrc32c).mockClear()
  await verifyDatabase(folder)
  const checkCount = vi.mocked(hasCrc32c).mock.calls.length
  const mayDiscard = vi.fn(async () => true)
  expect(checkCount).toBeGreaterThan(3)
  for (let failing = 0; failing < checkCount; failing++) {
    vi.mocked(hasCrc32c).mockReset()
    for (let left = failing; left > 0; left--) vi.mocked(hasCrc32c).mockReturnValueOnce(true)
    vi.mocked(hasCrc32c).mockImplementationOnce(failToAllocate)
    await expect(store.open({ mayDiscard })).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
  }
  expect(mayDiscard).not.toHaveBeenCalled()
  expect((await store.open()).lastIndex).toBe(9)
})

test('a failed allocation while a WAL decodes entries gives RAFT_STORAGE, at startup and in a read', {
  tags: 'slow',
}, async () => {
  const store = walStorage({ directory: tempDirectory() }).logStore
  onTestFinished(() => store.close())
  await store.open()
  await store.write({ entries: [command(1, 1)] })
  await store.close()

  vi.mocked(entriesOf).mockImplementationOnce(failToAllocate)
  await expect(store.open()).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
  await store.open()
  vi.mocked(entriesOf).mockImplementationOnce(failToAllocate)
  await expect(store.read(1, 1, ALL)).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
  expect(await store.read(1, 1, ALL)).toEqual([command(1, 1)])
})
