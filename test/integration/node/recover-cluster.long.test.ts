// A cluster that has permanently lost its majority continues with one survivor, and the old members can no longer
// participate (H50, H120).
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { memoryStorage, MemoryNetwork, RaftNode, type RaftStorage, recoverCluster } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { afterEach, describe, expect, it } from 'vitest'
import { Counter } from '../../support/counter.js'
import { PacedClock } from '../../support/paced-clock.js'
import { tempDirectory } from '../../support/temp-directory.js'

const clock = new PacedClock()
const open = new Set<RaftNode<number, number>>()
afterEach(async () => {
  await Promise.all([...open].map((node) => node.stop({ transferMs: 0 })))
  open.clear()
})

const member = (id: string) => ({ id, address: id })

async function start(
  network: MemoryNetwork,
  id: string,
  storage: RaftStorage,
  list?: readonly string[],
  trailingEntries = 10_000,
) {
  const node = new RaftNode<number, number>({
    id,
    stateMachine: new Counter(),
    ...storage,
    transport: network.transport(id),
    bootstrap: list?.map(member),
    clock,
    electionTimeoutMs: 120,
    heartbeatIntervalMs: 30,
    snapshot: { trailingEntries },
  })
  open.add(node)
  await node.start()
  return node
}
async function stop(...nodes: readonly RaftNode<number, number>[]): Promise<void> {
  for (const node of nodes) {
    await node.stop({ transferMs: 0 })
    open.delete(node)
  }
}

/**
 * Returns the directory of a stopped node with 20 writes, a snapshot and 5 later writes, after applying `damage` to the
 * snapshot.
 */
async function survivorOf(trailingEntries: number, damage: (directory: string, file: string) => Promise<void>) {
  const directory = tempDirectory('helios-recover-')
  const node = await start(new MemoryNetwork({ seed: 4 }), 'a', levelStorage({ directory }), ['a'], trailingEntries)
  for (let write = 0; write < 20; write++) await node.propose(1)
  await node.takeSnapshot()
  for (let write = 0; write < 5; write++) await node.propose(1)
  await stop(node)
  const snapshots = join(directory, 'snapshots')
  const names = (await readdir(snapshots)).filter((name) => name.endsWith('.snapshot'))
  expect(names).toHaveLength(1)
  await damage(snapshots, join(snapshots, names[0]!))
  return directory
}
const flipBitAt = (offset: number) => async (_: string, file: string) => {
  const bytes = await readFile(file)
  const at = offset < 0 ? bytes.length + offset : offset
  bytes[at]! ^= 1
  await writeFile(file, bytes)
}

describe('recoverCluster', () => {
  it.each([
    ['is lost', (snapshots: string) => rm(snapshots, { recursive: true }), /there is no snapshot/],
    ['has a damaged header', flipBitAt(20), /is damaged/],
    ['fails its digest', flipBitAt(-1), /does not match its SHA-256/],
  ] as const)(
    'recoverCluster rejects a survivor whose snapshot %s and whose log was compacted',
    async (_, damage, found) => {
      const directory = await survivorOf(0, damage)
      for (const dryRun of [true, false]) {
        const refused = await recoverCluster({ ...levelStorage({ directory }), member: member('a'), dryRun }).then(
          () => null,
          (error: unknown) => error,
        )
        expect(refused).toMatchObject({ code: 'RAFT_CORRUPTION', message: expect.stringMatching(found) })
        expect(refused).toMatchObject({
          message: expect.stringMatching(/^'a' can't continue alone, and nothing was changed: try another survivor/),
        })
      }
      const log = levelStorage({ directory }).logStore
      // Nothing was written: the identity, term and log are unchanged.
      expect(await log.open()).toMatchObject({
        lastIndex: 27,
        identity: { bootCount: 1 },
        hardState: { votedFor: 'a' },
      })
      await log.close()
    },
  )

  it.each([
    ['has a damaged header', flipBitAt(20)],
    ['fails its digest', flipBitAt(-1)],
  ] as const)(
    'recoverCluster can rebuild a cluster from a node whose snapshot %s, provided that the node still has its complete log',
    async (_, damage) => {
      const directory = await survivorOf(10_000, damage)
      const storage = () => levelStorage({ directory })
      const told = await recoverCluster({ ...storage(), member: member('a'), dryRun: true })
      expect(told).toMatchObject({ lastIndex: 27, snapshotIndex: 0, previous: { members: [{ id: 'a' }] } })
      expect(await recoverCluster({ ...storage(), member: member('a') })).toEqual(told)
      const survivor = await start(new MemoryNetwork({ seed: 5 }), 'a', storage())
      expect((await survivor.propose(1)).result).toBe(26)
    },
  )

  // Parity: H RecoverCluster
  it('recoverCluster makes the survivor the only voter; the old majority can neither disrupt it nor join until wiped', async () => {
    const directory = tempDirectory('helios-recover-')
    const ids = ['a', 'b', 'c']
    const storages = new Map(ids.map((id) => [id, memoryStorage()]))
    const network = new MemoryNetwork({ seed: 1 })
    const level = () => levelStorage({ directory })
    const nodes = [await start(network, 'a', level(), ids)]
    for (const id of ['b', 'c']) nodes.push(await start(network, id, storages.get(id)!, ids))
    for (let write = 0; write < 10; write++) await nodes[0]!.propose(1)
    const { clusterId, lastIndex, currentTerm: lastTerm, configuration: previous } = nodes[0]!.status()
    await stop(...nodes)

    const told = await recoverCluster({ ...level(), member: member('a'), dryRun: true })
    expect(told).toEqual({ clusterId, lastIndex, lastTerm, snapshotIndex: 0, previous })
    expect(previous.members.map(({ id }) => id)).toEqual(ids)
    const done = await recoverCluster({ ...level(), member: member('a') })
    expect(done).toEqual(told)

    const survivor = await start(network, 'a', level())
    await survivor.propose(1)
    expect(survivor.status().configuration.members.map(({ id }) => id)).toEqual(['a'])
    // The old majority returns, with the same ids and the same bootstrap list.
    const old = [await start(network, 'b', storages.get('b')!, ids), await start(network, 'c', storages.get('c')!, ids)]
    const past = await old[0]!.waitFor(({ leader }) => leader !== null)
    expect(['b', 'c']).toContain(past.leader?.id)
    const { result } = await survivor.propose(1)
    expect(result).toBe(12)
    expect(survivor.status()).toMatchObject({ role: 'leader', leader: { id: 'a' } })
    await expect(survivor.addMember(member('b'))).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
    // Once wiped and started without a bootstrap list, an old member can be added like any new node.
    await stop(...old)
    const again = await start(network, 'b', memoryStorage())
    await survivor.addMember(member('b'))
    await again.ready()
    expect((await again.read(() => 0)).index).toBeGreaterThan(lastIndex)
  })

  it('recoverCluster returns the previous membership, including members added later, and a former member that restarts cannot rejoin', async () => {
    const network = new MemoryNetwork({ seed: 2 })
    const first = memoryStorage()
    const second = memoryStorage()
    const a = await start(network, 'a', first, ['a'])
    const b = await start(network, 'b', second)
    await a.addMember(member('b'))
    await a.propose(5)
    await stop(a, b)
    const { previous } = await recoverCluster({ ...second, member: member('b') })
    expect(previous.members.map(({ id }) => id)).toEqual(['a', 'b'])
    const survivor = await start(network, 'b', second)
    await survivor.waitFor(({ role }) => role === 'leader')
    const back = await start(network, 'a', first, ['a'])
    expect((await survivor.propose(1)).result).toBe(6)
    expect(back.status().leader).toBeNull()
  })

  // Parity: H RecoverCluster_NoState
  it('recoverCluster rejects stores that are empty, locked or from another node, and a learner as the survivor', async () => {
    await expect(recoverCluster({ ...memoryStorage(), member: member('a') })).rejects.toMatchObject({
      code: 'RAFT_IDENTITY',
    })
    const directory = tempDirectory('helios-recover-')
    const network = new MemoryNetwork({ seed: 3 })
    const node = await start(network, 'a', levelStorage({ directory }), ['a'])
    await node.propose(1)
    await expect(recoverCluster({ ...levelStorage({ directory }), member: member('a') })).rejects.toMatchObject({
      code: 'RAFT_LOCKED',
    })
    await stop(node)
    await expect(recoverCluster({ ...levelStorage({ directory }), member: member('b') })).rejects.toThrow(
      /belong to node 'a', not to 'b'/,
    )
    await expect(
      recoverCluster({ ...levelStorage({ directory }), member: { ...member('a'), suffrage: 'learner' } }),
    ).rejects.toThrow(/must be a voter/)
  })
})
