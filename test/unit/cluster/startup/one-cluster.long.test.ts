// Tests that an empty disk doesn't create a second cluster, and that if two clusters meet anyway, one of them stops
// (H49).
import { memoryStorage, type RaftError, recoverCluster, type Transport } from 'helios-raft'
import type { Cluster } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ALIVE_MS, ProcessCluster } from '../process-cluster.js'

/** Options for a process that starts a cluster alone, without `members` and `join`. */
const ALONE = { members: undefined, join: undefined }
const DISKLESS = { storage: undefined }

let all: ProcessCluster
let failures: RaftError[]
beforeEach(() => {
  all = new ProcessCluster()
  failures = []
})
afterEach(() => all.stop())

const watch = (cluster: Cluster): Cluster => {
  cluster.node.on('fatal', (error) => void failures.push(error))
  return cluster
}
const statusOf = (id: string) => all.of(id).node.status()
const logged = (id: string, text: string) =>
  all.warnings.some((line) => line.startsWith(`${id}: `) && line.includes(text))

/** Grows a cluster from 'a' alone to three voters, and returns its bootstrap id. */
async function growFromOne(): Promise<string | undefined> {
  await all.add('a', ALONE)
  await all.add('b')
  await all.add('c')
  await all.until(() => all.voters.length === 3)
  await all.settled(all.of('a').map('m').set('colour', 'green'))
  return statusOf('a').bootstrapId
}

/** Restarts 'a' with an empty disk behind a partition, so that it creates a second cluster. */
async function createSecondCluster(storage = memoryStorage()): Promise<Cluster> {
  await all.closeAndWipe('a')
  all.network.partition(['a'], ['b', 'c'])
  return watch(await all.add('a', { ...ALONE, storage }))
}

/**
 * Returns a transport for 'a' on which the address 'service' resolves to 'b', or fails with the error that `fault`
 * returns.
 */
function withService(fault: () => Error | null): Transport {
  const transport = all.network.transport('a')
  const whoIsAt = transport.whoIsAt?.bind(transport)
  transport.whoIsAt = async (address) => {
    const error = address === 'service' ? fault() : null
    if (error !== null) throw error
    return whoIsAt!(address === 'service' ? 'b' : address)
  }
  return transport
}

describe('a spare whose sole voter is down', () => {
  test("a non-voter redials the cluster's stopped sole voter so often that the voter, if restarted with an empty disk, is reached before it creates a second cluster", async () => {
    const aliveMs = 60_000
    const transport = all.network.transport('b')
    const whoIsAt = transport.whoIsAt!.bind(transport)
    let dialCount = 0
    transport.whoIsAt = (address) => {
      dialCount += 1
      return whoIsAt(address)
    }
    await all.add('a', { ...ALONE, aliveMs })
    await all.add('b', { transport, aliveMs })
    await all.kill('a')
    for (let period = 0; period < 20; period++) {
      dialCount = 0
      await all.run(1_400)
      expect({ period, isDialled: dialCount > 0 }).toEqual({ period, isDialled: true })
    }
  })
})

describe('an initial member with an empty disk and join', () => {
  test.each(['EAI_AGAIN', 'ETIMEDOUT', 'EHOSTUNREACH'])(
    'an initial member with an empty disk creates no cluster while dialling its join address fails with %s, reports why, and rejoins later',
    async (code) => {
      const bootstrapId = await growFromOne()
      await all.closeAndWipe('a')
      all.network.partition(['a'], ['b', 'c'])
      let fault: Error | null = Object.assign(new Error('no luck'), { code })
      await all.open('a', { members: { a: 'a' }, join: 'service', transport: withService(() => fault) })
      await all.run(10 * ALIVE_MS)
      expect(statusOf('a').configuration.members).toEqual([])
      expect(statusOf('a').explanation).toContain('No new cluster is created while one may exist at service (no luck)')
      fault = null
      all.network.heal()
      await all.until(() => statusOf('a').suffrage === 'voter')
      expect(statusOf('a').bootstrapId).toBe(bootstrapId)
    },
  )

  test('an initial member with an empty disk creates no cluster while it is partitioned from a running process at a join address', async () => {
    await growFromOne()
    await all.closeAndWipe('a')
    all.network.partition(['a'], ['b', 'c'])
    await all.open('a', { members: { a: 'a' }, join: ['b', 'nobody'] })
    await all.run(10 * ALIVE_MS)
    expect(statusOf('a').configuration.members).toEqual([])
  })

  test('an initial member with an empty disk creates a cluster, with a warning, if nothing is running at any join address', async () => {
    await all.add('a', { members: { a: 'a' }, join: ['b', 'c'] })
    expect(logged('a', 'Creating a new, empty cluster, because none is running at the addresses in join')).toBe(true)
  })

  test('a former member with an empty disk abandons the cluster that it just created once the older cluster, which has removed it, comes up at a join address', async () => {
    await growFromOne()
    await all.close('a', { leave: true })
    for (const id of ['b', 'c']) await all.kill(id)
    watch(await all.add('a', { members: { a: 'a' }, join: ['b', 'c'], storage: memoryStorage() }))
    await all.open('b', { join: 'c' })
    await all.open('c', { join: 'b' })
    await all.until(() => failures.length > 0)
    expect(failures[0]?.message).toContain('belongs to an older one')
  })
})

describe('two clusters with the same id that meet', () => {
  test('when two clusters with the same id meet, both log an error, the newer single-node cluster stops and aborts its lead() roles, and the older cluster keeps serving', async () => {
    await growFromOne()
    const second = await createSecondCluster()
    let role: AbortSignal | undefined
    second.lead(
      'mailer',
      ({ signal }) => new Promise((done) => (role = signal).addEventListener('abort', () => done())),
    )
    await all.until(() => role !== undefined)
    all.network.heal()
    await all.until(() => failures.length > 0, ALIVE_MS)
    expect(failures).toMatchObject([
      { code: 'RAFT_IDENTITY', message: expect.stringContaining('created a second cluster') },
    ])
    expect(role?.aborted).toBe(true)
    expect(logged('a', 'Raft node failed')).toBe(true)
    expect(logged(all.leader.node.id, "Detected another cluster with the same id: 'a' belongs to the other one")).toBe(
      true,
    )
    await all.settled(all.of('b').map('m').set('size', 'large'))
  })

  test('the store of an abandoned second cluster refuses to start until recoverCluster turns it into an independent cluster', async () => {
    await growFromOne()
    const storage = memoryStorage()
    await all.settled((await createSecondCluster(storage)).map('m').set('only', 'here'))
    all.network.heal()
    await all.until(() => failures.length > 0)
    await all.kill('a')
    await expect(all.open('a', { ...ALONE, storage })).rejects.toThrow('had created a second cluster')
    await recoverCluster({ ...storage, member: { id: 'a', address: 'a' } })
    const kept = watch(await all.add('a', { ...ALONE, storage }))
    await all.run(5 * ALIVE_MS)
    expect([failures.length, kept.map('m').get('only')]).toEqual([1, 'here'])
  })

  test('when two clusters with the same id meet, the newer cluster stops even if it has diskless members', async () => {
    await growFromOne()
    await all.closeAndWipe('a')
    all.network.partition(['a', 'pod'], ['b', 'c'])
    watch(await all.add('a', ALONE))
    await all.add('pod', { ...DISKLESS, join: 'a' })
    all.network.heal()
    await all.until(() => failures.length > 0)
  })

  test('when two clusters with the same id meet and each has several members with disks, both keep running and log an error', async () => {
    await growFromOne()
    await createSecondCluster()
    all.network.partition(['a', 'd'], ['b', 'c'])
    await all.add('d', { join: 'a' })
    all.network.heal()
    await all.run(5 * ALIVE_MS)
    expect(failures).toEqual([])
    expect(
      ['a', 'b', 'c'].filter((id) => logged(id, 'Detected another cluster with the same id')).length,
    ).toBeGreaterThan(1)
    expect(logged('a', 'Detected another cluster with the same id')).toBe(true)
  })

  test('a single-node cluster created by recoverCluster keeps running when its former members contact it (H120)', async () => {
    const storage = memoryStorage()
    await all.add('a', { ...ALONE, storage })
    await all.add('b')
    await all.add('c')
    await all.kill('a')
    await recoverCluster({ ...storage, member: { id: 'a', address: 'a' } })
    watch(await all.add('a', { ...ALONE, storage }))
    await all.until(() => logged('a', 'Detected another cluster with the same id'))
    await all.run(5 * ALIVE_MS)
    expect(failures).toEqual([])
  })
})

describe('a diskless process', () => {
  test('a diskless process stops when its join address leads to a newly created cluster, and that cluster keeps running', async () => {
    await all.add('a', ALONE)
    watch(await all.add('pod', DISKLESS))
    await all.kill('a')
    await all.add('a', { ...ALONE, storage: memoryStorage() })
    await all.until(() => failures.length > 0)
    expect(failures).toMatchObject([
      { code: 'RAFT_IDENTITY', message: expect.stringContaining('a in join now leads to another one') },
    ])
    await all.settled(all.of('a').map('m').set('size', 'large'))
  })

  test('a diskless process stops when its join address leads to a member that was reset with recoverCluster', async () => {
    const storage = memoryStorage()
    await all.add('a', { ...ALONE, storage })
    watch(await all.add('pod', DISKLESS))
    await all.kill('a')
    await recoverCluster({ ...storage, member: { id: 'a', address: 'a' } })
    await all.add('a', { ...ALONE, storage })
    await all.until(() => failures.length > 0)
    expect(failures[0]?.message).toContain('a in join now leads to another one')
  })

  test('a diskless process keeps its data while its cluster is down and an older cluster responds at one of its join addresses', async () => {
    await all.add('b', ALONE)
    await all.kill('b')
    await all.add('a', ALONE)
    const pod = watch(await all.add('pod', { ...DISKLESS, join: ['a', 'b'] }))
    await all.kill('a')
    await all.add('b', ALONE)
    await all.run(20 * ALIVE_MS)
    expect(failures).toEqual([])
    await all.add('a', ALONE)
    await all.settled(pod.map('m').set('size', 'large'))
    expect(pod.node.status().bootstrapId).toBe(statusOf('a').bootstrapId)
  })

  test('a diskless process keeps running while its cluster has no leader', async () => {
    await all.bootstrap(['a', 'b', 'c'])
    watch(await all.add('pod', DISKLESS))
    for (const id of ['a', 'b']) await all.kill(id)
    await all.run(20 * ALIVE_MS)
    expect(failures).toEqual([])
  })

  test.each(['a', 'c'])(
    'after all disks are lost, a new cluster still forms if a diskless process of the old cluster contacted the initial member %s and then stopped',
    async (first) => {
      await all.bootstrap(['a', 'b', 'c'])
      const { bootstrapId } = (await all.add('pod', DISKLESS)).node.status()
      for (const id of ['a', 'b', 'c']) await all.kill(id)
      await all.open(first, { storage: memoryStorage() })
      await all.until(
        () => statusOf(first).explanation?.includes('pod belongs to it') === true || logged(first, 'Not added'),
      )
      await all.kill('pod')
      for (const id of ['a', 'b', 'c']) if (id !== first) await all.open(id, { storage: memoryStorage() })
      await all.until(() => ['a', 'b', 'c'].every((id) => all.of(id).health().ready), 30_000)
      expect(statusOf('c').bootstrapId).toBe(statusOf('a').bootstrapId)
      expect(statusOf('c').bootstrapId).not.toBe(bootstrapId)
    },
  )
})

describe('a process that takes the id of a restarting voter', () => {
  test.each([
    ['without a disk', DISKLESS],
    ['with votes: false', { storage: memoryStorage(), votes: false }],
  ])('a process %s that uses the id of a restarting voter never replaces that voter', async (_, options) => {
    const storage = memoryStorage()
    await all.bootstrap(['a', 'b', 'c'], (id) => (id === 'c' ? { storage } : {}))
    await all.kill('c')
    await all.open('c', { members: undefined, join: ['a', 'b'], ...options })
    await all.run(10 * ALIVE_MS)
    expect(all.voters).toEqual(['a', 'b', 'c'])
    await all.kill('c')
    await all.open('c', { storage })
    await all.until(() => all.leader.health().faultTolerance === 1)
  })
})

test("a process with an empty disk and another cluster's member list does not cause the removal of a stopped voter that has the same node id", async () => {
  const storage = memoryStorage()
  await all.bootstrap(['a', 'b', 'c'], (id) => (id === 'c' ? { storage } : {}))
  const { storeId } = statusOf('a').configuration.members.find(({ id }) => id === 'c')!
  await all.kill('c')
  await all.open('c', { members: { a: 'a', c: 'c' }, storage: memoryStorage() })
  await all.run(10 * ALIVE_MS)
  expect(all.leader.node.status().configuration.members).toContainEqual(
    expect.objectContaining({ id: 'c', suffrage: 'voter', storeId }),
  )
})

test('a process that joins before the cluster is bootstrapped explains that in its status, instead of reporting an incompatible release', async () => {
  await all.open('b', { members: { a: 'a', b: 'b' } })
  await all.open('pod', DISKLESS)
  await all.run(ALIVE_MS)
  expect(statusOf('pod').explanation).toContain(
    "the cluster has not been created yet: 'b' is waiting for the other initial members",
  )
  await all.open('a', { members: { a: 'a', b: 'b' }, join: undefined })
  await all.until(() => all.of('pod').health().ready)
})
