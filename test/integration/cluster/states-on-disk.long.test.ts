// Tests `openCluster` with an on-disk state machine, over TCP and with real files: where its folder is, recovery
// from corruption, and a program that expects the state in memory.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { MemoryNetwork, RaftNode, type StateDisk } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { SILENT } from '../../support/fake-runtime.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { Counter } from '../../unit/node/states-on-disk/disk-cluster.js'

const PATIENT = { timeoutMs: 60_000 }

/** A counter state machine that stores its total and the node's records of its commits (receipts) in one file. */
class FileCounter extends Counter {
  folder = ''
  reportCorruption = (_error: unknown): void => undefined
  #receipts: number[][] = []

  readonly disk: StateDisk = {
    open: ({ folder, reportCorruption }) => {
      Object.assign(this, { folder, reportCorruption })
      const file = join(this.folder, 'state')
      ;[this.total, this.#receipts] = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : [0, []]
      return this.#receipts.map((receipt) => Uint8Array.from(receipt))
    },
    commit: ({ receipt }) => {
      this.#receipts.push([...receipt])
      writeFileSync(join(this.folder, 'next'), JSON.stringify([this.total, this.#receipts]))
      renameSync(join(this.folder, 'next'), join(this.folder, 'state'))
    },
    close() {},
  }
}

async function threeProcesses() {
  const directory = tempDirectory('helios-states-')
  const [a = '', b = '', c = ''] = await freeAddresses(3)
  const start = async <Data extends Counter>(id: string, data: Data) => {
    const memory = new Counter()
    const node = { logger: SILENT, snapshot: { trailingEntries: 0 } }
    const secret = 'known to the processes of these tests'
    const cluster = await openCluster({ id, members: { a, b, c }, directory, secret, node, states: { data, memory } })
    cluster.node.on('fatal', () => undefined)
    onTestFinished(() => cluster.close())
    return { cluster, data, memory }
  }
  const all = await Promise.all([
    start('a', new FileCounter()),
    start('b', new FileCounter()),
    start('c', new FileCounter()),
  ])
  await Promise.all(all.map(({ cluster }) => cluster.sync(PATIENT)))
  await all[0].cluster.state('data').propose(100, PATIENT)
  await all[0].cluster.state('memory').propose(1, PATIENT)
  for (const { cluster } of all) await cluster.sync(PATIENT).then(() => cluster.node.takeSnapshot(PATIENT))
  return { directory, start, c: all[2] }
}

// Parity: H NoRestoreOnStart
it('a restarted process reopens its on-disk state machine from its own folder, without restoring a snapshot or replaying entries', async () => {
  const { directory, start, c } = await threeProcesses()
  await c.cluster.close()
  const { cluster, data, memory } = await start('c', new FileCounter())
  await cluster.sync(PATIENT)
  expect([data.folder, data.total, memory.total]).toEqual([join(directory, 'node-c', 'states', 'data'), 100, 1])
  expect([data.calls, data.applied]).toEqual([[], []])
})

it.each(['reports damage', 'was deleted'])(
  'a process whose on-disk state %s quarantines its data folder and rejoins the cluster',
  async (fault) => {
    const { directory, start, c } = await threeProcesses()
    if (fault === 'reports damage') c.data.reportCorruption(new Error('a value fails its checksum'))
    await c.cluster.close()
    if (fault === 'was deleted') await rm(c.data.folder, { recursive: true })
    const { cluster, data, memory } = await start('c', new FileCounter())
    await cluster.node.ready(PATIENT)
    await cluster.sync(PATIENT)
    expect([data.total, memory.total, data.calls[0]]).toEqual([100, 1, 'restore'])
    expect(existsSync(join(directory, 'node-c.damaged-1', 'states', 'data'))).toBe(true)
  },
)

it('a program that keeps the state in memory is refused with RAFT_VERSION, and leaves the state on disk intact', async () => {
  const { start, c } = await threeProcesses()
  await c.cluster.close()
  await expect(start('c', new Counter())).rejects.toMatchObject({ code: 'RAFT_VERSION' })
  const { cluster, data, memory } = await start('c', new FileCounter())
  await cluster.sync(PATIENT)
  expect([data.total, memory.total, data.calls]).toEqual([100, 1, []])
})

it.each([walStorage, levelStorage])(
  'the directory lock of %o prevents a second node from opening the same on-disk state machine',
  async (storage) => {
    const directory = tempDirectory('helios-states-')
    const make = (stateMachine: FileCounter) => {
      const bootstrap = [{ id: 'a', address: 'a' }]
      const transport = new MemoryNetwork().transport('a')
      const node = new RaftNode({
        id: 'a',
        bootstrap,
        transport,
        logger: SILENT,
        stateMachine,
        ...storage({ directory }),
      })
      onTestFinished(() => node.stop())
      return node
    }
    const first = new FileCounter()
    const second = new FileCounter()
    await make(first).start()
    await expect(make(second).start()).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
    expect([first.folder, second.folder]).toEqual([join(directory, 'states', 'main'), ''])
    expect((await stat(first.folder)).mode & 0o777).toBe(0o700)
  },
)
