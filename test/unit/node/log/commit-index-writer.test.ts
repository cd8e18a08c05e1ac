// A node that restarts without its peers applies the entries it knew to be committed, and no others.
import { type LogPosition, MemoryLogStore, memoryStorage, RaftError, type RestoredLog } from 'helios-raft'
import { describe, expect, onTestFinished, test } from 'vitest'
import { COMMIT_INDEX_INTERVAL_MS } from '../../../../src/node/log/commit-index-writer.js'
import { INTERNALS, internalsOf } from '../../../../src/node/runtime/internals.js'
import { preBootstrapped } from '../../../support/pre-bootstrapped.js'
import { bytes, TestCluster } from '../../../support/test-cluster.js'
import { SingleNodeServer } from '../single-node-server.js'

class WatchedStore extends MemoryLogStore {
  readonly notes: LogPosition[] = []
  failure: Error | null = null
  /** Overrides the stored commit position that `open` returns. */
  claims: LogPosition | undefined

  override async open(): Promise<RestoredLog> {
    const log = await super.open()
    return { ...log, committed: this.claims ?? log.committed }
  }

  override async noteCommitted(position: LogPosition): Promise<void> {
    if (this.failure !== null) throw this.failure
    await super.noteCommitted(position)
    this.notes.push(position)
  }
}

/** Returns a single voter that has written a no-op and the commands 7, 8 and 9 in term 1. */
async function written() {
  const logStore = new WatchedStore()
  const server = await new SingleNodeServer({}, { logStore }).start()
  await server.propose(7, 8, 9)
  return { server, logStore }
}

/** Restarts the node on `logStore` with two other voters, which never respond. */
async function restartWithoutPeers(logStore: MemoryLogStore, internals: object = {}): Promise<SingleNodeServer> {
  const options = {
    bootstrap: undefined,
    [INTERNALS]: { ...internalsOf(preBootstrapped('a', 'b', 'c')), ...internals },
  }
  const server = new SingleNodeServer(options, { logStore })
  await server.node.start()
  return server
}

describe('a node that restarts without its peers', () => {
  test('after a restart without peers, the first local read sees everything applied before the stop', async () => {
    const { server, logStore } = await written()
    await server.node.stop()
    const next = await restartWithoutPeers(logStore)
    const read = next.node.read(() => [...next.machine.values], { consistency: 'local' })
    expect((await next.settled(read)).value).toEqual([7, 8, 9])
    expect(next.node.status()).toMatchObject({ role: 'follower', commitIndex: 4, ready: false })
  })

  test.each([
    ['an earlier entry', { index: 3, term: 1 }, [7, 8]],
    ['an entry beyond its log', { index: 5, term: 1 }, []],
    ['of another term', { index: 4, term: 2 }, []],
    ['not an integer', { index: 2.5, term: 1 }, []],
  ])(
    'a node restarted without its peers, whose stored commit index is %s (%o), replays the commands %o',
    async (_, claims, values) => {
      const { server, logStore } = await written()
      await server.node.stop()
      logStore.claims = claims
      const next = await restartWithoutPeers(logStore)
      await next.clock.run(10)
      expect(next.machine.values).toEqual(values)
    },
  )

  test('if the log store cannot persist the commit index (no noteCommitted method), a node restarted without its peers applies no entries', async () => {
    const { server, logStore } = await written()
    await server.node.stop()
    const next = await restartWithoutPeers(Object.assign(logStore, { noteCommitted: undefined }))
    await next.clock.run(10)
    expect(next.machine.values).toEqual([])
  })

  test('a node keeps its persisted commit index when it fails with RAFT_INVARIANT, so that no leader overwrites its committed entries after a restart', async () => {
    const { server, logStore } = await written()
    await server.node.stop()
    const observe = (_: unknown, event: unknown): void => {
      if (event !== null) throw new RaftError('RAFT_INVARIANT', 'the leader contradicts what is committed')
    }
    const next = await restartWithoutPeers(logStore, { observe })
    const noteAtFatal = new Promise((resolve) => next.node.on('fatal', () => resolve(logStore.notes.at(-1))))
    expect(await next.settled(noteAtFatal)).toEqual({ index: 4, term: 1 })
  })
})

describe('a node that rejoins a cluster that has lost committed entries', () => {
  test('a node fails on receiving a snapshot that contradicts its committed entries, and installs that snapshot only after its stored record of the conflict is deleted', {
    tags: 'slow',
  }, async () => {
    const cluster = new TestCluster({ options: { snapshot: { trailingEntries: 0 } } })
    onTestFinished(() => cluster.stop())
    const disks = { a: memoryStorage(), b: memoryStorage(), c: memoryStorage() }
    const start = async (...ids: (keyof typeof disks)[]): Promise<void> => {
      for (const id of ids) await cluster.make(id, disks[id]).start()
      await cluster.clock.run(1_000)
    }
    await start('a', 'b', 'c')
    for (let count = 0; count < 9; count++) await cluster.settled(cluster.node('c').propose(bytes(1)))
    await cluster.stop()
    Object.assign(disks, { a: memoryStorage(), b: memoryStorage() })
    // Start twice, so that the new history has a term that the old one lacks.
    await start('a', 'b')
    await cluster.stop()
    await start('a', 'b')
    const { lastIncludedIndex } = await cluster.settled(cluster.leader.takeSnapshot())
    await cluster.clock.run(1_000)

    await start('c')
    expect(cluster.node('c').status()).toMatchObject({
      role: 'failed',
      explanation: expect.stringMatching(/is committed and never dropped/),
    })
    await expect(start('c')).rejects.toMatchObject({ code: 'RAFT_INVARIANT' })
    await disks.c.logStore.markers!.write('history-conflict', null)
    await start('c')
    expect(cluster.node('c').status()).toMatchObject({ ready: true, lastApplied: lastIncludedIndex })
  })
})

describe('the stored commit position', () => {
  test('a node persists its commit index at most once a second and only when the index has changed, and eventually persists the latest value', async () => {
    const { server, logStore } = await written()
    await server.clock.run(COMMIT_INDEX_INTERVAL_MS / 2)
    expect(logStore.notes).toEqual([{ index: 1, term: 1 }])
    await server.clock.run(COMMIT_INDEX_INTERVAL_MS)
    expect(logStore.notes.at(-1)).toEqual({ index: 4, term: 1 })
    await server.clock.run(3 * COMMIT_INDEX_INTERVAL_MS)
    await server.node.stop()
    expect(logStore.notes).toHaveLength(2)
  })

  test('the node fails when the store cannot persist the commit position (H78)', async () => {
    const { server, logStore } = await written()
    logStore.failure = new Error('EIO')
    await server.clock.run(2 * COMMIT_INDEX_INTERVAL_MS)
    expect(server.node.status()).toMatchObject({ role: 'failed', explanation: expect.stringContaining('EIO') })
  })
})
