// The log stores on real directories, while another program deletes, rotates or truncates their files.
import { join } from 'node:path'
import type { LogStore } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { NodeStorePlace } from '../../../src/interfaces/node-log-options.js'
import { readHighWaterMark } from '../../../src/stores/level/high-water-mark.js'
import { DirectoryFiles } from '../../../src/stores/wal/directory-files.js'
import { Journal } from '../../../src/stores/wal/journal.js'
import { has } from '../../support/facilities.js'
import { destroyLogFiles, LOG_FILE_FAULTS, type LogFileFault, logFilesIn } from '../../support/log-file-faults.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const FAULTS = Object.keys(LOG_FILE_FAULTS) as LogFileFault[]
const HARD_STATE = { currentTerm: 3, votedFor: 'b' }
const SEGMENT_BYTES = 8_192

async function openLog(kind: 'level' | 'wal') {
  const directory = tempDirectory('helios-lost-')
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
  return { directory, store, onFileLost, append, reopen }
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

  test('levelStorage reports a journal that is deleted while the log is idle', async () => {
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

  test('levelStorage reports nothing when LevelDB replaces its journal, during a write or a requested compaction', async () => {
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

  test('walStorage refuses to open if no snapshot covers the entries of a deleted segment', async () => {
    const { directory, append, reopen } = await openLog('wal')
    await append(2)
    destroyLogFiles(directory, 'deleted')
    await expect(reopen(1)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  test('walStorage keeps accepting writes if a full disk has no space to replace a deleted segment, and tries again', async () => {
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

  test('walStorage reports nothing when it rolls over, recycles and removes its own segments', async () => {
    const { store, onFileLost, append, reopen } = await openLog('wal')
    for (let round = 0; round < 3; round++) await store.compact(await append(30))
    await reopen()
    expect(onFileLost).not.toHaveBeenCalled()
  })
})
