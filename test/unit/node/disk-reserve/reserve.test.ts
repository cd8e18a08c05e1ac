// What a cluster does as its disks fill: which commands it refuses, who leads, and what it reports.
import { diagnose } from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { describe, expect, it, vi } from 'vitest'
import { samplesIn } from '../../../support/samples.js'
import { errorOf } from '../../../support/test-cluster.js'
import { gate } from '../states-on-disk/disk-cluster.js'
import { ADD, DELETE, MIB, RESERVE, SpaceCluster } from './space-cluster.js'

const IDS = ['a', 'b', 'c']
const REFUSED = { code: 'RAFT_NO_SPACE', outcome: 'rejected', retryable: false }

describe('commands near the disk reserve', () => {
  it.each([
    [RESERVE + 1, 'accepted'],
    [RESERVE, 'RAFT_NO_SPACE'],
    [RESERVE - 1, 'RAFT_NO_SPACE'],
  ])('with %i bytes free on every disk, an addition is %s', async (freeBytes, expected) => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(freeBytes, ...IDS)
    const outcome = await cluster.propose('a', 'x', ADD).then(
      () => 'accepted',
      ({ code }) => code,
    )
    expect(outcome).toBe(expected)
  })

  it.each(['a', 'b'])(
    "inside the reserve, node '%s' keeps additions out of the log, and serves deletions and reads",
    { tags: 'slow' },
    async (id) => {
      const cluster = await SpaceCluster.start(IDS)
      const { node } = cluster.run(id)
      await cluster.setFree(RESERVE - MIB, ...IDS)
      const { lastIndex } = node.status()
      expect(await errorOf(cluster.propose(id, 'x', ADD))).toMatchObject(REFUSED)
      const mixed = [DELETE, ADD].map((command) => ({ part: 'x', command }))
      expect(await errorOf(node.proposeMany(mixed))).toMatchObject(REFUSED)
      expect(await cluster.propose(id, 'x', DELETE)).toMatchObject({ index: lastIndex + 1 })
      expect(await cluster.totals(cluster.run(id))).toEqual([-1, 0, 0])
      expect(node.status().diskSpace).toMatchObject({ level: 'reserve', refusesAdditions: true, refusedCalls: 2 })
      await cluster.setFree(3 * RESERVE, ...IDS)
      expect(await cluster.propose(id, 'x', ADD)).toMatchObject({ result: 0 })
    },
  )

  it('inside the reserve, a session opens, refuses an addition, and still answers the retry of an earlier one', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(IDS)
    const { node } = cluster.run('b')
    const add = { part: 'x', command: ADD }
    const session = await cluster.settled(node.openSession())
    await cluster.settled(session.propose(add, { sequence: 1 }))
    await cluster.setFree(RESERVE - MIB, ...IDS)
    expect(await errorOf(session.propose(add))).toMatchObject(REFUSED)
    // Another node may have sent a command whose sequence the caller chose.
    expect(await errorOf(session.propose(add, { sequence: 2 }))).toMatchObject({ outcome: 'unknown', sequence: 2 })
    expect(await cluster.settled(session.propose(add, { sequence: 1 }))).toMatchObject({ result: 1 })
    const other = await cluster.settled(node.openSession())
    expect(await cluster.settled(other.propose({ part: 'x', command: DELETE }))).toMatchObject({ result: 0 })
  })

  it('without addsData, every command is refused until the limit that the error names is lowered', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(RESERVE - MIB, ...IDS)
    expect((await errorOf(cluster.propose('b', 'y', DELETE))).message).toContain('lower limits.diskReserveBytes')
    for (const id of IDS) cluster.run(id).node.reconfigure({ limits: { diskReserveBytes: 0 } })
    await cluster.setFree(1, ...IDS)
    expect(await cluster.propose('b', 'y', DELETE)).toMatchObject({ result: -1 })
  })

  it.each(['a', 'b'])(
    "a burst in one turn on node '%s' is admitted only as far as it fits above the reserve",
    { tags: 'slow' },
    async (id) => {
      const cluster = await SpaceCluster.start(IDS)
      await cluster.setFree(RESERVE + 4 * MIB, ...IDS)
      const command = { part: 'x', command: new Uint8Array(MIB / 2) }
      const burst = Promise.allSettled(Array.from({ length: 40 }, () => cluster.run(id).node.propose(command)))
      expect((await cluster.settled(burst)).filter(({ status }) => status === 'fulfilled')).toHaveLength(4)
    },
  )

  it('a node that starts inside its reserve refuses an addition before it knows a leader', async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.stop(cluster.run('c'))
    cluster.volume('c').freeBytes = RESERVE - MIB
    await cluster.boot('c')
    expect(await errorOf(cluster.propose('c', 'x', ADD))).toMatchObject(REFUSED)
  })

  it.each([{ freeBytes: 0, totalBytes: 0 }, { freeBytes: Number.NaN, totalBytes: MIB }, null])(
    'a store that reports its space as %j sets no limit',
    async (space) => {
      const cluster = await SpaceCluster.start(['a'])
      Object.assign(cluster.disk('a').storage.logStore.storePlace!, { space: async () => space })
      await cluster.clock.run(1_000)
      expect(await cluster.propose('a', 'x', ADD)).toMatchObject({ result: 1 })
      expect(cluster.run('a').node.status().diskSpace).toBeUndefined()
    },
  )
})

describe('disks that differ', () => {
  it('a follower with a full disk stays up without accepting entries, says why, and catches up once there is space', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(IDS)
    const { node, x } = cluster.run('c')
    await cluster.setFree(RESERVE / 4, 'c')
    const { lastIndex } = node.status()
    await cluster.propose('b', 'x', ADD)
    await cluster.clock.run(1_000)
    const explanation = expect.stringContaining('accepts no entries')
    expect(node.status()).toMatchObject({ role: 'follower', lastIndex, explanation, diskSpace: { level: 'full' } })
    expect(await errorOf(cluster.propose('c', 'x', DELETE))).toMatchObject(REFUSED)
    expect(cluster.lines).toContain('Disk is full')
    await cluster.setFree(RESERVE / 4 + MIB, 'c')
    expect(x.total).toBe(1)
  })

  it('entries that still wait for a slow disk count as written', async () => {
    const cluster = await SpaceCluster.start(IDS)
    const { logStore } = cluster.disk('c').storage
    const write = logStore.write.bind(logStore)
    const { wait } = gate()
    logStore.write = (batch) => wait().then(() => write(batch))
    await cluster.propose('a', 'x', new Uint8Array(MIB / 2))
    await cluster.clock.run(1_500)
    expect(cluster.run('c').node.status().diskSpace?.freeBytes).toBeLessThan(cluster.volume('c').freeBytes - MIB / 2)
  })

  it('a single follower inside its reserve still gets its additions committed', async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(RESERVE - MIB, 'c')
    expect(await cluster.propose('c', 'x', ADD)).toMatchObject({ result: 1 })
  })

  it('a leader with space refuses additions once both followers are inside their reserve', async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(RESERVE - MIB, 'b', 'c')
    expect(await errorOf(cluster.propose('a', 'x', ADD))).toMatchObject(REFUSED)
    expect(await cluster.propose('a', 'x', DELETE)).toMatchObject({ result: -1 })
  })

  it('a voter that is down does not count toward the majority with space', async () => {
    const cluster = await SpaceCluster.start(IDS)
    cluster.network.isolate('c')
    await cluster.setFree(RESERVE - MIB, 'b')
    expect(await errorOf(cluster.propose('a', 'x', ADD))).toMatchObject(REFUSED)
  })

  it('a leader inside its reserve hands over to a majority with space', async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(RESERVE / 2, 'a')
    expect(['b', 'c']).toContain(cluster.leaderId)
    expect(await cluster.propose('a', 'x', ADD)).toMatchObject({ result: 1 })
  })

  it('a leader with a full disk hands over to voters inside their reserve, which then commit deletions', async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(RESERVE - MIB, ...IDS)
    await cluster.setFree(MIB, 'a')
    expect(await cluster.propose('b', 'x', DELETE)).toMatchObject({ result: -1 })
  })

  it('leadership does not move while a majority of the disks is full', async () => {
    const cluster = await SpaceCluster.start(IDS)
    const { currentTerm } = cluster.run('a').node.status()
    await cluster.setFree(MIB, 'b')
    await cluster.setFree(MIB, 'a')
    expect(cluster.run('a').node.status()).toMatchObject({ role: 'leader', currentTerm })
  })

  it('a follower accepts additions as soon as a leader with space has replaced a full one', async () => {
    const cluster = await SpaceCluster.start(IDS, { limits: { uncommittedBytes: 8 * MIB } })
    cluster.volume('a').freeBytes = MIB
    await cluster.until(() => ['b', 'c'].includes(cluster.leaderId))
    const follower = cluster.leaderId === 'b' ? 'c' : 'b'
    await cluster.until(() => cluster.run(follower).node.status().ready)
    expect(await cluster.propose(follower, 'x', ADD)).toMatchObject({ result: 1 })
  })

  it('leadership does not move while all disks are near their reserve', async () => {
    const cluster = await SpaceCluster.start(IDS)
    const { currentTerm } = cluster.run('a').node.status()
    await cluster.setFree(RESERVE + MIB, 'b', 'c')
    await cluster.setFree(RESERVE - MIB, 'a')
    expect(cluster.run('a').node.status()).toMatchObject({ role: 'leader', currentTerm })
  })

  it('voters that the transport reports as disconnected are assumed to be as full as the leader', async () => {
    const cluster = await SpaceCluster.start(IDS)
    for (const id of ['b', 'c']) cluster.network.local('a').peerStatus(id, 'closed')
    await cluster.setFree(RESERVE - MIB, 'a')
    expect(await errorOf(cluster.propose('b', 'x', ADD))).toMatchObject(REFUSED)
  })

  it('additions are accepted again even if the reports of recovered space are lost', async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(RESERVE - MIB, ...IDS)
    cluster.network.isLost = ({ message }) => message.type === 'spaceReport'
    await cluster.setFree(3 * RESERVE, ...IDS)
    expect(await cluster.propose('b', 'x', ADD)).toMatchObject({ result: 1 })
  })
})

describe('measurements of disk space', () => {
  it('writes of a few MiB cause no extra measurement while space is plentiful and the state is small', async () => {
    const cluster = await SpaceCluster.start(['a'], { limits: { diskReserveBytes: MIB } })
    const { storePlace, stateFolders } = cluster.disk('a').storage.logStore
    const spies = [vi.spyOn(storePlace!, 'space'), vi.spyOn(stateFolders!, 'sizeBytes')]
    for (let count = 0; count < 6; count++) await cluster.propose('a', 'x', new Uint8Array(MIB / 2))
    // One periodic measurement may fall among the writes.
    for (const spy of spies) expect(spy.mock.calls.length).toBeLessThanOrEqual(1)
  })
})

describe('warnings about disk space', () => {
  it('the status, the metrics, the diagnosis and the log warn when a snapshot would no longer fit, and refusals are counted', async () => {
    const register = new Registry()
    const cluster = await SpaceCluster.start(['a'], { instrumentation: [prometheusInstrumentation({ register })] })
    const { node } = cluster.run('a')
    const metrics = async () => Object.fromEntries(samplesIn(await register.metrics()))
    const findings = () => diagnose([node.status()]).filter(({ kind }) => kind === 'lowDisk')
    expect([node.status().diskSpace?.level, findings(), cluster.lines.includes('Disk space is low')]).toEqual([
      'ok',
      [],
      false,
    ])
    cluster.volume('a').stateBytes = 70 * MIB
    await cluster.clock.run(6_000)
    expect(findings()).toMatchObject([{ severity: 'warning', cause: expect.stringContaining('a full snapshot') }])
    expect(cluster.lines).toContain('Disk space is low')
    expect(await metrics()).toMatchObject({
      'raft_disk_spare_bytes{node="a"}': 70 * MIB,
      'raft_disk_spare_after_snapshot_bytes{node="a"}': -5 * MIB,
    })
    await cluster.setFree(RESERVE, 'a')
    await errorOf(cluster.propose('a', 'x', ADD))
    expect(findings()).toMatchObject([{ severity: 'error' }])
    const failed = Object.entries(await metrics()).filter(([name]) => /failed_total.*RAFT_NO_SPACE/.test(name))
    expect(failed.map(([, count]) => count)).toEqual([1])
  })
})
