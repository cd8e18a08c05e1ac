// Corruption that LevelDB ignores but the check before opening it detects: missing files, corruption hidden by a bad
// length, the last write of a closed log, and a stale version of a metadata record (H81, H88, H123).
import { randomBytes } from 'node:crypto'
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { crc32c } from '../../../src/stores/level/crc32c.js'
import { verifyDatabase } from '../../../src/stores/level/directory-guard.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { scanJournal } from '../../../src/stores/level/journal.js'
import { unpackSnappy } from '../../../src/stores/level/snappy.js'
import { command, commands } from '../../../src/testing/suites/log-fixture.js'
import { WITHOUT_LOCKS } from '../../support/directory-locks.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { withFormat } from '../../tools/src/base/level-formats.js'

let root = ''
beforeEach(() => {
  root = tempDirectory('helios-guard-')
})

const open = (directory: string) => levelStorage({ directory }).logStore.open()
const rejection = async (promise: Promise<unknown>) =>
  await promise.then(
    () => undefined,
    (error: unknown) => error,
  )

/** The path of the newest file of a kind. */
async function newest(directory: string, kind: RegExp): Promise<string> {
  const names = (await readdir(join(directory, 'log'))).filter((name) => kind.test(name))
  return join(directory, 'log', names.sort().at(-1) ?? '')
}

/** Creates a log that was opened `openCount` times, with one entry and one vote written each time. */
async function closedLog(openCount: number): Promise<string> {
  const directory = join(root, 'node')
  for (let opening = 1; opening <= openCount; opening++) {
    const { logStore } = levelStorage({ directory })
    await logStore.open()
    await logStore.write({ entries: [command(opening, 1)], hardState: { currentTerm: opening, votedFor: 'a' } })
    await logStore.close()
  }
  return directory
}

async function expectDamage(directory: string, ...texts: readonly string[]): Promise<void> {
  const error = await rejection(open(directory))
  expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
  for (const text of texts) expect(String(error)).toContain(text)
}

describe('a cleanly closed LevelDB log', () => {
  test('a missing LevelDB journal fails with RAFT_CORRUPTION instead of opening a shorter log (H88)', async () => {
    const directory = await closedLog(2)
    const journal = await newest(directory, /\.log$/)
    await rm(journal)
    await expectDamage(directory, journal, 'it is missing')
  })

  test('a missing LevelDB table fails with RAFT_CORRUPTION and the file name', { tags: 'slow' }, async () => {
    const directory = await closedLog(3)
    const table = await newest(directory, /\.ldb$/)
    await rm(table)
    await expectDamage(directory, table, 'it is missing')
  })

  test('a start verifies a table that holds a full write buffer and a command of 3 MiB', { tags: 'slow' }, async () => {
    const { logStore } = levelStorage({ directory: root })
    await logStore.open()
    await logStore.write({ entries: commands(1, 13, 1).map((entry) => ({ ...entry, data: randomBytes(2 ** 20) })) })
    await logStore.close()
    // Opening moves the journal into a table.
    await logStore.open()
    await logStore.close()
    const [oldest] = (await readdir(join(root, 'log'))).filter((name) => name.endsWith('.ldb')).sort()
    const table = join(root, 'log', oldest!)
    const bytes = await readFile(table)
    bytes.writeUInt8(bytes.readUInt8(6_000_000) ^ 1, 6_000_000)
    await writeFile(table, bytes)
    await expectDamage(root, table, 'fails its checksum')
  })

  test('corruption in the last write of a cleanly closed log is detected (H81)', async () => {
    const directory = await closedLog(1)
    const journal = await newest(directory, /\.log$/)
    const bytes = await readFile(journal)
    const last = bytes.lastIndexOf(command(1, 1).data)
    expect(last).toBeGreaterThan(0)
    bytes.writeUInt8(bytes.readUInt8(last) ^ 1, last)
    await writeFile(journal, bytes)
    await expectDamage(directory, journal, 'with intact records after it')
  })

  test('a corrupt record length does not hide the later records in its journal block', async () => {
    const directory = await closedLog(1)
    const journal = await newest(directory, /\.log$/)
    const bytes = await readFile(journal)
    bytes.writeUInt8(0x7f, 5)
    await writeFile(journal, bytes)
    await expectDamage(directory, journal, 'byte 0 ')
  })

  test('a LevelDB table file with a corrupt first block is reported as corruption, so that the node cannot revert to an older vote (H1)', {
    tags: 'slow',
  }, async () => {
    const directory = await closedLog(3)
    const table = await newest(directory, /\.ldb$/)
    const bytes = await readFile(table)
    // Offsets in the first key. META.hardState comes after META.schema.
    for (const at of [3, 11, 20, 40]) {
      const damaged = Buffer.from(bytes)
      damaged.writeUInt8(damaged.readUInt8(at) ^ 1, at)
      await writeFile(table, damaged)
      await expectDamage(directory, table, 'the block at byte 0 fails its checksum')
    }
  })

  test('in a long LevelDB log, metadata records are verified at every startup, but entries only when they are read', {
    tags: 'slow',
  }, async () => {
    const directory = join(root, 'node')
    const { logStore } = levelStorage({ directory })
    await logStore.open()
    // Enough data to fill a table with entries only.
    const data = randomBytes(200_000)
    for (let index = 1; index <= 60; index++) await logStore.write({ entries: [{ ...command(index, 1), data }] })
    await logStore.close()
    // Reopening converts the last journal into a table.
    await logStore.open()
    await logStore.close()
    const folder = join(directory, 'log')
    await expect(verifyDatabase(folder, 0)).resolves.toMatchObject({ lastSequence: expect.any(Number) })
    let seen = 0
    for (const name of (await readdir(folder)).filter((file) => file.endsWith('.ldb'))) {
      const path = join(folder, name)
      const bytes = await readFile(path)
      const middle = bytes.length >> 1
      const damaged = Buffer.from(bytes)
      damaged.writeUInt8(damaged.readUInt8(middle) ^ 1, middle)
      await writeFile(path, damaged)
      expect(await rejection(verifyDatabase(folder, Number.POSITIVE_INFINITY))).toMatchObject({
        code: 'RAFT_CORRUPTION',
      })
      if ((await rejection(verifyDatabase(folder, 0))) === undefined) seen++
      await writeFile(path, bytes)
    }
    expect(seen).toBeGreaterThan(0)
  })

  test("opening a LevelDB log fails with RAFT_CORRUPTION if LevelDB's CURRENT file names the wrong manifest file", async () => {
    const directory = await closedLog(1)
    const path = join(directory, 'log', 'CURRENT')
    await writeFile(path, 'MANIFEST-000009\n')
    await expectDamage(directory, path, 'MANIFEST-000009')
  })
})

describe('a LevelDB log after a power cut', () => {
  /** Returns a copy of a running log's directory after a small write and a large, unacknowledged one. */
  async function cutOff(): Promise<{ readonly directory: string; readonly journal: string }> {
    const { logStore } = levelStorage({ directory: join(root, 'living') })
    await logStore.open()
    await logStore.write({ entries: commands(1, 3, 1) })
    await logStore.write({ entries: [{ ...command(4, 1), data: new Uint8Array(200_000).fill(7) }] })
    const directory = join(root, 'node')
    await cp(join(root, 'living'), directory, WITHOUT_LOCKS)
    await logStore.close()
    return { directory, journal: await newest(directory, /\.log$/) }
  }

  test('opening a LevelDB log after a power cut discards a partly written last write, whichever part of that write reached the disk (H123)', {
    tags: 'slow',
  }, async () => {
    const { directory, journal } = await cutOff()
    const bytes = await readFile(journal)
    const begins = bytes.indexOf(new Uint8Array(1_000).fill(7))
    for (const lost of [begins + 512, begins + 40_000, begins + 100_000]) {
      const torn = Buffer.from(bytes)
      torn.fill(0, lost, lost + 4_096)
      expect(scanJournal(torn)).toMatchObject({ behind: [] })
      expect(scanJournal(torn).damagedAt).not.toBeNull()
      await writeFile(journal, torn)
      const copy = join(root, 'copy')
      await cp(directory, copy, { recursive: true })
      const { logStore } = levelStorage({ directory: copy })
      expect((await logStore.open()).lastIndex, `bytes from ${lost} lost`).toBe(3)
      await logStore.close()
      await rm(copy, { recursive: true })
    }
  })

  test('a damaged deletion record in a LevelDB journal is accepted as crash damage if one write follows it, but reported as corruption if two writes do', async () => {
    const living = join(root, 'living')
    const { logStore } = levelStorage({ directory: living })
    await withFormat(logStore, { allowsBatchRecords: false }).open()
    await logStore.write({ entries: commands(1, 5, 1) })
    await logStore.compact(3)
    for (const [at, directory] of [join(root, 'one'), join(root, 'two')].entries()) {
      await logStore.write({ entries: [command(6 + at, 1)] })
      await cp(living, directory, WITHOUT_LOCKS)
      const journal = await newest(directory, /\.log$/)
      const bytes = await readFile(journal)
      // The deletion (0) of entry 1's 9-byte key.
      const removal = bytes.indexOf(Uint8Array.of(0, 9, 4, 0, 0, 0, 0, 0, 0, 0, 1))
      expect(removal).toBeGreaterThan(0)
      bytes.writeUInt8(9, removal + 10)
      await writeFile(journal, bytes)
    }
    await logStore.close()
    await expectDamage(join(root, 'two'), 'with intact records after it')
    const spared = levelStorage({ directory: join(root, 'one') }).logStore
    expect((await spared.open()).lastIndex).toBeGreaterThanOrEqual(5)
    await spared.close()
  })

  test('opening a LevelDB log fails with RAFT_CORRUPTION if a journal file ends in a partial write and a later journal file has intact records', async () => {
    const { directory, journal } = await cutOff()
    const bytes = await readFile(journal)
    const later = join(directory, 'log', '999999.log')
    await writeFile(later, bytes)
    await expectDamage(directory, later, 'follows write 3')
    await writeFile(journal, bytes.subarray(0, bytes.length - 100))
    await expectDamage(directory, journal, 'with intact records after it')
  })
})

test('crc32c matches the standard test vectors, on both the 8-byte and the 1-byte path', () => {
  const digits = new TextEncoder().encode('0123456789')
  expect(crc32c(digits, 1)).toBe(0xe3069283)
  expect(crc32c(new Uint8Array(32))).toBe(0x8a9136aa)
  expect(crc32c(new Uint8Array(32).fill(0xff))).toBe(0x62a8ab43)
})

describe('unpackSnappy', () => {
  test('unpackSnappy decodes literals, copies and overlapping copies', () => {
    // 'abcd', then 10 bytes from 4 back, then 'x'.
    const packed = Uint8Array.of(15, 3 << 2, 97, 98, 99, 100, ((10 - 1) << 2) | 2, 4, 0, 0, 120)
    expect(new TextDecoder().decode(unpackSnappy(packed))).toBe('abcdabcdabcdabx')
    expect(unpackSnappy(Uint8Array.of(6, 4, 1, 2, 1, 2))).toEqual(Uint8Array.of(1, 2, 1, 2, 1, 2))
  })

  test.each([
    ['a copy from before the start', [4, 0, 1, 1, 9]],
    ['more data than declared', [1, 4, 1, 2]],
    ['less data than declared', [3, 4, 1, 2]],
    ['a truncated literal', [9, 8 << 2, 1]],
    ['a length larger than any block', [0xff, 0xff, 0xff, 0xff, 0x0f]],
  ])('unpackSnappy rejects %s', (_, bytes) => {
    expect(() => unpackSnappy(Uint8Array.from(bytes))).toThrow(RangeError)
  })
})
