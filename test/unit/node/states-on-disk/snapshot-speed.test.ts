// How fast a leader writes a full snapshot, in virtual time.
// @module-tag slow
import { buffer } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { DiskCluster, type Run } from './disk-cluster.js'

const CHUNK_BYTES = 16 * 1024

/** A leader with a checkpoint and a compacted log, whose member `c` has never run. */
async function leaderWithCheckpoint(): Promise<{ cluster: DiskCluster; leader: Run }> {
  const options = { snapshot: { trailingEntries: 0 }, limits: { snapshotChunkBytes: CHUNK_BYTES } }
  const cluster = new DiskCluster(['a', 'b', 'c'], options)
  const runs = [await cluster.start('a'), await cluster.start('b')]
  await cluster.until(() => runs.some(({ node }) => node.isLeader))
  const leader = runs.find(({ node }) => node.isLeader)!
  await cluster.add(leader, 'x', 10)
  await cluster.settled(leader.node.takeSnapshot())
  await cluster.until(() => leader.node.status().firstIndex > 1)
  return { cluster, leader }
}

it.each([
  { user: 'a follower', pauses: 'without pauses', longestPauseMs: 0 },
  { user: 'a backup', pauses: 'with pauses', longestPauseMs: 10 },
])('a busy leader writes a full snapshot $pauses when $user waits for it', async ({ user, longestPauseMs }) => {
  const { cluster, leader } = await leaderWithCheckpoint()
  const { clock } = cluster
  const pausesMs: number[] = []
  leader.x.snapshot = async function* () {
    for (let count = 0; count < 10; count++) {
      await new Promise<void>((resolve) => clock.schedule(clock.now() + 5, resolve))
      const yieldedAt = clock.now()
      yield new Uint8Array(256 * 1024).fill(0x20)
      pausesMs.push(clock.now() - yieldedAt)
    }
  }
  const backup = user === 'a backup' ? buffer(leader.node.backup()) : null
  if (backup === null) await cluster.start('c')
  while (pausesMs.length < 10) await cluster.add(leader, 'memory', 1)
  expect(Math.max(...pausesMs)).toBe(longestPauseMs)
  if (backup !== null) await cluster.settled(backup)
})
