// An `openCluster` process that starts while the others are down can read its maps from real files.
import { cp, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { consoleLogger, MemoryNetwork, type RaftStorage } from 'helios-raft'
import { type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const MEMBERS = { a: 'a:1', b: 'b:1' }

describe.each([
  ['walStorage', (directory: string) => walStorage({ directory, segmentBytes: 65_536 })],
  ['levelStorage', (directory: string) => levelStorage({ directory })],
])('a process on %s that starts alone', { timeout: 60_000 }, (_, storageIn) => {
  async function open(id: string, storage: RaftStorage, more: Partial<ClusterOptions> = {}) {
    const transport = new MemoryNetwork().transport(id)
    const node = { logger: consoleLogger('silent') }
    const cluster = await openCluster({ id, members: MEMBERS, storage, transport, signals: false, node, ...more })
    onTestFinished(() => cluster.node.stop({ transferMs: 0 }))
    return cluster
  }

  /** Starts two processes and sets a flag. */
  async function withFlag() {
    const root = tempDirectory('helios-alone-')
    const network = new MemoryNetwork()
    const start = (id: string) => open(id, storageIn(join(root, id)), { transport: network.transport(id) })
    const [a] = await Promise.all([start('a'), start('b')])
    await a.node.ready({ timeoutMs: 30_000 })
    await a.map('flags').set('checkout', 'on')
    return { root, a }
  }

  it('a process that is stopped and restarted while its peers are down can immediately read its replicated map data from disk', async () => {
    const { root, a } = await withFlag()
    await a.node.stop({ transferMs: 0 })
    const alone = await open('a', storageIn(join(root, 'a')))
    expect(alone.map('flags').get('checkout')).toBe('on')
  })

  it('a process that crashes and restarts while its peers are down can read the replicated map data that it had shortly before the crash', async () => {
    const { root, a } = await withFlag()
    const { lastApplied } = a.node.status()
    const crashed = join(root, 'crashed')
    const copyHasNote = async (): Promise<void> => {
      await rm(crashed, { recursive: true, force: true })
      await cp(join(root, 'a'), crashed, { recursive: true, filter: (path) => !/^(lock|owner)-/.test(basename(path)) })
      const { logStore } = storageIn(crashed)
      const { committed } = await logStore.open().finally(() => logStore.close())
      expect(committed?.index).toBeGreaterThanOrEqual(lastApplied)
    }
    await vi.waitFor(copyHasNote, { timeout: 30_000, interval: 250 })
    expect((await open('a', storageIn(crashed))).map('flags').get('checkout')).toBe('on')
  })

  it('openCluster fails with RAFT_STORAGE when the log cannot be read back', async () => {
    const { root, a } = await withFlag()
    await a.node.stop({ transferMs: 0 })
    const storage = storageIn(join(root, 'a'))
    const read = storage.logStore.read.bind(storage.logStore)
    storage.logStore.read = (first, ...rest) => (first === 1 ? Promise.reject(new Error('EIO')) : read(first, ...rest))
    await expect(open('a', storage)).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
  })
})
