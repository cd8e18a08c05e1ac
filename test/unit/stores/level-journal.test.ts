// Corruption that LevelDB would skip silently: in a journal that it has not yet converted into a table (H81).
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { levelStorage } from '../../../src/stores/level/index.js'
import { BLOCK_BYTES, JournalScanner, scanJournal } from '../../../src/stores/level/journal.js'
import { tempDirectory } from '../../support/temp-directory.js'

let root = ''
let journal = ''
beforeEach(async () => {
  root = tempDirectory('helios-journal-')
  const { logStore } = levelStorage({ directory: root })
  await logStore.open()
  for (let index = 1; index <= 60; index++) {
    const data = new Uint8Array(1_500).fill(index)
    await logStore.write({ entries: [{ index, term: 1, type: 'command', timestamp: 0, data }] })
  }
  await logStore.close()
  const names = (await readdir(join(root, 'log'))).filter((name) => name.endsWith('.log'))
  journal = join(root, 'log', names.at(-1) ?? '')
})

test('scanJournal accepts an intact multi-block LevelDB journal, and does not treat a truncated tail as corruption', {
  tags: 'slow',
}, async () => {
  const bytes = await readFile(journal)
  expect(bytes.length).toBeGreaterThan(2 * 32_768)
  expect(scanJournal(bytes)).toMatchObject({ damagedAt: null, behind: [] })
  for (let cut = 0; cut < 5_000; cut += 7) expect(scanJournal(bytes.subarray(0, bytes.length - cut)).behind).toEqual([])
})

test('a bit flip in a LevelDB journal, with intact records after it, makes every attempt to open the log fail with RAFT_CORRUPTION and the file name', {
  tags: 'slow',
}, async () => {
  const bytes = await readFile(journal)
  for (const place of [0, 4, 6, 300, 20_000, 32_768, 40_000]) {
    const damaged = Uint8Array.from(bytes)
    damaged[place] = (damaged[place] ?? 0) ^ 0x10
    await writeFile(journal, damaged)
    for (let start = 0; start < 2; start++) {
      const error: unknown = await levelStorage({ directory: root })
        .logStore.open()
        .catch((caught: unknown) => caught)
      expect(error, `bit at ${place}`).toMatchObject({ code: 'RAFT_CORRUPTION' })
      expect(String(error)).toContain(journal)
    }
  }
  await writeFile(journal, bytes)
  const { logStore } = levelStorage({ directory: root })
  expect((await logStore.open()).lastIndex).toBe(60)
  await logStore.close()
})

test('opening a LevelDB log after a crash discards a partly written last record and keeps all earlier entries', async () => {
  // After a crash there may be no high-water mark.
  await rm(join(root, 'log', 'reached'))
  const bytes = await readFile(journal)
  await writeFile(journal, bytes.subarray(0, bytes.length - 700))
  const { logStore } = levelStorage({ directory: root })
  expect((await logStore.open()).lastIndex).toBe(59)
  await logStore.close()
})

test('a LevelDB journal that is scanned block by block gives the same records and damage as a whole one', {
  tags: 'slow',
}, async () => {
  const bytes = await readFile(journal)
  for (const place of [bytes.length, 300, BLOCK_BYTES - 1, BLOCK_BYTES, 2 * BLOCK_BYTES + 5, bytes.length - 1]) {
    const damaged = Uint8Array.from(bytes, (byte, at) => (at === place ? byte ^ 0x10 : byte))
    const scanner = new JournalScanner()
    const scans = [0, 1, 2].map((at) => scanner.scan(damaged.subarray(at * BLOCK_BYTES, (at + 1) * BLOCK_BYTES)))
    const { records, damagedAt, behind } = scanJournal(damaged)
    const texts = (found: typeof records) => found.map((record) => Buffer.concat(record).toString('hex'))
    expect(scans.flatMap((scan) => texts(scan.records))).toEqual(texts(records))
    expect(scans.flatMap((scan) => texts(scan.behind))).toEqual(texts(behind))
    expect(scans.at(-1)?.damagedAt).toBe(damagedAt)
  }
})
