// A crash while LevelDB rewrites its tables to reclaim space. It writes the new table, records that in its manifest, and
// deletes the old tables. A kill can't be aimed between these steps, so each state is assembled from copies of a real
// directory before and after the rewrite.
// @module-tag slow
import { cp, readdir, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { BYTES } from '../../../src/stores/level/database.js'
import { LevelLogStore, levelStorage } from '../../../src/stores/level/index.js'
import { LevelDirectory } from '../../../src/stores/level/level-directory.js'
import { WITHOUT_LOCKS } from '../../support/directory-locks.js'
import { entries, entry } from '../../support/log-entries.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ENTRIES = entries(1, 20, { term: 1 })
const COMPACTED_INDEX = 10
const hardState = { currentTerm: 1, votedFor: 'a' }
const ALL = Number.MAX_SAFE_INTEGER

describe('an interrupted LevelDB table compaction', () => {
  let before = ''
  let after = ''

  beforeAll(async () => {
    const database = new LevelDirectory(tempDirectory())
    const store = new LevelLogStore({ database })
    await store.open()
    await store.write({ hardState, entries: ENTRIES })
    await store.compact(COMPACTED_INDEX)
    await store.close()
    // Reopening moves the journal's writes into a table.
    await store.open()
    before = await copyOf(database.location)
    await database.compactRange(Uint8Array.of(0), Uint8Array.of(0xff), BYTES)
    after = await copyOf(database.location)
    await store.close()
  })

  // Parity: E robustness panic defrag
  test.each([
    ['writes the new table', { isTableTorn: true, isManifestTorn: false }],
    ['updates the manifest', { isTableTorn: false, isManifestTorn: true }],
    ['deletes the old table', { isTableTorn: false, isManifestTorn: false }],
  ])(
    'a LevelDB log loses nothing in a crash while a table compaction %s',
    async (_, { isTableTorn, isManifestTorn }) => {
      const directory = await copyOf(before)
      await cp(after, directory, { recursive: true })
      const table = await onlyFile(after, /\.ldb$/)
      const manifest = await onlyFile(after, /^MANIFEST-/)
      expect(table).not.toBe(await onlyFile(before, /\.ldb$/))
      if (isTableTorn) {
        await dropTail(join(directory, table))
        await cp(join(before, manifest), join(directory, manifest))
      }
      if (isManifestTorn) await dropTail(join(directory, manifest))

      const { logStore } = levelStorage({ directory })
      onTestFinished(() => logStore.close())
      const firstIndex = COMPACTED_INDEX + 1
      expect(await logStore.open()).toMatchObject({ hardState, firstIndex })
      const next = entry(ENTRIES.length + 1, 1)
      await logStore.write({ entries: [next] })
      expect(await logStore.read(firstIndex, ALL, ALL)).toEqual([...ENTRIES.slice(COMPACTED_INDEX), next])
    },
  )
})

async function copyOf(directory: string): Promise<string> {
  const copy = tempDirectory()
  await cp(directory, copy, WITHOUT_LOCKS)
  return copy
}

/** Returns the path, relative to `directory`, of the one LevelDB file whose name matches. */
async function onlyFile(directory: string, pattern: RegExp): Promise<string> {
  const names = (await readdir(join(directory, 'log'))).filter((name) => pattern.test(name))
  expect(names).toHaveLength(1)
  return join('log', names[0]!)
}

async function dropTail(path: string): Promise<void> {
  const { size } = await stat(path)
  await truncate(path, size - 10)
}
