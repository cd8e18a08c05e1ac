// LevelDB's manifest grows for as long as a database is open, so it may be larger than a file that Node reads whole.
import { appendFile, readFile, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { GuardedLevel } from '../../../src/abstract-level/state/guarded-level.js'
import { crc32c, masked } from '../../../src/stores/level/crc32c.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { BLOCK_BYTES } from '../../../src/stores/level/journal.js'
import { commands } from '../../../src/testing/suites/log-fixture.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ABOVE_2_GIB = 2 ** 31 + BLOCK_BYTES
const HEADER_BYTES = 7
const FIRST = 2
const MIDDLE = 3
const LAST = 4

async function manifestIn(folder: string): Promise<string> {
  return join(folder, (await readFile(join(folder, 'CURRENT'), 'latin1')).trimEnd())
}

/** Returns a closed log with the entries 1..3. */
async function closedLog() {
  const directory = tempDirectory()
  const { logStore } = levelStorage({ directory })
  await logStore.open()
  onTestFinished(() => logStore.close())
  await logStore.write({ entries: commands(1, 3, 1) })
  await logStore.close()
  return { logStore, manifest: await manifestIn(join(directory, 'log')) }
}

/** Returns a fragment that repeats a field without effect: "the previous journal is number 0". */
function fragment(type: number): Buffer {
  const bytes = Buffer.alloc(BLOCK_BYTES - 1).fill(Uint8Array.of(9, 0), HEADER_BYTES)
  bytes.writeUInt16LE(bytes.length - HEADER_BYTES, 4)
  bytes.writeUInt8(type, 6)
  bytes.writeUInt32LE(masked(crc32c(bytes, 6)), 0)
  return Buffer.concat([bytes], BLOCK_BYTES)
}

/** Puts edits of three blocks each before a manifest's own, so that some span two of the pieces in which it is read. */
async function prependEdits(manifest: string): Promise<void> {
  const edit = Buffer.concat([FIRST, MIDDLE, LAST].map(fragment))
  const own = await readFile(manifest)
  await writeFile(manifest, Buffer.concat(Array.from({ length: 20 }, () => edit)))
  await appendFile(manifest, own)
}

test('a LevelDB log opens with a manifest above 2 GiB', async () => {
  const { logStore, manifest } = await closedLog()
  await prependEdits(manifest)
  // LevelDB skips zeros, which take no disk space.
  await truncate(manifest, ABOVE_2_GIB)
  expect(await logStore.open()).toMatchObject({ lastIndex: 3 })
})

test("a LevelState's database opens with a manifest above 2 GiB", async () => {
  const folder = tempDirectory()
  const options = { cacheBytes: 1024, verifiedBytes: 0 }
  const first = await GuardedLevel.open(folder, options)
  await first.write([{ type: 'put', key: 'key', value: Buffer.of(7) }])
  await first.close()
  await truncate(await manifestIn(folder), ABOVE_2_GIB)
  const second = await GuardedLevel.open(folder, options)
  onTestFinished(() => second.close())
  expect(await second.reader.get('key')).toEqual(Buffer.of(7))
})

test('damage in a long manifest is reported with its position, however much later the next intact edit comes', async () => {
  const { logStore, manifest } = await closedLog()
  await prependEdits(manifest)
  await writeFile(manifest, (await readFile(manifest)).fill(0, 16 * BLOCK_BYTES, 50 * BLOCK_BYTES))
  const message = expect.stringContaining(`${manifest}': byte ${15 * BLOCK_BYTES} is part of a record`)
  await expect(logStore.open()).rejects.toMatchObject({ code: 'RAFT_CORRUPTION', message })
})
