// A state in memory that is only overwritten, on a volume that its log and its snapshots really fill. The log must leave
// space for the snapshot that frees it.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { gate } from '../states-on-disk/disk-cluster.js'
import { DELETE, MIB, SpaceCluster } from './space-cluster.js'

const RESERVE = 4 * MIB
const STATE_BYTES = 4 * MIB
/** Two snapshots and the reserve, and 2 MiB to spare. */
const TIGHT_BYTES = 2 * STATE_BYTES + RESERVE + 2 * MIB
/** The shortest rest after a snapshot: ten election timeouts. */
const REST_MS = 1_500
const COMMAND = new Uint8Array(MIB / 8)

/** Starts one node per volume, each with a first snapshot. */
async function start(volumes: Record<string, number>, snapshot = {}): Promise<SpaceCluster> {
  const cluster = await SpaceCluster.start(Object.keys(volumes), { limits: { diskReserveBytes: RESERVE }, snapshot })
  await cluster.clock.run(200)
  for (const [id, sizeBytes] of Object.entries(volumes)) {
    const { node, memory } = cluster.run(id)
    memory.snapshotBytes = STATE_BYTES
    await cluster.settled(node.takeSnapshot())
    cluster.volume(id).countFiles(cluster.disk(id).storage, sizeBytes)
  }
  await cluster.clock.run(600)
  return cluster
}

/** Proposes a command on the leader, and resolves to the message of its refusal, or to null. */
function overwrite(cluster: SpaceCluster): Promise<string | null> {
  return cluster.propose(cluster.leaderId, 'memory', COMMAND).then(
    () => null,
    (error) => (expect(error.code).toBe('RAFT_NO_SPACE'), error.message),
  )
}

async function overwriteUntilRefused(cluster: SpaceCluster, gapMs = 0): Promise<string> {
  for (let bytes = 0; bytes < TIGHT_BYTES; bytes += COMMAND.length) {
    const refusal = await overwrite(cluster)
    if (refusal !== null) return refusal
    await cluster.clock.run(gapMs)
  }
  throw new Error('more was written than the volume holds, without a refusal')
}

/** Makes each snapshot of a node wait before it takes any space. */
function holdSnapshots(cluster: SpaceCluster, id: string): () => void {
  const { wait, release } = gate()
  const { snapshotStore } = cluster.disk(id).storage
  const create = snapshotStore.create.bind(snapshotStore)
  snapshotStore.create = (meta, source) => wait().then(() => create(meta, source))
  return release
}

describe('a state of constant size on a tight volume', () => {
  it("a node whose snapshots are on another volume doesn't pause additions for them", async () => {
    const cluster = await start({ a: TIGHT_BYTES })
    cluster.disk('a').storage.snapshotStore.space = async () => ({ freeBytes: 50e9, totalBytes: 100e9 })
    await cluster.propose('a', 'memory', COMMAND)
    await cluster.settled(cluster.run('a').node.takeSnapshot())
    const release = holdSnapshots(cluster, 'a')
    const refusals = new Set<string | null>()
    for (let bytes = 0; bytes < 4 * MIB; bytes += COMMAND.length) refusals.add(await overwrite(cluster))
    release()
    expect([...refusals]).toEqual([null])
  })

  it('a node takes more writes than its volume holds, without resting between its snapshots', async () => {
    const cluster = await start({ a: TIGHT_BYTES })
    const began = cluster.clock.now()
    for (let bytes = 0; bytes < TIGHT_BYTES;) {
      if ((await overwrite(cluster)) === null) bytes += COMMAND.length
      else await cluster.clock.run(100)
      expect(cluster.lines).not.toContain('Snapshot failed')
    }
    expect(cluster.clock.now() - began).toBeLessThan(REST_MS)
  })

  it.each([
    ['the leader', ['a']],
    ['both followers', ['b', 'c']],
  ])('additions pause while the slow snapshots of %s need the space, and deletions pass', async (_, tight) => {
    const sizeOf = (id: string): number => (tight.includes(id) ? TIGHT_BYTES : 100 * MIB)
    const cluster = await start({ a: sizeOf('a'), b: sizeOf('b'), c: sizeOf('c') })
    const releases = tight.map((id) => holdSnapshots(cluster, id))
    // The gap lets the followers' reports arrive. Without them, the leader's cautious estimate would refuse first.
    expect(await overwriteUntilRefused(cluster, 50)).toContain('try again shortly')
    await cluster.clock.run(1_500)
    await cluster.propose('b', 'memory', DELETE)
    for (const release of releases) release()
    await cluster.clock.run(1_000)
    expect([await overwrite(cluster), cluster.leaderId]).toEqual([null, 'a'])
    expect(cluster.lines).not.toContain('Snapshot failed')
  })

  it('a follower on the only tight volume falls behind rather than give up the space of its next snapshot', async () => {
    const cluster = await start({ a: 100 * MIB, b: 100 * MIB, c: TIGHT_BYTES })
    const release = holdSnapshots(cluster, 'c')
    for (let bytes = 0; bytes < 2 * STATE_BYTES; bytes += COMMAND.length) expect(await overwrite(cluster)).toBeNull()
    release()
    const { commitIndex } = cluster.run('a').node.status()
    await cluster.until(() => cluster.run('c').node.status().lastApplied >= commitIndex)
    expect(cluster.lines).not.toContain('Snapshot failed')
  })

  it.each([
    ['two snapshots and the reserve do not fit', TIGHT_BYTES - 3 * MIB, {}],
    ['the policy takes no snapshots for space', TIGHT_BYTES, { everyBytes: Number.POSITIVE_INFINITY }],
  ])('additions continue down to the reserve if %s', async (_, sizeBytes, snapshot) => {
    const cluster = await start({ a: sizeBytes }, snapshot)
    await overwriteUntilRefused(cluster)
    expect(cluster.run('a').node.status().diskSpace?.level).toBe('reserve')
  })

  it('a snapshot that fails for another reason than space pauses no additions, and is followed by a rest', async () => {
    const cluster = await start({ a: TIGHT_BYTES })
    const { node, memory } = cluster.run('a')
    memory.onSnapshot = () => Promise.reject(new Error('broken'))
    await overwriteUntilRefused(cluster)
    expect(node.status()).toMatchObject({ diskSpace: { level: 'reserve' }, snapshotFailure: { count: 1 } })
  })

  it('a state that has outgrown its volume is advised an enlargement that suffices, and no deletion', async () => {
    const cluster = await start({ a: TIGHT_BYTES })
    const { node, memory } = cluster.run('a')
    memory.onApply = () => void (memory.snapshotBytes += COMMAND.length)
    while (node.status().diskSpace?.level !== 'reserve' || node.status().snapshotFailure === undefined) {
      if ((await overwrite(cluster)) !== null) await cluster.clock.run(100)
    }
    const refusal = await overwriteUntilRefused(cluster)
    expect(refusal).not.toMatch(/delete|lower/)
    cluster.volume('a').freeBytes += Number(/enlarge the volume by ([\d.]+) MiB/.exec(refusal)![1]) * MIB
    await cluster.clock.run(1_000)
    expect(await overwrite(cluster)).toBeNull()
    await cluster.settled(node.takeSnapshot())
  })
})
