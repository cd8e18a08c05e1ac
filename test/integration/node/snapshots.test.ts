// Snapshots on real disks: three nodes on LevelDB and snapshot files compact their logs during writes, and each
// restarts from its own files with all acknowledged writes.
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { MemoryNetwork, RaftNode, type SnapshotMeta, type StateMachine } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { PATIENT, STABLE_LEADER } from '../../support/long-timeouts.js'
import { tempDirectory } from '../../support/temp-directory.js'

const IDS = ['a', 'b', 'c'] as const

class Sum implements StateMachine<number, number> {
  total = 0
  applyCount = 0
  readonly restored: SnapshotMeta[] = []

  readonly apply = (value: number): number => {
    this.applyCount += 1
    this.total += value
    return this.total
  }

  async *snapshot(): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode(String(this.total))
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk)
    this.total = Number(text)
    this.restored.push(meta)
  }
}

let directory: string
beforeEach(() => {
  directory = tempDirectory('helios-snapshots-')
})

interface Member {
  readonly node: RaftNode<number, number>
  readonly machine: Sum
}

/** A restarted cluster needs one election, which would take long with `STABLE_LEADER`. A slow disk mustn't prevent it. */
const ELECTING = { electionTimeoutMs: 150, heartbeatIntervalMs: 50, storageStallMs: PATIENT.timeoutMs }

/** Resolves once all nodes follow a leader that a busy machine won't depose. */
async function startAll(timings: typeof STABLE_LEADER | typeof ELECTING): Promise<readonly Member[]> {
  const network = new MemoryNetwork()
  const members = IDS.map((id): Member => {
    const machine = new Sum()
    const node = new RaftNode<number, number>({
      id,
      stateMachine: machine,
      transport: network.transport(id),
      bootstrap: IDS.map((member) => ({ id: member, address: member })),
      snapshot: { everyEntries: 20, trailingEntries: 10 },
      ...timings,
      ...levelStorage({ directory: join(directory, id) }),
    })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    return { node, machine }
  })
  await Promise.all(members.map(({ node }) => node.start()))
  await Promise.all(members.map(({ node }) => node.ready()))
  for (const { node } of members) node.reconfigure(STABLE_LEADER)
  // An election may have begun before that. It is over once a read has succeeded on every node.
  await Promise.all(members.map(({ node }) => node.read(() => null, PATIENT)))
  return members
}

describe('snapshots on disk', () => {
  it('snapshots keep the log bounded, and every node restores its state from them after a restart', {
    timeout: 180_000,
  }, async () => {
    let members = await startAll(STABLE_LEADER)
    for (let value = 1; value <= 100; value++) await members[value % 3]?.node.propose(value, PATIENT)
    await Promise.all(
      members.map(({ node }) => node.waitFor((status) => status.snapshotIndex >= 80 && status.firstIndex > 60)),
    )
    await Promise.all(members.map(({ node }) => node.takeSnapshot()))
    await Promise.all(members.map(({ node }) => node.stop({ transferMs: 0 })))
    for (const id of IDS) expect(await readdir(join(directory, id, 'snapshots'))).toHaveLength(1)

    members = await startAll(ELECTING)
    for (const { machine, node } of members) {
      expect(machine.restored).toHaveLength(1)
      expect(machine.restored[0]?.lastIncludedIndex).toBeGreaterThanOrEqual(80)
      expect(node.status().firstIndex).toBeGreaterThan(60)
    }
    const { result } = (await members[0]?.node.propose(7, PATIENT)) ?? {}
    expect(result).toBe(5_057)
    await Promise.all(members.map(({ node }) => node.waitFor((status) => status.lastApplied >= status.commitIndex)))
    const totals = await Promise.all(members.map(({ node, machine }) => node.read(() => machine.total, PATIENT)))
    expect(totals.map(({ value }) => value)).toEqual([5_057, 5_057, 5_057])
    for (const { machine } of members) expect(machine.applyCount).toBeLessThan(40)
  })
})
