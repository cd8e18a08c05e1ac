// The on-disk data of every release, written by `released-data/make.mjs`, opens intact in the current one. Never change
// these files; a new release gets a new directory next to them.
import { readdirSync, readFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { MemoryNetwork, type RaftStorage, RaftNode, restoreBackup } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { PacedClock } from '../../support/paced-clock.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { countBatchRecordsIn } from '../../tools/src/base/level-formats.js'
import { Counts } from './counts.mjs'

interface Expected {
  readonly counts: Readonly<Record<string, number>>
  readonly session: {
    readonly id: string
    readonly openedAt: number
    readonly lastSequence: number
    readonly lastResult: number
  }
  readonly members: readonly string[]
}

const RELEASES = fileURLToPath(new URL('../../golden/releases/', import.meta.url))
const stores: Readonly<Record<string, (directory: string) => RaftStorage>> = {
  wal: (directory) => walStorage({ directory }),
  level: (directory) => levelStorage({ directory }),
}

describe.each(readdirSync(RELEASES))('data written by release %s', (release) => {
  const expected = JSON.parse(readFileSync(join(RELEASES, release, 'expected.json'), 'utf8')) as Expected

  it('data files left by a killed cluster of an earlier release load in the current release, with state, client session results and membership intact', {
    tags: 'slow',
  }, async () => {
    const disks = tempDirectory('helios-released-')
    await cp(join(RELEASES, release), disks, { recursive: true })
    const network = new MemoryNetwork()
    const ids = Object.keys(stores)
    const bootstrap = ids.map((id) => ({ id, address: id }))
    // Twice, so that what the current release appends is read back too.
    for (const added of [1, 2]) {
      const nodes = ids.map((id) => make({ id, bootstrap, network, storage: open(id, disks) }))
      await Promise.all(nodes.map(({ node }) => node.start()))
      for (const { node, counts } of nodes) {
        const { id, openedAt, lastSequence, lastResult } = expected.session
        const session = await node.openSession({ id, openedAt })
        const repeated = await session.propose(['paid', 1000], { sequence: lastSequence })
        expect(repeated.result).toBe(lastResult)
        const { value } = await node.read(() => counts.all)
        expect(value).toEqual({ ...expected.counts, ...(added === 2 && { new: 1 }) })
        expect(
          node
            .status()
            .configuration.members.map((member) => member.id)
            .sort(),
        ).toEqual(expected.members)
      }
      expect((await nodes[0]?.node.propose(['new', 1]))?.result).toBe(added)
      await Promise.all(nodes.map(({ node }) => node.stop()))
    }
  })

  it.each(Object.keys(stores))('a backup from an earlier release is restored into the %s store', async (kind) => {
    const directory = tempDirectory('helios-released-')
    const member = { id: 'alone', address: 'alone' }
    const backup = chunksOf(readFileSync(join(RELEASES, release, 'backup')))
    await restoreBackup({ backup, member, ...open(kind, directory) })
    const { node, counts } = make({ id: 'alone', network: new MemoryNetwork(), storage: open(kind, directory) })
    await node.start()
    const { value } = await node.read(() => counts.all)
    expect(value).toEqual(expected.counts)
    await node.stop()
  })
})

it('the LevelDB log written by release ca33881c has batch records, so the tests above read that format', async () => {
  const directory = tempDirectory('helios-released-')
  await cp(join(RELEASES, 'ca33881', 'level'), directory, { recursive: true })
  expect(await countBatchRecordsIn(directory)).toBeGreaterThan(0)
})

function open(kind: string, disks: string): RaftStorage {
  const storage = stores[kind]
  if (storage === undefined) throw new Error(`no store is called ${kind}`)
  return storage(join(disks, kind))
}

interface StartOptions {
  readonly id: string
  readonly bootstrap?: readonly { readonly id: string; readonly address: string }[]
  readonly network: MemoryNetwork
  readonly storage: RaftStorage
}

const clock = new PacedClock()

function make({ id, bootstrap, network, storage }: StartOptions) {
  const counts = new Counts()
  const transport = network.transport(id)
  const node = new RaftNode({ id, bootstrap, stateMachine: counts, transport, clock, ...storage })
  onTestFinished(() => node.stop())
  return { node, counts }
}

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}
