// Runs the published conformance suite on every log store in the package, and on LevelLogStore over memory-level.
import { randomUUID } from 'node:crypto'
import { cp, mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MemoryLevel } from 'memory-level'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { LogStore } from '../../../src/interfaces/log-store.js'
import type { RaftStorage } from '../../../src/interfaces/snapshot-store.js'
import { LevelLogStore } from '../../../src/stores/level/index.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { CountedBatch } from '../../../src/stores/level/counted-batch.js'
import { TABLE } from '../../../src/stores/level/keys.js'
import { MemoryLogStore } from '../../../src/stores/memory/index.js'
import type { StoreFactory } from '../../../src/testing/suites/conformance.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { testLogStore } from '../../../src/testing/suites/log-store-suite.js'
import { WITHOUT_LOCKS } from '../../support/directory-locks.js'
import { SEED } from '../../support/seed.js'
import { bySize } from '../../support/test-size.js'
import { forbidWarnings } from '../../support/process-warnings.js'
import { isBatchRecord, withFormat } from '../../tools/src/base/level-formats.js'

forbidWarnings()

describe('MemoryLogStore', () => {
  void testLogStore(
    () => {
      const store = new MemoryLogStore()
      return { create: async () => store, reopen: async () => store, crash: () => store.close() }
    },
    test,
    { seed: SEED },
  )
})

describe('LevelLogStore over memory-level', () => {
  void testLogStore(
    () => {
      const database = new MemoryLevel<string, string>()
      const make = async () => new LevelLogStore({ database })
      return { create: make, reopen: make }
    },
    test,
    { seed: SEED },
  )
})

describe('LevelLogStore over LevelDB', { tags: 'slow' }, () => {
  void testLogStore(() => directoryFactory(levelStorage), test, { seed: SEED })
})

describe('LevelLogStore over LevelDB, with batch records', { tags: 'slow' }, () => {
  let batchRecords = 0
  beforeAll(() => {
    const { put } = CountedBatch.prototype
    const spy = vi.spyOn(CountedBatch.prototype, 'put').mockImplementation(function (this: CountedBatch, key, value) {
      if (key[0] === TABLE.entry && isBatchRecord(value)) batchRecords += 1
      put.call(this, key, value)
    })
    return () => spy.mockRestore()
  })
  afterAll(() => expect(batchRecords, 'batch records that the suite wrote').toBeGreaterThan(0))

  const batchedStorage = (options: { directory: string }): RaftStorage => {
    const storage = levelStorage(options)
    return { ...storage, logStore: withFormat(storage.logStore, { allowsBatchRecords: true }) }
  }
  void testLogStore(() => directoryFactory(batchedStorage), test, { seed: SEED })
})

// Each case zero-fills its segments first. At the default size that takes as long as all the other stores together.
if (bySize({ quick: false, full: true })) {
  describe('WalLogStore', () => {
    void testLogStore(() => directoryFactory(walStorage), test, { seed: SEED })
  })
}

describe('WalLogStore with small segments', { tags: 'slow' }, () => {
  void testLogStore(() => directoryFactory(({ directory }) => walStorage({ directory, segmentBytes: 4096 })), test, {
    seed: SEED,
  })
})

/** Simulates a crash by opening a copy of the live directory, for which nothing was closed or flushed. */
function directoryFactory(storage: (options: { directory: string }) => RaftStorage): StoreFactory<LogStore> {
  let directory = ''
  let store: LogStore | null = null
  const roots: string[] = []
  const make = async () => {
    store = storage({ directory }).logStore
    return store
  }
  return {
    create: async () => {
      const root = await mkdtemp(join(tmpdir(), 'helios-log-'))
      roots.push(root)
      directory = join(root, 'node')
      return await make()
    },
    reopen: make,
    crash: async () => {
      const copy = await copyOfOneMoment(directory)
      await store?.close()
      directory = copy
    },
    destroy: async () => {
      for (const root of roots) await rm(root, { recursive: true, force: true })
    },
  }
}

/**
 * Takes a consistent copy. LevelDB moves files in the background, so this retries until nothing changed during the
 * copy.
 */
async function copyOfOneMoment(directory: string): Promise<string> {
  for (let attempt = 0; attempt < 1_000; attempt++) {
    const copy = join(directory, '..', randomUUID())
    const before = await listing(directory)
    const isWhole = await cp(directory, copy, WITHOUT_LOCKS).then(
      () => true,
      () => false,
    )
    if (isWhole && (await listing(directory)) === before) return copy
    await rm(copy, { recursive: true, force: true })
  }
  throw new Error(`${directory} never stands still`)
}

async function listing(directory: string): Promise<string> {
  const names = (await readdir(directory, { recursive: true })).sort()
  const sizes = names.map((name) =>
    stat(join(directory, name)).then(({ size, mtimeMs }) => `${name} ${size} ${mtimeMs}`),
  )
  return (await Promise.allSettled(sizes))
    .map((result) => (result.status === 'fulfilled' ? result.value : 'gone'))
    .join('\n')
}
