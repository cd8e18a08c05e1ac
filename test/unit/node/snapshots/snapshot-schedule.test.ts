// The snapshot policy across restarts: a node that restarts before it reaches a threshold must still take snapshots.
// @module-tag slow
import type { SnapshotPolicy } from 'helios-raft'
import { expect, test } from 'vitest'
import { DiskCluster } from '../states-on-disk/disk-cluster.js'

const OFF = { everyEntries: Number.POSITIVE_INFINITY, everyBytes: Number.POSITIVE_INFINITY }
const RUN_MS = 6_000

/**
 * Restarts a node with states on disk every `RUN_MS`. Each run writes 60 commands of 1,000 bytes. Returns which runs
 * took a snapshot, numbered from 1.
 */
async function runsWithSnapshot(snapshot: SnapshotPolicy, runCount: number): Promise<number[]> {
  const cluster = new DiskCluster(['a'], { snapshot })
  const numbers: number[] = []
  for (let number = 1; number <= runCount; number++) {
    const endsAt = cluster.clock.now() + RUN_MS
    const run = await cluster.start()
    for (let count = 0; count < 60; count++) await cluster.add(run, 'x', new Uint8Array(1_000))
    await cluster.clock.run(endsAt - cluster.clock.now())
    if (run.memory.calls.includes('snapshot')) numbers.push(number)
    await cluster.stop(run)
  }
  return numbers
}

test.each<SnapshotPolicy>([{ everyEntries: 150 }, { everyBytes: 150_000 }])(
  'with the snapshot policy %j, entries applied before a restart count towards the next snapshot',
  async (policy) => {
    expect(await runsWithSnapshot({ ...OFF, ...policy }, 5)).toEqual([3, 5])
  },
)

test('a node that restarts more often than everyMs takes a snapshot once the entries that it replays are old enough', async () => {
  // When the third run starts, the first entry is at least 0.75 × `everyMs` old, and the node's next time slot for a
  // snapshot comes within 0.5 × `everyMs`.
  expect(await runsWithSnapshot({ ...OFF, everyMs: 2 * RUN_MS }, 6)).toEqual([3, 6])
})
