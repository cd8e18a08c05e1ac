// Snapshot transfers between full nodes: a follower that was down receives a snapshot while writes continue, despite
// lost, duplicated or corrupt chunks and restarts (H54-H61, H119).
import { RaftError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { MAX_WAITING_CHUNKS } from '../../../../src/node/snapshots/snapshot-reception.js'
import { measureCatchUp } from '../../../support/catch-up.js'
import type { FarCluster } from '../../../support/far-cluster.js'
import { SnapshotTransferCluster } from '../snapshot-transfer-cluster.js'

describe('a follower that needs compacted entries', () => {
  // Parity: E SlowNodeRestore; H SendSnapshotFollower; H SendSnapshotAndLogsFollower
  it('a follower catches up from a snapshot and the entries after it while writes continue', {
    tags: 'slow',
  }, async () => {
    const cluster = await new SnapshotTransferCluster().start()
    const id = await cluster.compactPastFollower()
    const { node, machine, lines, installed } = await cluster.startNode(id)
    for (let value = 31; value <= 50; value++) await cluster.propose(value)
    await cluster.converge()
    expect(installed).toHaveLength(1)
    expect(machine.restored).toEqual(installed)
    expect(machine.values).toHaveLength(50)
    expect(node.status().firstIndex).toBeGreaterThan(10)
    expect(lines.filter(({ message }) => message === 'Snapshot installed')).toHaveLength(1)
    const sending = cluster.leader.lines.filter(({ message }) => message === 'Sending snapshot')
    expect(sending[0]?.fields).toMatchObject({ peer: id, index: installed[0]?.lastIncludedIndex })
  })

  it("the leader's status shows a peer in state 'snapshot' during a transfer", { tags: 'slow' }, async () => {
    const cluster = await new SnapshotTransferCluster().start()
    const id = await cluster.compactPastFollower()
    cluster.intercept((message) => (message.type === 'installSnapshotResponse' ? null : undefined))
    await cluster.startNode(id)
    await cluster.clock.run(300)
    const peer = cluster.leader.node.status().peers.find((each) => each.id === id)
    expect(peer?.state).toBe('snapshot')
    cluster.network.heal()
    await cluster.converge()
  })

  // Parity: E robustness panic after apply snap
  it('a follower restarts from the snapshot that it installed', { tags: 'slow' }, async () => {
    const cluster = await new SnapshotTransferCluster().start()
    const id = await cluster.compactPastFollower()
    await cluster.startNode(id)
    await cluster.converge()
    await cluster.stop(id)
    const { machine, installed } = await cluster.startNode(id)
    await cluster.converge()
    expect(machine.restored).toHaveLength(1)
    expect(installed).toEqual([])
  })

  // Hazard: H61
  it.each([
    { inflightBytes: 1_000, chunkCount: MAX_WAITING_CHUNKS },
    { inflightBytes: 6, chunkCount: 6 },
    { inflightBytes: 1, chunkCount: 4 },
  ])(
    'at most $chunkCount one-byte snapshot chunks are in flight when limits.inflightBytes is $inflightBytes',
    { tags: 'slow' },
    async ({ inflightBytes, chunkCount }) => {
      const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
      const id = await cluster.compactPastFollower()
      cluster.leader.node.reconfigure({ limits: { inflightBytes } })
      let answered = 0
      let most = 0
      cluster.intercept((message) => {
        if (message.type === 'installSnapshotResponse') answered = Math.max(answered, message.offset)
        if (message.type === 'installSnapshot' && message.chunk.length > 0) {
          most = Math.max(most, message.offset + message.chunk.length - answered)
        }
        return undefined
      })
      await cluster.startNode(id)
      await cluster.converge()
      expect(most).toBe(chunkCount)
      for (const { chunk } of cluster.chunksTo(id)) expect(chunk).toHaveLength(1)
    },
  )
})

describe('a snapshot transfer', () => {
  // Parity: C snapshot.InstallTimeout
  it('a snapshot transfer resumes at its offset after a period of message loss', { tags: 'slow' }, async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    await cluster.startNode(id)
    await cluster.until(() => cluster.chunksTo(id).length >= 10)
    const before = cluster.chunksTo(id).length
    cluster.intercept((message) => (message.type.startsWith('installSnapshot') ? null : undefined))
    await cluster.clock.run(400)
    cluster.network.heal()
    await cluster.converge()
    const later = cluster.chunksTo(id).slice(before)
    expect(Math.min(...later.map(({ offset }) => offset))).toBeGreaterThan(0)
    expect(new Set(cluster.chunksTo(id).map(({ transfer }) => transfer)).size).toBe(1)
  })

  it('a snapshot transfer continues at its offset when snapshotChunkBytes is changed', { tags: 'slow' }, async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower(500)
    let chunkCount = 0
    cluster.intercept((message) => {
      if (message.type !== 'installSnapshot' || message.chunk.length === 0) return undefined
      chunkCount += 1
      const snapshotChunkBytes = chunkCount === 5 || chunkCount === 6 ? 200 : 1
      if (chunkCount <= 7) cluster.leader.node.reconfigure({ limits: { snapshotChunkBytes } })
      return undefined
    })
    const { machine, installed } = await cluster.startNode(id)
    await cluster.converge()
    expect(installed).toHaveLength(1)
    expect(machine.values).toHaveLength(500)
    const chunks = cluster.chunksTo(id)
    expect(new Set(chunks.map(({ transfer }) => transfer)).size).toBe(1)
    const sizes = chunks.map(({ chunk }) => chunk.length)
    expect([sizes[0], Math.max(...sizes) > 1, sizes.at(-1)]).toEqual([1, true, 1])
    // The chunks are contiguous, with no duplicates or gaps.
    let held = 0
    for (const { offset, chunk } of chunks) {
      expect(offset).toBe(held)
      held += chunk.length
    }
  })

  it('a snapshot transfer resumes at its offset after the receiver restarts', { tags: 'slow' }, async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    await cluster.startNode(id)
    await cluster.until(() => cluster.chunksTo(id).length >= 10)
    const before = cluster.chunksTo(id).length
    await cluster.stop(id)
    const { machine, installed } = await cluster.startNode(id)
    await cluster.converge()
    expect(installed).toHaveLength(1)
    const later = cluster.chunksTo(id).slice(before)
    expect(Math.min(...later.map(({ offset }) => offset))).toBeGreaterThanOrEqual(6)
    expect(machine.values).toHaveLength(30)
  })

  // Parity: M leader fails in mid transfer, continue from new leader
  it('a new leader restarts a snapshot transfer, and late chunks from the old leader have no effect (H56)', async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    const { installed } = await cluster.startNode(id)
    await cluster.until(() => cluster.chunksTo(id).length >= 10)
    const first = cluster.leader.id
    const late = cluster.chunksTo(id).slice(0, 10)
    await cluster.stop(first)
    await cluster.until(() => [...cluster.members.values()].some(({ node }) => node.isLeader))
    await cluster.until(() => cluster.chunksTo(id).some(({ term }) => term > (late[0]?.term ?? 0)))
    for (const chunk of late) cluster.network.inject(first, id, chunk)
    await cluster.converge()
    expect(installed).toHaveLength(1)
  })

  it('the leader sends no chunk twice to a follower with a slow disk, however often it probes', {
    tags: 'slow',
  }, async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    const store = cluster.snapshotStores.get(id)!
    const create = store.create.bind(store)
    store.create = async (...args) => {
      const sink = await create(...args)
      const write = sink.write.bind(sink)
      sink.write = async (chunk) => {
        await new Promise<void>((resolve) => void cluster.clock.schedule(cluster.clock.now() + 130, resolve))
        await write(chunk)
      }
      return sink
    }
    await cluster.startNode(id)
    await cluster.converge()
    const offsets = cluster.chunksTo(id).map(({ offset }) => offset)
    expect(offsets).toEqual([...new Set(offsets)])
    const questions = cluster.network.sent.filter(
      ({ message }) => message.type === 'installSnapshot' && message.chunk.length === 0,
    )
    expect(questions.length).toBeGreaterThan(3)
  })

  it.each([300, 700])(
    'the leader sends no chunk twice if each response is repeated, over round trips of %i ms',
    {
      tags: 'slow',
    },
    async (roundTripMs) => {
      const prepare = (world: FarCluster) => {
        world.copiesOf = ({ message }) => (message.type === 'installSnapshotResponse' ? 2 : 1)
      }
      const link = { bytesPerSecond: 1_000_000, sizeBytes: 1_000_000, roundTripMs }
      const { sentRatio } = await measureCatchUp({ ...link, seed: 1, from: 'a snapshot', prepare })
      expect(sentRatio).toBeGreaterThanOrEqual(1)
      expect(sentRatio).toBeLessThan(1.001)
    },
  )

  it('a snapshot transfer tolerates duplicated and reordered chunks', { tags: 'slow' }, async () => {
    const cluster = await new SnapshotTransferCluster().start()
    const id = await cluster.compactPastFollower()
    let count = 0
    cluster.intercept((message, { from, to }) => {
      if (message.type !== 'installSnapshot') return undefined
      count += 1
      // Every third chunk is duplicated, with the copy arriving much later. Every fifth is delayed.
      if (count % 3 === 0) {
        cluster.clock.schedule(cluster.clock.now() + 9, () => cluster.network.inject(from, to, message))
      }
      if (count % 5 !== 0) return undefined
      cluster.clock.schedule(cluster.clock.now() + 4, () => cluster.network.inject(from, to, message))
      return null
    })
    const { installed } = await cluster.startNode(id)
    await cluster.converge()
    expect(installed).toHaveLength(1)
  })

  // Parity: W snapshot cancel legality
  it('the leader stops a snapshot transfer to an unreachable follower, which catches up after reconnecting', async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    await cluster.startNode(id)
    await cluster.until(() => cluster.chunksTo(id).length >= 3)
    cluster.network.isolate(id)
    await cluster.clock.run(400)
    const before = cluster.chunksTo(id).length
    await cluster.clock.run(1_000)
    expect(cluster.chunksTo(id)).toHaveLength(before)
    cluster.network.heal()
    await cluster.converge()
  })
})

// Hazard: H60
describe('a corrupt snapshot in a transfer', () => {
  it('a chunk corrupted in transit is dropped and resent without restarting the transfer', {
    tags: 'slow',
  }, async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    let isDone = false
    cluster.intercept((message) => {
      if (isDone || message.type !== 'installSnapshot' || message.offset !== 7) return undefined
      isDone = true
      return { ...message, chunk: message.chunk.map((byte) => byte ^ 1) }
    })
    const { lines, installed } = await cluster.startNode(id)
    await cluster.converge()
    expect(installed).toHaveLength(1)
    expect(lines.filter(({ message }) => message === 'Damaged chunk of a snapshot dropped')).toHaveLength(1)
    expect(new Set(cluster.chunksTo(id).map(({ transfer }) => transfer)).size).toBe(1)
  })

  it('a snapshot with a wrong digest is not installed, the leader is notified, and a new transfer starts', {
    tags: 'slow',
  }, async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    let isWrong = true
    cluster.intercept((message) => {
      if (message.type !== 'installSnapshot' || !isWrong) return undefined
      return { ...message, digest: new Uint8Array(32) }
    })
    const { lines, installed, machine, node } = await cluster.startNode(id)
    await cluster.until(() => lines.some(({ message }) => message === 'Received snapshot dropped'))
    await cluster.until(() =>
      cluster.leader.lines.some(({ message }) => message.startsWith('Snapshot refused by the peer')),
    )
    const refused = cluster.leader.lines.find(({ message }) => message.startsWith('Snapshot refused by the peer'))
    expect(refused).toMatchObject({ level: 'warn', fields: { peer: id, retryMs: expect.any(Number) } })
    expect(refused?.fields['retryMs']).toBeGreaterThan(0)
    expect(machine.restored).toEqual([])
    expect(node.status()).toMatchObject({ role: 'follower', snapshotIndex: 0 })
    expect(await cluster.snapshotStores.get(id)?.latest()).toBeNull()
    isWrong = false
    await cluster.converge()
    expect(installed).toHaveLength(1)
    expect(new Set(cluster.chunksTo(id).map(({ transfer }) => transfer)).size).toBeGreaterThan(1)
  })

  it('a leader whose own snapshot is corrupt logs it and takes a new one to send', async () => {
    const cluster = await new SnapshotTransferCluster({ everyEntries: 25 }).start()
    const id = await cluster.compactPastFollower()
    const { leader } = cluster
    const store = cluster.snapshotStores.get(leader.id)!
    const latest = store.latest.bind(store)
    const create = store.create.bind(store)
    let isDamaged = true
    store.latest = async () => {
      if (isDamaged) throw new RaftError('RAFT_CORRUPTION', 'a sector is gone')
      return latest()
    }
    store.create = async (...args) => {
      isDamaged = false
      return create(...args)
    }
    const taken = () => leader.lines.filter(({ message }) => message === 'Snapshot created').length
    const before = taken()
    await cluster.startNode(id)
    await cluster.converge()
    expect(leader.lines.filter(({ message }) => message === 'Snapshot not sent')).toHaveLength(1)
    expect(taken()).toBe(before + 1)
  })
})

// Hazard: H55
describe('a receiver that crashes', () => {
  // Parity: E robustness panic before apply snap; E robustness panic WAL release
  it.each(['between commit and reset', 'between reset and restore'])(
    'a follower that crashes while installing a received snapshot (%s) recovers from that snapshot on restart',
    async (when) => {
      const cluster = await new SnapshotTransferCluster().start()
      const id = await cluster.compactPastFollower()
      const logStore = cluster.logStores.get(id)!
      const write = logStore.write.bind(logStore)
      logStore.write = async (batch) => {
        if (batch.resetTo !== undefined && when === 'between commit and reset') throw new Error('power cut')
        await write(batch)
      }
      const { machine, node } = await cluster.startNode(id)
      machine.restore = async () => {
        throw new Error('power cut')
      }
      await cluster.until(() => node.status().role === 'failed')
      await cluster.clock.run(10)
      logStore.write = write
      const restarted = await cluster.startNode(id)
      await cluster.converge()
      expect(restarted.machine.restored).toHaveLength(1)
      expect(restarted.installed).toEqual([])
    },
  )
})

describe('pending calls when a snapshot is installed', () => {
  // Parity: M isolated leader's pending ops failed by snapshot
  it("a former leader's proposal has outcome 'unknown' when an installed snapshot covers its index", async () => {
    const cluster = await new SnapshotTransferCluster().start()
    const { id, node } = cluster.leader
    cluster.network.isolate(id)
    const lost = node.propose(Uint8Array.of(99))
    const fate = lost.then(
      () => null,
      (error: unknown) => error,
    )
    await cluster.clock.run(10)
    await cluster.until(() => [...cluster.members].some(([other, member]) => other !== id && member.node.isLeader))
    const [, next] = [...cluster.members].find(([other, member]) => other !== id && member.node.isLeader)!
    for (let value = 1; value <= 30; value++) await cluster.settled(next.node.propose(Uint8Array.of(value)))
    await cluster.until(() => next.node.status().firstIndex > 10)
    cluster.network.heal()
    expect(await cluster.settled(fate)).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' })
    await cluster.converge()
    expect(cluster.member(id).installed).toHaveLength(1)
  })

  // Parity: M timeouts: satisfied through an installed snapshot
  it('a read waits for a running restore and sees the restored state', async () => {
    const cluster = await new SnapshotTransferCluster().start()
    const id = await cluster.compactPastFollower()
    const { node, machine } = await cluster.startNode(id)
    const restore = machine.restore.bind(machine)
    let isRestoring = false
    machine.restore = async (chunks, meta) => {
      isRestoring = true
      await new Promise<void>((resolve) => void cluster.clock.schedule(cluster.clock.now() + 50, resolve))
      await restore(chunks, meta)
      isRestoring = false
    }
    await cluster.until(() => isRestoring)
    const seen: boolean[] = []
    const local = node.read(() => seen.push(isRestoring), { consistency: 'local' })
    const { value } = await cluster.settled(node.read(() => machine.values.length))
    await cluster.settled(local)
    expect(value).toBe(30)
    expect(seen).toEqual([false])
  })
})
