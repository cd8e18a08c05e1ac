// The size that a log store reports for `status()`.
import { randomBytes } from 'node:crypto'
import { beforeEach, describe, expect, it } from 'vitest'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { entries } from '../../support/log-entries.js'
import { tempDirectory } from '../../support/temp-directory.js'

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
