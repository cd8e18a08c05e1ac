// A node that ran standalone gives up its log to join another cluster only if it was never written to, so nothing is
// lost.
// @module-tag slow
import { existsSync, readdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { beforeEach, describe, expect, it } from 'vitest'
import { resolveAtlasOptions } from '../../src/config/options.js'
import { storageFor } from '../../src/node/storage.js'
import { readBootstrapRecord, writeBootstrapRecord } from '../../src/server/bootstrap-record.js'
import { leaveCluster, leaveUnusedCluster } from '../../src/server/unused-cluster.js'
import { kvCommandCodec } from '../../src/state-machine/command-codec.js'
import type { KvCommand, KvResult } from '../../src/state-machine/command.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { kvResultCodec } from '../../src/state-machine/result-codec.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

type Node = RaftNode<KvCommand, KvResult>
const self = { id: 'node-1', address: '127.0.0.1:7000' }
const lines: string[] = []
const logger = { debug() {}, info() {}, warn: (_: object, line: string) => void lines.push(line), error() {} }
let directory = ''

beforeEach(() => {
  directory = tempDirectory('atlas-alone-')
  lines.length = 0
})

/** Runs the node standalone on its directory, like a server without peers. */
async function runStandalone(use: (node: Node) => Promise<unknown> = async () => {}, store: 'wal' | 'level' = 'wal') {
  const { logStore, snapshotStore } = await storageFor(join(directory, 'raft'), store, '--data-dir')
  const node: Node = new RaftNode<KvCommand, KvResult>({
    id: self.id,
    bootstrap: [self],
    stateMachine: new KvStateMachine(),
    transport: new MemoryNetwork().transport(self.id),
    codec: kvCommandCodec,
    resultCodec: kvResultCodec,
    logStore,
    snapshotStore,
  })
  await node.start()
  await node.ready()
  await writeBootstrapRecord(directory, [self])
  try {
    await use(node)
  } finally {
    await node.stop()
  }
}

const leave = (flags = '--raft-join=127.0.0.1:8080') =>
  leaveUnusedCluster(
    resolveAtlasOptions(
      [
        ...(flags.includes('--data-dir') ? [] : [`--data-dir=${directory}`]),
        '--raft-node-id=node-1',
        // A path may contain spaces.
        ...flags.split(/ (?=--)/),
      ],
      {},
    ) as never,
    logger,
  )
/** Returns whether the log exists, how many logs were moved aside, and the bootstrap record. */
const left = () => [
  existsSync(join(directory, 'raft')),
  readdirSync(directory).filter((name) => name.startsWith('raft.unused-')).length,
  readBootstrapRecord(directory),
]
const set: KvCommand = {
  type: 'set',
  key: 'k',
  value: Buffer.from('v'),
  condition: 'always',
  expiry: null,
  returnPrevious: false,
}

it("leaveCluster reports that a node whose store has no cluster is free to join one, and leaves the store's directory in place", async () => {
  const storage = await storageFor(join(directory, 'raft'), 'wal', '--data-dir')
  const node = new RaftNode({
    id: self.id,
    logStore: storage.logStore,
    snapshotStore: storage.snapshotStore,
    stateMachine: new KvStateMachine(),
    transport: new MemoryNetwork().transport(self.id),
  })
  await node.start()
  await node.stop()
  const options = resolveAtlasOptions([`--data-dir=${directory}`, '--raft-node-id=node-1'], {})
  expect([await leaveCluster(options as never, logger), ...left()]).toEqual([true, true, 0, undefined])
})

describe('leaveUnusedCluster', () => {
  it.each(['wal', 'level'] as const)(
    'when a former standalone node starts with --raft-join, its old Raft log (%s store) is archived if no client ever wrote to it',
    async (store) => {
      await runStandalone((node) => node.propose({ type: 'tick' }), store)
      await leave()
      expect(left()).toEqual([false, 1, undefined])
      expect(lines).toEqual([expect.stringMatching(/^Leaving an unused single-node cluster to form a cluster/)])
      // A second call is a no-op.
      await leave()
      expect(left()).toEqual([false, 1, undefined])
    },
  )

  it("with --raft-peers, a standalone node's log with no client writes is archived, even if the peers are on other hosts", async () => {
    await runStandalone()
    await leave('--raft-peers=node-2:10.0.0.2:7000 --raft-addr=10.0.0.1:7000 --insecure')
    expect(left()).toEqual([false, 1, undefined])
  })

  it('a node that bootstrapped with a peer keeps its Raft log instead of archiving it as unused, even if the peer never stored an entry', async () => {
    const bootstrap = [self, { id: 'node-2', address: 'node-2' }]
    const network = new MemoryNetwork()
    const { logStore, snapshotStore } = await storageFor(join(directory, 'raft'), 'wal', '--data-dir')
    const common = () => ({ bootstrap, codec: kvCommandCodec, stateMachine: new KvStateMachine() })
    const initialMember = new RaftNode({
      ...common(),
      id: self.id,
      transport: network.transport(self.id),
      logStore,
      snapshotStore,
    })
    // The peer's disk rejects every entry, so the bootstrapping node never replicates anything.
    const stalled = memoryStorage()
    const other = new RaftNode({ ...common(), id: 'node-2', transport: network.transport('node-2'), ...stalled })
    await other.start()
    const isAsked = new Promise<void>((resolve) => {
      stalled.logStore.write = () => {
        resolve()
        return Promise.reject(new Error('no space'))
      }
    })
    other.on('fatal', () => {})
    await initialMember.start()
    await isAsked
    await Promise.all([initialMember.stop({ transferMs: 0 }), other.stop()])
    await leave('--raft-peers=node-2:127.0.0.1:7001')
    expect(left()).toEqual([true, 0, undefined])
  })

  it.each<[string, (node: Node) => Promise<unknown>]>([
    ['a value', (node) => node.propose(set)],
    [
      'a value that was later flushed',
      async (node) => {
        await node.propose(set)
        await node.propose({ type: 'flush' })
      },
    ],
    [
      'a value and a snapshot',
      async (node) => {
        await node.propose(set)
        await node.takeSnapshot()
      },
    ],
    ['a session', (node) => node.openSession()],
    [
      'another member, even one that never responded',
      async (node) => {
        const adding = node.addMember({ id: 'node-2', address: 'node-2', suffrage: 'learner' }, { timeoutMs: 50 })
        await adding.catch(() => {})
      },
    ],
  ])(
    'a former standalone node that is told to join a cluster keeps its Raft log instead of archiving it if the log has %s',
    async (_what, use) => {
      await runStandalone(use)
      await leave()
      await leave('--raft-peers=node-2:127.0.0.1:7001')
      expect(left()).toEqual([true, 0, [self]])
    },
  )

  it("a standalone node's unused Raft log is not archived while it is open, if no join flag is given, or if joining a remote host without authentication", async () => {
    await runStandalone(async () => {
      await leave()
      expect(left()).toEqual([true, 0, [self]])
    })
    await leave('--http=127.0.0.1:8080')
    await leave('--raft-join=10.0.0.1:8080 --raft-addr=10.0.0.2:7000 --insecure')
    expect(left()).toEqual([true, 0, [self]])
  })

  it('a node that bootstrapped with peers or joined a cluster keeps its Raft log instead of archiving it as unused', async () => {
    await runStandalone()
    for (const initialMembers of [null, [self, { id: 'node-2', address: 'h:1' }]]) {
      await writeBootstrapRecord(directory, initialMembers)
      await leave()
      expect(left()).toEqual([true, 0, initialMembers])
    }
  })

  it('when a standalone node archives its unused Raft log to join a cluster, the bootstrap record file in the same directory is archived too', async () => {
    await runStandalone()
    renameSync(join(directory, 'founding.json'), join(directory, 'raft', 'founding.json'))
    await leave(
      `--raft-join=127.0.0.1:8080 --raft-data-dir=${join(directory, 'raft')} --data-dir=${join(directory, 'raft')}`,
    )
    expect(left()).toEqual([false, 1, undefined])
  })

  it('a standalone node told to join a cluster does not archive its unused Raft log if the log directory also holds other files, such as keys', async () => {
    await runStandalone()
    writeFileSync(join(directory, 'raft', 'node-1.key'), 'secret')
    await leave()
    expect(left()).toEqual([true, 0, [self]])
    expect(lines).toEqual([expect.stringContaining('there are other files in --raft-data-dir')])
  })

  it('an unused standalone log is archived before joining a cluster, even if --raft-data-dir ends with a slash', async () => {
    await runStandalone()
    await leave(`--raft-peers=node-2:127.0.0.1:7001 --raft-data-dir=${join(directory, 'raft')}${sep}`)
    expect(left()).toEqual([false, 1, undefined])
  })

  it.each(['', sep])(
    'a standalone node told to join a cluster does not archive its unused Raft log if the log directory "raft%s" is a symlink',
    async (end) => {
      await runStandalone()
      renameSync(join(directory, 'raft'), join(directory, 'disk'))
      symlinkSync(join(directory, 'disk'), join(directory, 'raft'), 'junction')
      await leave(`--raft-peers=node-2:127.0.0.1:7001 --raft-data-dir=${join(directory, 'raft')}${end}`)
      expect(left()).toEqual([true, 0, [self]])
      expect(lines).toEqual([expect.stringContaining('--raft-data-dir is a link')])
    },
  )

  it('if a standalone node crashed partway through archiving its unused Raft log to join a cluster, the next startup completes the archiving', async () => {
    await runStandalone()
    renameSync(join(directory, 'raft'), join(directory, 'raft.unused-1'))
    await leave()
    expect(left()).toEqual([false, 1, undefined])
  })
})
