// The size that a log store reports for `status()`, and the size of LevelDB's files.
import { randomBytes } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { walStorage } from 'helios-raft/wal'
import * as space from '../../../src/stores/files/space.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { entries } from '../../support/log-entries.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('../../../src/stores/files/space.js', { spy: true })

const MIB = 1024 * 1024

describe('LogStore.sizeBytes', () => {
  let directory: string

  beforeEach(() => {
    directory = tempDirectory('helios-log-size-')
  })

  it.each([
    ['walStorage', 'at once', () => walStorage({ directory, segmentBytes: MIB })],
    // LevelDB reclaims space only when it compacts its files.
    ['levelStorage', 'later', () => levelStorage({ directory })],
  ])(
    'sizeBytes of %s grows with writes, survives a restart, and shrinks %s after compaction',
    { tags: 'slow' },
    async (_, shrinks, open) => {
      const { logStore } = open()
      expect(logStore.sizeBytes).toBeUndefined()
      await logStore.open()
      const empty = logStore.sizeBytes ?? Number.NaN
      for (let first = 1; first <= 64; first += 4) {
        // Random, because LevelDB compresses.
        const random = entries(first, first + 3, { term: 1 }).map((entry) => ({ ...entry, data: randomBytes(MIB / 4) }))
        await logStore.write({ entries: random })
      }
      expect(logStore.sizeBytes).toBeGreaterThan(empty + 15 * MIB)
      await logStore.close()
      expect(logStore.sizeBytes).toBeUndefined()
      await logStore.open()
      const full = logStore.sizeBytes ?? Number.NaN
      expect(full).toBeGreaterThan(15 * MIB)
      await logStore.compact(64)
      if (shrinks === 'at once') expect(logStore.sizeBytes).toBeLessThan(full)
      else expect(logStore.sizeBytes).toBeGreaterThan(0)
      await logStore.close()
    },
  )
})

it.each([
  [400, 1],
  [2_000, 3],
])('on a volume of %i MiB, the journal of a LevelDB log holds %i of 3 MiB', async (volumeMib, journalMib) => {
  const volume = vi.spyOn(space, 'volumeSpaceOf').mockResolvedValue({ freeBytes: 0, totalBytes: volumeMib * MIB })
  onTestFinished(() => volume.mockRestore())
  const directory = tempDirectory('helios-log-size-')
  const { logStore } = levelStorage({ directory })
  await logStore.open()
  onTestFinished(() => logStore.close())
  for (const entry of entries(1, 3, { term: 1 })) {
    await logStore.write({ entries: [{ ...entry, data: randomBytes(MIB) }] })
  }
  const journals = readdirSync(join(directory, 'log')).filter((name) => /^\d+\.log$/.test(name))
  expect(Math.floor(statSync(join(directory, 'log', journals.sort().at(-1)!)).size / MIB)).toBe(journalMib)
})
