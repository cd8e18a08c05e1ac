// levelStorage: how its directory is created and locked, and errors that name the directory.
import { randomBytes } from 'node:crypto'
import { appendFile, readdir, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import {
  type LevelDatabase,
  type LevelIterator,
  LevelLogStore,
  type LevelRange,
  levelStorage,
} from '../../../src/stores/level/index.js'
import { MAX_INFO_LOG_BYTES } from '../../../src/stores/level/info-log.js'
import { ALL, command, commands } from '../../../src/testing/suites/log-fixture.js'
import { metaAt } from '../../../src/testing/suites/snapshot-fixture.js'
import { LOCK_OWNER } from '../../support/directory-locks.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

let root = ''
beforeEach(() => {
  root = tempDirectory('helios-storage-')
})

const rejection = async (promise: Promise<unknown>) =>
  await promise.then(
    () => 'resolved',
    (error: unknown) => error,
  )
const modeOf = async (path: string) => ((await stat(path)).mode & 0o777).toString(8)

describe('levelStorage', () => {
  test('levelStorage creates no files before the log is opened', async () => {
    const { logStore } = levelStorage({ directory: join(root, 'node') })
    expect(await readdir(root)).toEqual([])
    await logStore.close()
    expect(await readdir(root)).toEqual([])
  })

  test.runIf(has('unixModes'))(
    'levelStorage creates its directory and missing parents with owner-only permissions',
    async () => {
      const directory = join(root, 'deep', 'node')
      const { logStore, snapshotStore } = levelStorage({ directory })
      await logStore.open()
      const sink = await snapshotStore.create(metaAt(3))
      await sink.write(new Uint8Array(10))
      await sink.commit()
      for (const path of [join(root, 'deep'), directory, join(directory, 'log'), join(directory, 'snapshots')]) {
        expect(await modeOf(path), path).toBe('700')
      }
      const [file = ''] = await readdir(join(directory, 'snapshots'))
      expect(await modeOf(join(directory, 'snapshots', file))).toBe('600')
      await logStore.close()
    },
  )

  test('levelStorage keeps the log and snapshots when reopened by the same or a new instance', async () => {
    const directory = join(root, 'node')
    const storage = levelStorage({ directory })
    await storage.logStore.open()
    await storage.logStore.write({ entries: commands(1, 3, 1) })
    const sink = await storage.snapshotStore.create(metaAt(2))
    await sink.write(Uint8Array.of(1, 2, 3))
    await sink.commit()
    for (const again of [storage, levelStorage({ directory })]) {
      await storage.logStore.close()
      await storage.snapshotStore.close()
      expect((await again.logStore.open()).lastIndex).toBe(3)
      expect(await again.logStore.read(1, 3, ALL)).toEqual(commands(1, 3, 1))
      expect((await again.snapshotStore.latest())?.sizeBytes).toBe(3)
      await again.logStore.close()
    }
  })

  test('opening a directory in use fails with RAFT_LOCKED and its path, and the holder is unaffected (H85)', async () => {
    const directory = join(root, 'node')
    const first = levelStorage({ directory }).logStore
    await first.open()
    const error = await rejection(levelStorage({ directory }).logStore.open())
    expect(error).toMatchObject({ code: 'RAFT_LOCKED' })
    expect(String(error)).toContain(`'${join(directory, 'log')}' is in use by ${LOCK_OWNER}`)
    await first.write({ entries: commands(1, 1, 1) })
    await first.close()
    const second = levelStorage({ directory }).logStore
    expect((await second.open()).lastIndex).toBe(1)
    await second.close()
  })

  test('a missing CURRENT file fails with RAFT_CORRUPTION instead of creating an empty log (H88)', async () => {
    const directory = join(root, 'node')
    const { logStore } = levelStorage({ directory })
    await logStore.open()
    await logStore.write({ entries: commands(1, 3, 1) })
    await logStore.close()
    const before = await readdir(join(directory, 'log'))
    await rm(join(directory, 'log', 'CURRENT'))
    const error = await rejection(logStore.open())
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain('CURRENT is missing')
    expect(await readdir(join(directory, 'log'))).toEqual(before.filter((name) => name !== 'CURRENT'))
  })

  test('corruption that LevelDB itself detects is reported as RAFT_CORRUPTION', async () => {
    const directory = join(root, 'node')
    const { logStore } = levelStorage({ directory })
    await logStore.open()
    await logStore.close()
    const manifest = (await readdir(join(directory, 'log'))).find((name) => name.startsWith('MANIFEST')) ?? ''
    await writeFile(join(directory, 'log', manifest), 'rubbish')
    const error = await rejection(logStore.open())
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain(directory)
  })

  // Parity: H FileSS_BadPerm
  test('a directory that is a file or cannot be created fails with RAFT_STORAGE and its path', async () => {
    const file = join(root, 'file')
    await writeFile(file, '')
    for (const directory of [file, join(file, 'below')]) {
      const error = await rejection(levelStorage({ directory }).logStore.open())
      expect(error).toMatchObject({ code: 'RAFT_STORAGE' })
      expect(String(error)).toContain(directory)
    }
  })

  test.runIf(has('linux'))(
    'levelStorage fails instead of hanging where no directory can be created, as in /proc',
    async () => {
      const error = await rejection(levelStorage({ directory: '/proc/helios/node' }).logStore.open())
      expect(error).toMatchObject({ code: 'RAFT_STORAGE' })
    },
  )

  test('levelStorage rejects a directory option that is not a path', () => {
    for (const directory of ['', undefined, 7]) {
      expect(() => levelStorage({ directory: directory as never })).toThrow('give the path of a directory')
    }
  })
})

test.runIf(has('openFileChanges'))("levelStorage frees the space of LevelDB's info log as it runs", async () => {
  const { logStore } = levelStorage({ directory: root })
  await logStore.open()
  onTestFinished(() => logStore.close())
  const path = join(root, 'log', 'LOG')
  await appendFile(path, randomBytes(2 * MAX_INFO_LOG_BYTES))
  const data = new Uint8Array(1024 * 1024)
  for (let index = 1; index <= 6; index++) await logStore.write({ entries: [{ ...command(index, 1), data }] })
  expect((await stat(path)).size).toBeLessThan(10_000)
})

test.runIf(has('openFileChanges'))(
  "LevelDB's info log, which is sparse once it was trimmed, doesn't count toward the size of a log",
  async () => {
    const { logStore } = levelStorage({ directory: root })
    await logStore.open()
    onTestFinished(() => logStore.close())
    await logStore.write({ entries: commands(1, 3, 1) })
    await truncate(join(root, 'log', 'LOG'), 64 * MAX_INFO_LOG_BYTES)
    await logStore.compact(2)
    expect(logStore.sizeBytes).toBeLessThan(10_000)
  },
)

test('a large read of a LevelDB log leaves no iterator with a batch of several entries, which classic-level would keep', async () => {
  const database = new Level<Uint8Array, Uint8Array>(root)
  const logStore = new LevelLogStore({ database })
  await logStore.open()
  onTestFinished(() => logStore.close())
  const data = new Uint8Array(64 * 1024)
  await logStore.write({ entries: commands(1, 40, 1).map((entry) => ({ ...entry, data })) })
  const lastBatchSizes = new Map<object, number>()
  const create = database.iterator.bind(database) as (range: LevelRange) => LevelIterator
  ;(database as LevelDatabase).iterator = (range) => {
    const iterator = create(range)
    const nextv = async (size: number) => {
      const batch = await iterator.nextv(size)
      lastBatchSizes.set(iterator, batch.length)
      return batch
    }
    return { nextv, close: () => iterator.close() }
  }
  expect(await logStore.read(1, 40, 1024 * 1024)).toHaveLength(16)
  expect(await logStore.read(33, 40, 1024 * 1024)).toHaveLength(8)
  expect([...lastBatchSizes.values()]).toEqual([1, 0])
})
