// Members that are cloned, lie, diverge or are down at the same time, and corrupt messages. See
// test/failure-map.md.
import type { Message } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { SETTLE_MS, ListWithDigest, IDS, List, WalCluster } from './wal-cluster.js'

/** Waits until leader a reports b as the divergent member. */
async function expectOutvoted(cluster: WalCluster): Promise<void> {
  await cluster.until(() => cluster.at('a').node.status().divergence !== null, 30_000)
  expect(cluster.at('a').node.status().divergence?.groups).toEqual([['a', 'c'], ['b']])
}

describe('cut-off-clone', () => {
  it("a node cloned from a member's disk and started across a partition lets two leaders acknowledge writes, and one leader's writes are lost", async () => {
    const cluster = await WalCluster.ofThree()
    const disk = await cluster.copyDisk('b')
    await cluster.run(SETTLE_MS)
    cluster.partition(['a', 'b'], ['clone', 'c'])
    await cluster.start('b', { address: 'clone', disk })
    await cluster.write('c', 'right')
    await cluster.write('a', 'left')
    expect([await cluster.read('a'), await cluster.read('c')]).toEqual([['left'], ['right']])

    cluster.heal()
    await cluster.until(() => cluster.at('c').fatal !== null)
    expect(cluster.at('c').fatal?.code).toBe('RAFT_INVARIANT')
    await cluster.powerOff('clone')
    await cluster.run(100)
    for (const id of ['b', 'c']) await cluster.restartOverwriting(id)
    await cluster.run(SETTLE_MS)
    for (const id of IDS) expect(await cluster.read(id)).toEqual(['left'])
  })

  it("a node started from a copy of a member's disk fails with RAFT_IDENTITY if it can reach the original member (control case)", async () => {
    const cluster = await WalCluster.ofThree()
    const disk = await cluster.copyDisk('b')
    await cluster.run(SETTLE_MS)
    await expect(cluster.start('b', { address: 'clone', disk })).rejects.toMatchObject({ code: 'RAFT_IDENTITY' })
  })
})

describe('lying-member', () => {
  /** Commits a write on a and b only, then isolates a. c drops its vote responses, so only c can win. */
  async function campaign(lie: (message: Message) => Message): Promise<WalCluster> {
    const cluster = await WalCluster.ofThree()
    cluster.partition(['a', 'b'])
    await cluster.write('a', 'confirmed')
    await cluster.run(SETTLE_MS)
    cluster.at('c').machine.rewriteOutgoing = (message) => (/VoteResponse$/.test(message.type) ? null : lie(message))
    cluster.partition(['b', 'c'])
    await cluster.run(SETTLE_MS)
    return cluster
  }

  it('a member that lies about its log wins an election and overwrites an acknowledged write', async () => {
    const cluster = await campaign((message) =>
      'lastLogIndex' in message ? { ...message, lastLogIndex: 1_000 } : message,
    )
    expect(cluster.at('b').fatal).toMatchObject({
      code: 'RAFT_INVARIANT',
      message: expect.stringMatching(/is committed and never dropped/),
    })
    await cluster.restartOverwriting('b')
    await cluster.write('c', 'later')
    expect(await cluster.read('b')).toEqual(['later'])
  })

  it('control: a member that truthfully reports its outdated log is not elected', async () => {
    const cluster = await campaign((message) => message)
    expect([cluster.at('c').node.isLeader, cluster.at('b').fatal]).toEqual([false, null])
    cluster.heal()
    expect(await cluster.read('b')).toEqual(['confirmed'])
  })
})

describe('damaged-message', () => {
  /** Corrupts the first message that carries the write to b. The transport has no checksum. */
  async function deliver(cluster: WalCluster, damage: (bytes: Buffer, at: number) => Uint8Array): Promise<void> {
    const { machine } = cluster.at('b')
    machine.rewriteIncoming = (heard) => {
      const bytes = Buffer.from(heard)
      if (!bytes.includes('pay 100')) return bytes
      machine.rewriteIncoming = (later) => later
      return damage(bytes, bytes.indexOf('100'))
    }
    await cluster.write('a', 'pay 100')
  }
  const flipBit = (bytes: Buffer, at: number): Uint8Array => bytes.map((byte, each) => (each === at ? byte ^ 8 : byte))

  it('a follower applies a log entry that had a bit flipped in transit, and this goes unnoticed if state digests are not compared', async () => {
    const cluster = await WalCluster.ofThree()
    await deliver(cluster, flipBit)
    await cluster.run(30_000)
    expect([await cluster.read('a'), await cluster.read('b')]).toEqual([['pay 100'], ['pay 900']])
    expect([...cluster.at('b').machine.refused, ...cluster.warnings]).toEqual([])
  })

  it('comparing state machine digests exposes a member that applied an entry corrupted in transit, and replacing the member restores the data', async () => {
    const cluster = await WalCluster.ofThree({ list: () => new ListWithDigest() })
    await deliver(cluster, flipBit)
    await expectOutvoted(cluster)
    await cluster.replace('b', 'a')
    expect(await cluster.read('b')).toEqual(['pay 100'])
  })

  it('a follower rejects a message that was truncated in transit, and the leader resends the log entry (control case)', async () => {
    const cluster = await WalCluster.ofThree()
    await deliver(cluster, (bytes, at) => bytes.subarray(0, at))
    expect(await cluster.read('b')).toEqual(['pay 100'])
    expect(cluster.at('b').machine.refused).toEqual(['RAFT_CORRUPTION'])
  })
})

describe('different-state', () => {
  /** Makes b apply commands differently from the other members. */
  async function differ(cluster: WalCluster): Promise<void> {
    const { list } = cluster.at('b')
    list.apply = (item) => List.prototype.apply.call(list, item.toUpperCase())
    await cluster.write('a', 'item')
  }

  it('if one member applies commands differently, members return different linearizable reads, with no warning unless state digests are compared', async () => {
    const cluster = await WalCluster.ofThree()
    await differ(cluster)
    await cluster.run(30_000)
    expect([await cluster.read('a'), await cluster.read('b')]).toEqual([['item'], ['ITEM']])
    expect(cluster.warnings).toEqual([])
  })

  it("a member whose state digest differs from the majority's stops, and its replacement gets the correct state", async () => {
    const cluster = await WalCluster.ofThree({ list: () => new ListWithDigest() })
    await differ(cluster)
    await expectOutvoted(cluster)
    await cluster.until(() => cluster.at('b').fatal !== null, 1_000)
    expect(cluster.at('b').fatal?.code).toBe('RAFT_DIVERGED')
    await cluster.replace('b', 'a')
    expect(await cluster.read('b')).toEqual(['item'])
  })

  it('comparing state machine digests reports no divergence when all members apply commands identically (control case)', async () => {
    const cluster = await WalCluster.ofThree({ list: () => new ListWithDigest() })
    await cluster.write('a', 'item')
    await cluster.run(30_000)
    expect([cluster.at('a').node.status().divergence, cluster.warnings]).toEqual([null, []])
  })
})

describe('two-upgrades', () => {
  /** Stops the given members concurrently. Returns a function that restarts them with state machine version 2. */
  async function takeDown(cluster: WalCluster, ids: readonly string[]): Promise<() => Promise<void>> {
    await cluster.settle(Promise.all(ids.map((id) => cluster.at(id).node.stop())))
    return async () => {
      const list = (): List => Object.assign(new List(), { version: 2 })
      for (const id of ids) await cluster.start(id, { disk: cluster.at(id).machine.directory, list })
    }
  }

  it('upgrading two of three members concurrently blocks writes until they return, but loses none', async () => {
    const cluster = await WalCluster.ofThree()
    await cluster.write('a', 'before')
    const bringUp = await takeDown(cluster, ['a', 'b'])
    await cluster.run(SETTLE_MS)
    await expect(cluster.settle(cluster.at('c').node.propose('during'))).rejects.toMatchObject({
      code: 'RAFT_NO_LEADER',
    })
    expect(cluster.at('c').node.status().quorumOk).toBe(false)
    await bringUp()
    await cluster.write('c', 'after')
    for (const id of IDS) expect(await cluster.read(id)).toEqual(['before', 'after'])
  })

  it('control: upgrading members one at a time keeps the cluster writable', async () => {
    const cluster = await WalCluster.ofThree()
    for (const id of ['a', 'b']) {
      const bringUp = await takeDown(cluster, [id])
      await cluster.write('c', `without ${id}`)
      await bringUp()
      await cluster.settle(cluster.at(id).node.ready())
    }
    for (const id of IDS) expect(await cluster.read(id)).toEqual(['without a', 'without b'])
  })
})
