import { describe, expect, it } from 'vitest'
import { ChunkPace, MIN_CHUNK_BYTES } from '../../../../src/node/snapshots/chunk-pace.js'

const MIB = 1024 * 1024

/** Sends twenty chunks of at most 1 MiB, one at a time, and returns the size of the next chunk. */
function settled(pace: ChunkPace, answerMs: (sizeBytes: number) => number): number {
  for (let end = 1; end <= 20; end++) {
    const sizeBytes = Math.min(MIB, pace.nextBytes)
    pace.sent({ end, sizeBytes, sentAtMs: 0 })
    pace.answered(end, answerMs(sizeBytes))
  }
  return pace.nextBytes
}

describe('ChunkPace', () => {
  it('ChunkPace sizes chunks to take about 100 ms on a 1 Mbit/s link, even if the link was fast before', () => {
    const pace = new ChunkPace()
    expect(settled(pace, () => 1)).toBeGreaterThan(MIB)
    expect(settled(pace, (sizeBytes) => sizeBytes / 125) / 125).toBeCloseTo(101, -1)
  })

  it('ChunkPace, which sizes snapshot chunks for a transfer, still chooses large chunks on a link with high but constant latency', () => {
    expect(settled(new ChunkPace(), () => 800)).toBeGreaterThan(MIB)
  })

  it('ChunkPace never makes snapshot chunks smaller than MIN_CHUNK_BYTES, and returns to that size when it is reset after a lost chunk', () => {
    const pace = new ChunkPace()
    settled(pace, () => 1)
    expect(settled(pace, (sizeBytes) => sizeBytes)).toBe(MIN_CHUNK_BYTES)
    settled(pace, () => 1)
    pace.reset()
    expect(pace.nextBytes).toBe(MIN_CHUNK_BYTES)
  })
})
