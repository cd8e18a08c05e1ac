// Beside a LevelState, the log's tables exceed what a start usually verifies. The volume's size is mocked.
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { volumeSpaceOf } from '../../../src/stores/files/space.js'
import { BYTES } from '../../../src/stores/level/database.js'
import { keyOf, TABLE } from '../../../src/stores/level/keys.js'
import { LevelDirectory } from '../../../src/stores/level/level-directory.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('../../../src/stores/files/space.js', { spy: true })

const MIB = 1024 * 1024

test('a start beside a LevelState finds damage in a table of 32 MiB', async () => {
  vi.mocked(volumeSpaceOf).mockResolvedValue({ totalBytes: 100_000 * MIB, freeBytes: 50_000 * MIB })
  const log = new LevelDirectory(tempDirectory('helios-log-'))
  onTestFinished(() => log.close())
  await log.openLog({ hasLevelState: true })
  // The second round overlaps the first, so LevelDB rewrites the flushed write buffers as tables of the full size.
  for (let round = 0; round < 2; round++) {
    const batch = log.batch()
    for (let index = 1; index <= 36; index++) batch.put(keyOf(TABLE.entry, index), randomBytes(MIB), BYTES)
    await batch.write({ sync: true })
    await log.compactRange(keyOf(TABLE.entry, 1), keyOf(TABLE.entry, 36), BYTES)
  }
  await log.close()

  const folder = join(log.location, 'log')
  const paths = readdirSync(folder).map((name) => join(folder, name))
  const table = paths.find((path) => path.endsWith('.ldb') && statSync(path).size > 14 * MIB)!
  const content = readFileSync(table)
  expect(Math.floor(content.length / MIB)).toBe(32)
  content[8.5 * MIB]! ^= 1
  writeFileSync(table, content)

  await expect(log.openLog({ hasLevelState: true })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION', path: table })
})
