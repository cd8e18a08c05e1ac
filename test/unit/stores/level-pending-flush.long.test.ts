// All LevelDB databases of a process share one compaction thread. This test blocks it, so it needs its own process.
import { execFileSync } from 'node:child_process'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test } from 'vitest'
import { BYTES } from '../../../src/stores/level/database.js'
import { journalsAmong } from '../../../src/stores/level/file-names.js'
import { LevelDirectory } from '../../../src/stores/level/level-directory.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const MIB = 1024 * 1024

/** Makes another database flush its first table into a FIFO. Returns a function that releases the thread. */
async function blockCompactionThread() {
  const folder = tempDirectory('helios-other-')
  const other = new Level(folder, { writeBufferSize: MIB })
  await other.open()
  const table = join(folder, '000005.ldb')
  execFileSync('mkfifo', [table])
  await other.put('a', 'x'.repeat(2 * MIB))
  await other.put('b', 'starts the flush')
  let released: Promise<void> | undefined
  return () => (released ??= readFile(table).then(() => other.close()))
}

test.runIf(has('linux') && has('mkfifo'))(
  'the LevelDB log takes writes while a requested compaction waits for a full write buffer to be flushed',
  async () => {
    const directory = tempDirectory('helios-log-')
    const log = new LevelDirectory(directory)
    await log.open()
    const release = await blockCompactionThread()
    onTestFinished(() => release().then(() => log.close()))
    const key = Uint8Array.of(1)
    const overwrite = async (sizeBytes: number) => {
      const batch = log.batch()
      batch.put(key, new Uint8Array(sizeBytes), BYTES)
      await batch.write({ sync: true })
    }
    const journals = async () => journalsAmong(await readdir(join(directory, 'log')))
    await overwrite(5 * MIB)
    await overwrite(1)
    const before = await journals()
    expect(before).toHaveLength(2)

    const compacted = log.compactRange(key, key, BYTES)
    for (let sizeBytes = 1; sizeBytes <= 100; sizeBytes++) await overwrite(sizeBytes)
    expect(await journals()).toEqual(before)

    await release()
    await compacted
    expect(Math.min(...(await journals()))).toBeGreaterThan(Math.max(...before))
    expect(await log.get(key, BYTES)).toHaveLength(100)
  },
)
