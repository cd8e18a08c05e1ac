// LevelDB's compactions on a volume that really fills up: a small tmpfs, which only root can mount. A compaction writes
// its output before it deletes its input, so a follower must stop accepting entries while one still fits (H86).
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MemoryNetwork, memoryStorage, RaftNode, type RaftStorage } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { expect, onTestFinished, test } from 'vitest'
import { has } from '../../support/facilities.js'

const MIB = 1024 * 1024
const VOLUME_MIB = 128
/** How far the size of the log's files may differ from the size of its commands. */
const TOLERANCE_BYTES = 3 * MIB
/** Incompressible, and larger than a LevelDB block, so each copy takes its full size on disk. */
const COMMAND = createHash('shake256', { outputLength: MIB / 4 }).digest()

/** Mounts a small volume and returns its path. */
function mount(): string {
  const path = mkdtempSync(join(tmpdir(), 'helios-headroom-'))
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${VOLUME_MIB}m`, 'tmpfs', path])
  return path
}

function unmount(path: string): void {
  execFileSync('umount', ['--lazy', path])
  rmSync(path, { recursive: true })
}

async function startNode(id: string, network: MemoryNetwork, storage: RaftStorage) {
  const node = new RaftNode<Uint8Array, void>({
    id,
    stateMachine: { apply: () => undefined, async *snapshot() {}, restore: async () => undefined },
    // A node that takes snapshots would compact its log before the volume fills.
    snapshot: { everyBytes: Infinity, everyEntries: Infinity },
    transport: network.transport(id),
    ...(id === 'leader' && { bootstrap: [{ id, address: id }] }),
    ...storage,
  })
  onTestFinished(() => node.stop())
  await node.start()
  return node
}

test.runIf(has('mount'))(
  'a levelStorage follower on 128 MiB becomes full instead of stopping, and catches up once the volume is enlarged',
  async () => {
    const volume = mount()
    onTestFinished(() => unmount(volume))
    const network = new MemoryNetwork()
    const leader = await startNode('leader', network, memoryStorage())
    const follower = await startNode('follower', network, levelStorage({ directory: join(volume, 'node') }))
    await leader.ready()
    // The follower doesn't vote, so no election can change the roles on a slow machine.
    await leader.addMember({ id: 'follower', address: 'follower', suffrage: 'learner' })

    const caughtUp = () => follower.waitFor(({ lastApplied }) => lastApplied >= leader.status().commitIndex)
    await follower.waitFor(({ diskSpace }) => diskSpace !== undefined)
    const { freeBytes, reserveBytes } = follower.status().diskSpace!
    const acceptedBytes = freeBytes - reserveBytes / 4
    expect(acceptedBytes).toBeGreaterThan((VOLUME_MIB / 2) * MIB)

    // A running compaction can make the follower full for a moment, so wait for each entry that must still fit.
    for (let bytes = 0; bytes < acceptedBytes + TOLERANCE_BYTES; bytes += COMMAND.length) {
      await leader.propose(COMMAND)
      if (bytes < acceptedBytes - TOLERANCE_BYTES) await caughtUp()
    }
    await follower.waitFor(({ diskSpace }) => diskSpace?.level === 'full')

    // LevelDB reports a failed compaction only at the next write, so write again.
    execFileSync('mount', ['-o', `remount,size=${4 * VOLUME_MIB}m`, volume])
    await leader.propose(COMMAND)
    await caughtUp()
  },
)
