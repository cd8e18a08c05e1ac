// The log stores on real directories, while another program deletes, rotates or truncates their files.
import fs, { chmodSync, chownSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { LogStore } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { Level } from 'level'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { NodeStorePlace } from '../../../src/interfaces/node-log-options.js'
import { readHighWaterMark } from '../../../src/stores/level/high-water-mark.js'
import { JournalWriter, newestJournal } from '../../../src/stores/level/journal-writer.js'
import { flushLevel } from '../../../src/stores/level/lost-journal.js'
import { DirectoryFiles } from '../../../src/stores/wal/directory-files.js'
import { Journal } from '../../../src/stores/wal/journal.js'
import { has } from '../../support/facilities.js'
import {
  destroyLogFiles,
  JOURNAL_COPIES,
  LOG_FILE_FAULTS,
  type LogFileFault,
  logFilesIn,
} from '../../support/log-file-faults.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'

const FAULTS = Object.keys(LOG_FILE_FAULTS) as LogFileFault[]
const COPIES = Object.keys(JOURNAL_COPIES) as (keyof typeof JOURNAL_COPIES)[]
const NOBODY = 65_534
const HARD_STATE = { currentTerm: 3, votedFor: 'b' }
const SEGMENT_BYTES = 8_192

async function openLog(kind: 'level' | 'wal', where?: typeof PUBLIC) {
  const directory = tempDirectory('helios-lost-', where)
  const store: LogStore = (
    kind === 'level' ? levelStorage({ directory }) : walStorage({ directory, segmentBytes: SEGMENT_BYTES })
  ).logStore
  const onFileLost = vi.fn<NonNullable<NodeStorePlace['onFileLost']>>()
  Object.assign(store.storePlace!, { onFileLost })
  await store.open()
  onTestFinished(() => store.close())
  await store.write({ hardState: HARD_STATE })
  let lastIndex = 0
  const append = async (count: number, sizeBytes = 1_000): Promise<number> => {
    for (let left = count; left > 0; left--) {
      const data = new Uint8Array(sizeBytes)
      await store.write({ entries: [{ index: ++lastIndex, term: 3, type: 'command', timestamp: 0, data }] })
    }
    return lastIndex
  }
  /** Opens the log again, with a snapshot of `snapshotIndex`. */
  const reopen = async (snapshotIndex = 0) => {
    await store.close()
    return await store.open({ mayDiscard: async (index) => index <= snapshotIndex })
  }
  const checkFiles = () => (store.storePlace as NodeStorePlace).checkFiles!()
  return { directory, store, onFileLost, append, reopen, checkFiles }
}

/** Changes the result of each `stat` of a segment, as a network or overlay file system may. */
function changeStats(change: (stats: fs.BigIntStats) => fs.BigIntStats): void {
  withoutFileThreads()
  const { stat } = fs.promises
  const changed = (path: string, _: unknown, done: (error: unknown, stats?: fs.BigIntStats) => void): void =>
    void stat(path, { bigint: true })
      .then((stats) => (path.endsWith('.wal') ? change(stats) : stats))
      .then((stats) => done(null, stats), done)
  const spy = vi.spyOn(fs, 'stat').mockImplementation(changed as never)
  onTestFinished(() => spy.mockRestore())
}

/** A folder that every user can enter, which TMPDIR need not be. */
const PUBLIC = { parent: '/tmp' }

/** Runs `work` as a user who owns `directory`, and for whom file modes count, which they don't for root. */
async function withoutRoot(directory: string, work: () => Promise<unknown>): Promise<void> {
  if (process.geteuid!() !== 0) return void (await work())
  for (const name of ['', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })]) {
    chownSync(join(directory, name), NOBODY, NOBODY)
  }
  process.seteuid!(NOBODY)
  try {
    await work()
  } finally {
    process.seteuid!(0)
  }
}

describe.runIf(has('openFileChanges'))('a lost log file', () => {
  test.each(FAULTS)('levelStorage reports a journal that was %s, and keeps every entry and the vote', async (fault) => {
    const { directory, store, onFileLost, append, reopen } = await openLog('level')
    await append(4)
    // Only the end of a write that a check has seen reveals a truncation that leaves the journal's start.
    if (fault === 'halved') await poll(() => readHighWaterMark(join(directory, 'log')))
    const [path] = destroyLogFiles(directory, fault)
    await append(2)
    expect(await reopen()).toMatchObject({ hardState: HARD_STATE, firstIndex: 1, lastIndex: 6 })
    expect(await store.read(1, 6, Number.POSITIVE_INFINITY)).toHaveLength(6)
    expect(onFileLost.mock.calls).toEqual([[path]])
  })

  test('levelStorage reports a journal that is deleted while the log is idle', { tags: 'slow' }, async () => {
    const { directory, onFileLost, append } = await openLog('level')
    await append(1)
    await poll(() => readHighWaterMark(join(directory, 'log')))
    destroyLogFiles(directory, 'deleted')
    await poll(() => onFileLost.mock.calls.length > 0)
    expect(onFileLost).toHaveBeenCalledOnce()
  })

  test('levelStorage replaces a deleted journal before it acknowledges the next write', async () => {
    const { directory, append } = await openLog('level')
    destroyLogFiles(directory, 'deleted')
    await append(1)
    expect(logFilesIn(directory)).toHaveLength(1)
  })

  test.each(COPIES)('levelStorage keeps every entry if its journal is %s just before a clean stop', async (fault) => {
    const { directory, onFileLost, append, reopen } = await openLog('level')
    await append(4)
    const [path] = logFilesIn(directory)
    JOURNAL_COPIES[fault](path!)
    await append(2)
    expect(await reopen()).toMatchObject({ hardState: HARD_STATE, lastIndex: 6 })
    expect(onFileLost.mock.calls).toEqual([[path]])
  })

  test.each(COPIES)(
    'levelStorage replaces an idle journal that was %s before it acknowledges the next write, each time',
    { tags: 'slow' },
    async (fault) => {
      const { directory, onFileLost, append, reopen } = await openLog('level')
      await poll(() => readHighWaterMark(join(directory, 'log')))
      for (let round = 1; round <= 2; round++) {
        const [path] = logFilesIn(directory)
        JOURNAL_COPIES[fault](path!)
        await append(1)
        expect(onFileLost).toHaveBeenNthCalledWith(round, path)
        expect(logFilesIn(directory)).not.toContain(path)
      }
      expect(await reopen()).toMatchObject({ hardState: HARD_STATE, lastIndex: 2 })
    },
  )

  test('levelStorage replaces a busy journal that was overwritten by a copy before it acknowledges the next write', async () => {
    const { directory, onFileLost, append } = await openLog('level')
    const [path] = logFilesIn(directory)
    JOURNAL_COPIES['overwritten by a copy'](path!)
    await append(1)
    expect(onFileLost.mock.calls).toEqual([[path]])
  })

  test.runIf(has('linux') && has('unixModes'))(
    'levelStorage reports an idle journal that was rotated and replaced by an unreadable file, and keeps every entry',
    { tags: 'slow' },
    async () => {
      const { directory, onFileLost, append, reopen } = await openLog('level', PUBLIC)
      await append(4)
      const path = logFilesIn(directory)[0]!
      await withoutRoot(directory, () => {
        LOG_FILE_FAULTS.rotated(path)
        chmodSync(path, 0)
        return poll(() => !logFilesIn(directory).includes(path))
      })
      expect(await reopen()).toMatchObject({ hardState: HARD_STATE, lastIndex: 4 })
      expect(onFileLost.mock.calls).toEqual([[path]])
    },
  )

  test.runIf(has('linux') && has('unixModes'))(
    'an unreadable journal is reported and replaced even if a compaction has started it since the last write',
    async () => {
      const folder = tempDirectory('helios-lost-', PUBLIC)
      const level = new Level(folder)
      await level.open()
      const onFileLost = vi.fn()
      const flush = () => flushLevel(level)
      const journal = new JournalWriter(folder, await newestJournal(folder), {
        lock: { guard: (write) => write(), onFileLost },
        flush,
      })
      onTestFinished(() => level.close().finally(() => journal.close()))
      await journal.commit((_, options) => level.put('key', 'value', options))
      await journal.compact(flush)
      const path = logFilesIn(folder)[0]!
      await withoutRoot(folder, () => {
        chmodSync(path, 0)
        return journal.checkJournal()
      })
      expect(onFileLost.mock.calls).toEqual([[path]])
      expect(logFilesIn(folder)).not.toContain(path)
    },
  )

  test('levelStorage reports nothing when LevelDB replaces its journal, during a write or a requested compaction', {
    tags: 'slow',
  }, async () => {
    const { directory, store, onFileLost, append, reopen } = await openLog('level')
    const [first] = logFilesIn(directory)
    const lastIndex = await append(9, 4 * 1024 * 1024)
    const journals = logFilesIn(directory)
    expect(journals).not.toContain(first)
    await store.compact(lastIndex)
    await poll(() => logFilesIn(directory).every((path) => !journals.includes(path)))
    await reopen()
    expect(onFileLost).not.toHaveBeenCalled()
  })

  test.each(FAULTS)(
    'walStorage reports segments that were %s, and keeps the vote and all entries after the reported index',
    { tags: 'slow' },
    async (fault) => {
      const { directory, store, onFileLost, append, reopen } = await openLog('wal')
      const appended = vi.spyOn(Journal.prototype, 'append')
      onTestFinished(() => appended.mockRestore())
      await store.compact(await append(20))
      const lostIndex = await append(5)
      // The spare files and the prepared segment are lost too, and the log rolls over before it checks.
      await (appended.mock.contexts[0] as Journal).takeNext(0)
      destroyLogFiles(directory, fault)
      await append(10)
      await store.close()
      expect(onFileLost.mock.calls).toEqual([[expect.stringMatching(/\.wal$/), expect.any(Number)]])
      const reportedIndex = onFileLost.mock.calls[0]![1]!
      expect(reportedIndex).toBeGreaterThanOrEqual(lostIndex)

      expect(await reopen(reportedIndex)).toMatchObject({ hardState: HARD_STATE, lastIndex: 35 })
      await append(30)
      expect(await store.read(reportedIndex + 1, 65, Number.POSITIVE_INFINITY)).toHaveLength(65 - reportedIndex)
    },
  )

  test.each(COPIES)(
    'walStorage reports an idle segment that was %s, and keeps all later entries',
    { tags: 'slow' },
    async (fault) => {
      const { directory, store, onFileLost, append, reopen } = await openLog('wal')
      await append(2)
      JOURNAL_COPIES[fault](logFilesIn(directory)[0]!)
      await poll(() => onFileLost.mock.calls.length > 0)
      await append(2)
      expect(await reopen()).toMatchObject({ hardState: HARD_STATE, lastIndex: 4 })
      expect(await store.read(3, 4, Number.POSITIVE_INFINITY)).toHaveLength(2)
      expect(onFileLost.mock.calls).toEqual([['0000000001.wal', 2]])
    },
  )

  test('walStorage reports a copied segment that it has left before the check, and uses no copied next one', async () => {
    const { directory, store, onFileLost, append, reopen, checkFiles } = await openLog('wal')
    await append(5)
    await poll(() => logFilesIn(directory).length === 2)
    await checkFiles()
    for (const path of logFilesIn(directory)) JOURNAL_COPIES['overwritten by a copy'](path)
    await append(5)
    await reopen()
    expect(onFileLost.mock.calls).toEqual([['0000000001.wal', expect.any(Number)]])
    expect(await store.read(10, 10, Number.POSITIVE_INFINITY)).toHaveLength(1)
  })

  test('walStorage reports a deleted older segment once, when the node checks all files', async () => {
    const { directory, onFileLost, append, checkFiles } = await openLog('wal')
    await append(20)
    await checkFiles()
    LOG_FILE_FAULTS.deleted(logFilesIn(directory).sort()[0]!)
    await checkFiles()
    await checkFiles()
    expect(onFileLost.mock.calls).toEqual([['0000000001.wal', 20]])
  })

  test.each([
    ['gives a new inode number', (stats: fs.BigIntStats) => ({ ...stats, ino: process.hrtime.bigint() })],
    ...['ESTALE', 'EIO'].map((code) => {
      const fail = (): never => {
        throw Object.assign(new Error(code), { code })
      }
      return [`fails with ${code}`, fail] as const
    }),
  ] as const)('walStorage reports nothing, and keeps every entry, if each stat %s', async (_, change) => {
    const { store, onFileLost, append, reopen, checkFiles } = await openLog('wal')
    changeStats(change)
    for (let count = 0; count < 20; count++) {
      await append(1)
      await checkFiles()
    }
    await reopen()
    expect(await store.read(1, 20, Number.POSITIVE_INFINITY)).toHaveLength(20)
    expect(onFileLost).not.toHaveBeenCalled()
  })

  test('walStorage refuses to open if no snapshot covers the entries of a deleted segment', async () => {
    const { directory, append, reopen } = await openLog('wal')
    await append(2)
    destroyLogFiles(directory, 'deleted')
    await expect(reopen(1)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  test('walStorage keeps accepting writes if a full disk has no space to replace a deleted segment, and tries again', {
    tags: 'slow',
  }, async () => {
    const { directory, onFileLost, append, reopen } = await openLog('wal')
    const create = vi.spyOn(DirectoryFiles.prototype, 'create')
    onTestFinished(() => create.mockRestore())
    create.mockRejectedValueOnce(Object.assign(new Error('no space'), { code: 'ENOSPC' }))
    destroyLogFiles(directory, 'deleted')
    await poll(() => onFileLost.mock.calls.length > 0)
    await append(1)
    expect(await reopen(1)).toMatchObject({ hardState: HARD_STATE, lastIndex: 1 })
  })

  test('walStorage prepares another segment if one is deleted while it is being prepared', async () => {
    const { append, reopen } = await openLog('wal')
    const rename = vi.spyOn(DirectoryFiles.prototype, 'rename')
    onTestFinished(() => rename.mockRestore())
    rename.mockRejectedValueOnce(Object.assign(new Error('no such file'), { code: 'ENOENT' }))
    await append(10)
    expect(await reopen()).toMatchObject({ firstIndex: 1, lastIndex: 10 })
  })

  test('walStorage reports nothing when it rolls over, recycles and removes its own segments', {
    tags: 'slow',
  }, async () => {
    const { store, onFileLost, append, reopen } = await openLog('wal')
    for (let round = 0; round < 3; round++) await store.compact(await append(30))
    await reopen()
    expect(onFileLost).not.toHaveBeenCalled()
  })
})
