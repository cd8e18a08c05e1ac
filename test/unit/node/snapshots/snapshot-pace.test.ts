// How writing a snapshot shares the disk and the CPU with the node's other work.
import { describe, expect, it } from 'vitest'
import { SnapshotPace } from '../../../../src/node/snapshots/snapshot-pace.js'

const PIECE = 512 * 1024

/** Returns the pause after each chunk, on a disk that takes `tookMs` per chunk while entries are being applied. */
function pausesOf(entriesPerPiece: number, { pieces = 100, tookMs = 4 } = {}): number[] {
  const applied = { appliedIndex: 1_000, appliedBytes: 1_000_000 }
  let now = 5
  const pace = new SnapshotPace(applied, now)
  return Array.from({ length: pieces }, (_, at) => {
    now += tookMs
    applied.appliedIndex += entriesPerPiece
    applied.appliedBytes += 100 * entriesPerPiece
    const restMs = pace.restMs(now, (at + 1) * PIECE)
    now += restMs
    if (restMs > 0) pace.rested(now)
    return restMs
  })
}

describe('SnapshotPace', () => {
  it('while entries are being applied, SnapshotPace pauses between snapshot chunks for longer than each took to write', () => {
    expect(new Set(pausesOf(10))).toEqual(new Set([8]))
  })

  it('SnapshotPace does not throttle the writing of a snapshot on an idle node', () => {
    expect(new Set(pausesOf(0))).toEqual(new Set([0]))
  })

  it("SnapshotPace does not throttle writing a snapshot if the log is growing at half the snapshot's write rate or faster", () => {
    const entries = PIECE / 2 / (100 + 256)
    expect(new Set(pausesOf(Math.ceil(entries)))).toEqual(new Set([0]))
    expect(new Set(pausesOf(Math.floor(entries)))).toEqual(new Set([8]))
  })

  it('SnapshotPace limits the pause between snapshot chunks, even after a chunk that took very long to write', () => {
    expect(pausesOf(1, { pieces: 1, tookMs: 10_000 })).toEqual([20])
  })

  it('SnapshotPace does not pause after a chunk that was written almost instantly', () => {
    expect(pausesOf(1, { tookMs: 0.01, pieces: 50 })).toEqual(new Array(50).fill(0))
  })

  it('SnapshotPace returns to full speed once the node has been idle for a while', () => {
    const applied = { appliedIndex: 1, appliedBytes: 0 }
    const pace = new SnapshotPace(applied, 0)
    applied.appliedIndex = 2
    const asked = [2, 100, 101, 102, 200].map((now) => pace.restMs(now, PIECE) > 0)
    expect(asked).toEqual([true, true, true, false, false])
  })
})
