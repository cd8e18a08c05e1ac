// Tests that JournalWriter records a LevelDB log's high-water mark (how far its durable writes reach) on close, even if
// the close is retried or overlaps a compaction. Also tests that it syncs the directory for a new journal file.
import { appendFile, mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { syncDirectory } from '../../../src/stores/files/directory.js'
import { needDescriptors } from '../../../src/stores/files/exhaustion.js'
import { JournalWriter, type JournalWriterOptions } from '../../../src/stores/level/journal-writer.js'
import { HighWaterMarkFile, readHighWaterMark } from '../../../src/stores/level/high-water-mark.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('../../../src/stores/files/directory.js', { spy: true })
vi.mock('../../../src/stores/files/exhaustion.js', { spy: true })

test('retrying JournalWriter.close() after LevelDB has started a new journal file does not record that file as holding the last write', async () => {
  const root = tempDirectory('helios-journal-')
  const folder = join(root, 'log')
  const away = join(root, 'away')
  await mkdir(folder)
  await writeFile(join(folder, '000005.log'), '')
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write() } })
  await journal.commit(() => Promise.resolve())
  await rename(folder, away)
  await journal.close()
  await rename(away, folder)
  // LevelDB was reopened, so the write is now in a table.
  await writeFile(join(folder, '000009.log'), '')
  await journal.close()
  expect(await readHighWaterMark(folder)).toBeNull()
})

test('JournalWriter starts no update of the high-water mark during a slow one, which would lose a file handle', async () => {
  const folder = tempDirectory('helios-journal-')
  await writeFile(join(folder, '000005.log'), '')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const started = Promise.withResolvers<void>()
  const opened = Promise.withResolvers<void>()
  const update = vi.spyOn(HighWaterMarkFile.prototype, 'update').mockImplementationOnce(() => {
    started.resolve()
    return opened.promise
  })
  onTestFinished(() => update.mockRestore())
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write() } })
  const write = () => appendFile(join(folder, '000005.log'), 'record')
  await journal.commit(write)
  vi.runOnlyPendingTimers()
  await started.promise
  await journal.commit(write)
  vi.runOnlyPendingTimers()
  // An update takes two turns in the queue of writes before it reaches the file.
  for (let turn = 0; turn < 3; turn++) await journal.run(write)
  expect(update).toHaveBeenCalledTimes(1)
  opened.resolve()
  await journal.close()
  expect(await readHighWaterMark(folder)).toEqual({ journal: 5, write: 2 })
})

test('a write that ends while JournalWriter closes schedules no update of the high-water mark', async () => {
  const folder = tempDirectory('helios-journal-')
  await writeFile(join(folder, '000005.log'), '')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write() } })
  await Promise.all([journal.commit(() => appendFile(join(folder, '000005.log'), 'record')), journal.close()])
  expect(vi.getTimerCount()).toBe(0)
  expect(await readHighWaterMark(folder)).toEqual({ journal: 5, write: 1 })
})

/** Makes one write to journal 5 during a compaction that starts journal 9 right after the write. */
async function writeDuringCompaction(options: JournalWriterOptions = {}): Promise<string> {
  const folder = tempDirectory('helios-journal-')
  await writeFile(join(folder, '000005.log'), '')
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write() }, ...options })
  await journal.compact(() => journal.commit(() => writeFile(join(folder, '000009.log'), '')))
  await journal.close()
  return folder
}

test('JournalWriter records which LevelDB journal file holds the last write, even if a compaction has started a newer journal file meanwhile', async () => {
  expect(await readHighWaterMark(await writeDuringCompaction())).toEqual({ journal: 5, write: 1 })
})

test('on macOS, the LevelDB journal that holds a write is synced even if a compaction has since started a new journal', async () => {
  const synced: string[] = []
  await writeDuringCompaction({ platform: 'darwin', syncFile: async (path) => void synced.push(basename(path)) })
  expect(synced).toContain('000005.log')
})

test('JournalWriter syncs the directory before it acknowledges the first write to each new LevelDB journal, and for no other write', async () => {
  const folder = tempDirectory('helios-journal-')
  const appendTo = (name: string) => () => appendFile(join(folder, name), 'record')
  await writeFile(join(folder, '000005.log'), '')
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write() } })
  const syncsDuring = async (write: () => Promise<void>): Promise<number> => {
    vi.mocked(syncDirectory).mockClear()
    await journal.commit(write)
    return vi.mocked(syncDirectory).mock.calls.length
  }
  // Use fake timers, because the timer that records the high-water mark would also sync the directory.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())

  expect(await syncsDuring(appendTo('000005.log'))).toBe(0)
  expect(await syncsDuring(appendTo('000007.log'))).toBe(1)
  expect(await syncsDuring(appendTo('000007.log'))).toBe(0)
  // Append to the old journal without a sync, just before the new journal is created.
  await journal.run(appendTo('000007.log'))
  expect(await syncsDuring(appendTo('000009.log'))).toBe(1)
  await rm(join(folder, '000009.log'))
  expect(await syncsDuring(appendTo('000011.log'))).toBe(1)
  await journal.close()
})

test('JournalWriter reports no loss if LevelDB has flushed and deleted the journal since the last write', async () => {
  const folder = tempDirectory('helios-journal-')
  const onFileLost = vi.fn()
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write(), onFileLost } })
  await journal.commit(() => writeFile(join(folder, '000005.log'), 'record'))
  await writeFile(join(folder, '000009.log'), '')
  await rm(join(folder, '000005.log'))
  await journal.checkJournal()
  await journal.close()
  expect(onFileLost).not.toHaveBeenCalled()
})

test('JournalWriter reports no loss of an empty journal, before or after LevelDB replaces it without a write', async () => {
  const folder = tempDirectory('helios-journal-')
  const onFileLost = vi.fn()
  await writeFile(join(folder, '000005.log'), '')
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write(), onFileLost } })
  await journal.checkJournal()
  await writeFile(join(folder, '000009.log'), '')
  await journal.checkJournal()
  await rm(join(folder, '000005.log'))
  await journal.checkJournal()
  await journal.close()
  expect(onFileLost).not.toHaveBeenCalled()
})

test('a write that finds its journal replaced waits for free file descriptors before the flush, instead of failing', async () => {
  const folder = tempDirectory('helios-journal-')
  let hasDescriptors = false
  vi.mocked(needDescriptors)
    .mockRejectedValueOnce(Object.assign(new Error('too many open files'), { code: 'EMFILE' }))
    .mockImplementationOnce(async () => void (hasDescriptors = true))
  // Without a descriptor, LevelDB starts no journal, and reports no error.
  const flush = async () => void (hasDescriptors && (await writeFile(join(folder, '000009.log'), '')))
  const onFileLost = vi.fn()
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write(), onFileLost }, flush })
  onTestFinished(() => journal.close())
  await journal.commit(() => writeFile(join(folder, '000005.log'), 'record'))
  await journal.commit(() => writeFile(join(folder, '000005.log.1'), 'record'))
  expect(onFileLost).toHaveBeenCalledOnce()
})

test('JournalWriter reports a lost journal once, although it repeats a flush that fails', async () => {
  const folder = tempDirectory('helios-journal-')
  const onFileLost = vi.fn()
  const flush = vi.fn(async () => {})
  const journal = new JournalWriter(folder, 5, { lock: { guard: (write) => write(), onFileLost }, flush })
  await journal.checkJournal()
  await journal.checkJournal()
  await journal.close()
  expect([flush.mock.calls.length > 1, onFileLost.mock.calls.length]).toEqual([true, 1])
})
