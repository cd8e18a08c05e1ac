// `node.backup()`: which state it captures, how it is paced, and what is cleaned up when it ends early.
import { RaftError, restoreBackup, memoryStorage } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { MAX_BACKUPS } from '../../../../src/node/snapshots/backups.js'
import { collect, joined, startServerWith, stream, WatchedSnapshotStore } from '../backup-helpers.js'
import { bytes, errorOf, TestCluster } from '../../../support/test-cluster.js'
import { ByteList, SingleNodeServer } from '../single-node-server.js'

/** Returns the ByteList values that a backup contains. */
async function valuesIn(backup: Uint8Array): Promise<number[]> {
  const stores = memoryStorage()
  await restoreBackup({ ...stores, member: { id: 'x', address: 'x:1' }, backup: stream(backup) })
  return [...joined(await collect((await stores.snapshotStore.latest())!.read()))]
}

const iterate = (backup: AsyncIterable<Uint8Array>) => backup[Symbol.asyncIterator]()

/** Three nodes with a ByteList each. */
async function cluster(): Promise<TestCluster> {
  const ids = ['a', 'b', 'c']
  const perNode = Object.fromEntries(ids.map((id) => [id, { stateMachine: new ByteList() }]))
  return new TestCluster({ ids, perNode }).start()
}

async function watched(...values: number[]): Promise<{ server: SingleNodeServer; store: WatchedSnapshotStore }> {
  const store = new WatchedSnapshotStore()
  const server = await new SingleNodeServer({}, { snapshotStore: store }).start()
  await server.propose(...values)
  return { server, store }
}

describe('backup', () => {
  // Parity: H UserSnapshot
  it('a backup contains the current state, and takes a new snapshot only if the latest one is outdated', async () => {
    const server = await startServerWith(1, 2, 3)
    const first = joined(await server.settled(collect(server.node.backup())))
    expect(await valuesIn(first)).toEqual([1, 2, 3])
    expect(await server.settled(collect(server.node.backup())).then(joined)).toEqual(first)
    expect(server.machine.snapshots).toHaveLength(1)
    await server.propose(4)
    expect(await valuesIn(joined(await server.settled(collect(server.node.backup()))))).toEqual([1, 2, 3, 4])
    await server.node.stop()
  })

  it('a backup on a follower waits for writes that were acknowledged before it began', async () => {
    const all = await cluster()
    const [follower, other] = all.followers
    all.network.isolate(follower!.id)
    await all.settled(all.leader.propose(bytes(5)))
    const backup = collect(follower!.backup())
    let isSettled = false
    void backup.then(() => void (isSettled = true))
    await all.clock.run(20)
    expect(isSettled).toBe(false)
    all.network.heal()
    expect(await valuesIn(joined(await all.settled(backup)))).toEqual([5])
    expect(await valuesIn(joined(await all.settled(collect(other!.backup()))))).toEqual([5])
    await all.stop()
  })

  it('a backup is unaffected by entries applied and snapshots taken while it is read', async () => {
    const server = await startServerWith(1, 2)
    const backup = iterate(server.node.backup())
    const pieces = [(await server.settled(backup.next())).value!]
    await server.propose(3)
    expect((await server.settled(server.node.takeSnapshot())).lastIncludedIndex).toBe(4)
    pieces.push(...(await collect({ [Symbol.asyncIterator]: () => backup })))
    expect(await valuesIn(joined(pieces))).toEqual([1, 2])
    await server.node.stop()
  })

  it('a backup retries with the newer snapshot if its snapshot is replaced just before it is read', async () => {
    const { server, store } = await watched(1)
    let left = 2
    store.onRead = () => {
      if (left-- > 0) throw new RaftError('RAFT_STALE', 'replaced')
    }
    expect(await valuesIn(joined(await server.settled(collect(server.node.backup()))))).toEqual([1])
    store.onRead = () => {
      throw new RaftError('RAFT_STALE', 'replaced')
    }
    expect(await server.settled(errorOf(collect(server.node.backup())))).toMatchObject({ code: 'RAFT_STALE' })
    expect(store.openReads).toBe(0)
    await server.node.stop()
  })

  it('backup() does nothing until the first chunk is requested, and each iteration makes a separate backup', async () => {
    const server = await startServerWith(1)
    const { timerCount } = server.clock
    const backup = server.node.backup()
    await server.clock.run(1)
    expect([server.machine.snapshots.length, server.clock.timerCount]).toEqual([0, timerCount])
    const pieces = await server.settled(collect(backup))
    expect(await server.settled(collect(backup))).toEqual(pieces)
    await server.node.stop()
  })
})

describe('a backup that ends early', () => {
  it.each([
    [
      'its deadline passes without a leader',
      { timeoutMs: 300 },
      'RAFT_NO_LEADER',
      /no backup was begun\. No leader is known: /,
    ],
    ['its signal is aborted', { signal: AbortSignal.abort() }, 'RAFT_ABORTED', /./],
    ['its options are invalid', { timeout: 1 } as object, 'RAFT_INVALID_OPTION', /./],
  ] as const)(
    "node.backup()'s iterator throws one error that gives the reason, and is finished afterwards, when %s",
    async (_name, options, code, message) => {
      const all = await cluster()
      const [follower] = all.followers
      all.network.isolate(...all.ids)
      await all.clock.run(1_000)
      const backup = iterate(follower!.backup(options))
      expect(await all.settled(errorOf(backup.next()))).toMatchObject({
        code,
        outcome: 'rejected',
        message: expect.stringMatching(message),
      })
      expect(await backup.next()).toEqual({ done: true, value: undefined })
      await all.stop()
    },
  )

  it('an abort or timeout in the middle of a backup ends it and releases the snapshot', async () => {
    const { server, store } = await watched(1, 2, 3)
    const abort = new AbortController()
    const aborted = iterate(server.node.backup({ signal: abort.signal }))
    const late = iterate(server.node.backup({ timeoutMs: 50 }))
    for (const backup of [aborted, late]) await server.settled(backup.next())
    expect(store.openReads).toBe(2)
    abort.abort(new Error('enough'))
    await server.clock.run(100)
    expect(store.openReads).toBe(0)
    const told = await errorOf(aborted.next())
    expect([told['code'], (told['cause'] as Error).message]).toEqual(['RAFT_ABORTED', 'enough'])
    expect(await errorOf(late.next())).toMatchObject({
      code: 'RAFT_TIMEOUT',
      message: expect.stringMatching(/last chunk: the backup is incomplete/),
    })
    expect(await late.next()).toEqual({ done: true, value: undefined })
    await server.node.stop()
  })

  it("calling return() on a backup's iterator ends the backup and closes its snapshot read, even while a chunk is being read", async () => {
    const { server, store } = await watched(1, 2, 3)
    const loop = async (): Promise<void> => {
      for await (const piece of server.node.backup()) {
        expect([piece.length > 0, store.openReads]).toEqual([true, 1])
        break
      }
    }
    await server.settled(loop())
    await server.clock.run(1)
    expect(store.openReads).toBe(0)
    let goOn = (): void => undefined
    store.onRead = () => new Promise((resolve) => (goOn = resolve))
    const waiting = iterate(server.node.backup())
    const value = waiting.next()
    await server.clock.run(5)
    expect(await waiting.return!()).toEqual({ done: true, value: undefined })
    expect(await value).toEqual({ done: true, value: undefined })
    goOn()
    await server.clock.run(1)
    expect(store.openReads).toBe(0)
    await server.node.stop()
  })

  it('a backup fails with RAFT_STOPPED when the node stops, and its read ends before the store closes', async () => {
    const { server, store } = await watched(1, 2, 3)
    const backup = iterate(server.node.backup())
    await server.settled(backup.next())
    const waiting = iterate(server.node.backup())
    await server.settled(waiting.next())
    await server.node.stop({ transferMs: 0 })
    expect(store.openReadsAtClose).toBe(0)
    for (const ended of [backup, waiting]) expect(await errorOf(ended.next())).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(await errorOf(collect(server.node.backup()))).toMatchObject({ code: 'RAFT_STOPPED' })
  })

  it('a backup of a corrupt snapshot fails with RAFT_CORRUPTION, and the next backup uses a new snapshot', async () => {
    const { server, store } = await watched(1, 2, 3)
    let isDamaged = false
    store.onRead = () => {
      if (isDamaged) throw new RaftError('RAFT_CORRUPTION', 'rotten')
    }
    const backup = iterate(server.node.backup())
    await server.settled(backup.next())
    isDamaged = true
    let goOn = (): void => undefined
    const held = new Promise<void>((resolve) => (goOn = resolve))
    server.machine.onChunk = () => held
    const ended = collect({ [Symbol.asyncIterator]: () => backup })
    expect(await server.settled(errorOf(ended))).toMatchObject({ code: 'RAFT_CORRUPTION', message: 'rotten' })
    expect(server.logged('Backup failed')).toHaveLength(1)
    const next = collect(server.node.backup())
    await server.clock.run(5)
    // The new snapshot is still being written, so the latest stored one is still the corrupt one.
    isDamaged = false
    goOn()
    expect(await valuesIn(joined(await server.settled(next)))).toEqual([1, 2, 3])
    expect(server.machine.snapshots).toHaveLength(2)
    await server.node.stop()
  })

  it('a store error fails the backup with RAFT_STORAGE, and the node keeps running', async () => {
    const { server, store } = await watched(1)
    store.onRead = () => {
      throw new Error('EIO')
    }
    expect(await server.settled(errorOf(collect(server.node.backup())))).toMatchObject({ code: 'RAFT_STORAGE' })
    expect(server.node.status().role).toBe('leader')
    await server.node.stop()
  })

  it('at most MAX_BACKUPS backups run concurrently, and ending one frees its slot', async () => {
    const { server } = await watched(1, 2)
    const running = Array.from({ length: MAX_BACKUPS }, () => iterate(server.node.backup()))
    for (const backup of running) await server.settled(backup.next())
    const refused = await errorOf(iterate(server.node.backup()).next())
    expect(refused).toMatchObject({ code: 'RAFT_OVERLOADED', retryable: true })
    await running[0]!.return!()
    await server.clock.run(1)
    expect((await server.settled(iterate(server.node.backup()).next())).done).toBe(false)
    await server.node.stop({ transferMs: 0 })
  })
})
