// A backup that was restored one folder too high or too low keeps its node from starting empty, and nothing else does.
// @module-tag slow
import { mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { MemoryNetwork, memoryStorage, RaftNode, type RaftStorage, restoreBackup } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { FileSnapshotStore } from 'helios-raft/files'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { MAX_SEARCHED_ENTRIES } from '../../../src/stores/files/unstarted-restore.js'
import { Counter } from '../../support/counter.js'
import { has } from '../../support/facilities.js'
import { PATIENT, STABLE_LEADER } from '../../support/long-timeouts.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { errorOf } from '../../support/test-cluster.js'
import { hashesOf, helios } from '../cli/helios.js'
import { collect, joined, stream } from '../node/backup-helpers.js'

const IDS = ['a', 'b', 'c']
const STORES = {
  wal: (directory: string) => walStorage({ directory, segmentBytes: 65_536 }),
  level: (directory: string) => levelStorage({ directory }),
}

async function start(id: string, storage: RaftStorage, ids = IDS): Promise<RaftNode<number, number>> {
  const node = new RaftNode<number, number>({
    id,
    ...storage,
    ...STABLE_LEADER,
    stateMachine: new Counter(),
    transport: new MemoryNetwork().transport(id),
    bootstrap: ids.map((each) => ({ id: each, address: each })),
  })
  onTestFinished(() => node.stop())
  await node.start()
  return node
}

async function startAndStop(id: string, storage: RaftStorage): Promise<void> {
  await (await start(id, storage)).stop()
}

async function totalOn(id: string, storage: RaftStorage): Promise<number> {
  const node = await start(id, storage)
  return (await node.propose(0, PATIENT)).result
}

let backup: Uint8Array
beforeAll(async () => {
  const bootstrap = [{ id: 'a', address: 'a' }]
  const transport = new MemoryNetwork().transport('a')
  const node = new RaftNode({ id: 'a', ...memoryStorage(), stateMachine: new Counter(), transport, bootstrap })
  await node.start()
  await node.propose(1_000, PATIENT)
  backup = joined(await collect(node.backup(PATIENT)))
  await node.stop()
})

function restore(id: string, storage: RaftStorage): Promise<unknown> {
  return restoreBackup({ ...storage, member: { id, address: id }, backup: stream(backup) })
}

/** Follows the first advice of the error. */
function moveAsAdvised({ message }: Error): void {
  const [, log, snapshots, target] = /move '(.+?)' and '(.+?)' into '(.+?)'/.exec(message)!
  mkdirSync(target!, { recursive: true })
  for (const folder of [log!, snapshots!]) {
    rmSync(join(target!, basename(folder)), { recursive: true, force: true })
    renameSync(folder, join(target!, basename(folder)))
  }
}

describe.each(['wal', 'level'] as const)('%sStorage', (kind) => {
  const storageIn = STORES[kind]

  it.each(IDS.flatMap((id) => [[id, 'parent'] as const, [id, 'subfolder'] as const]))(
    "node %s refuses to start beside a restore in its %s, changes nothing, and has the backup's state after the advised move",
    async (id, where) => {
      const data = tempDirectory()
      const own = join(data, id)
      const wrong = where === 'parent' ? data : join(own, 'new')
      await restore(id, storageIn(wrong))
      const before = hashesOf(data)
      const error = await errorOf(start(id, storageIn(own)))
      expect(error).toMatchObject({ code: 'RAFT_IDENTITY' })
      expect(error.message).toContain(`in '${own}' is empty, but a backup was restored for '${id}' into '${wrong}'`)
      expect(hashesOf(data)).toEqual(before)
      moveAsAdvised(error)
      expect(await totalOn(id, storageIn(own))).toBe(1_000)
    },
  )

  it('a node that has only waited for its cluster refuses too, and starts once the named folders are deleted', async () => {
    const data = tempDirectory()
    await startAndStop('a', storageIn(join(data, 'a')))
    await restore('a', storageIn(data))
    const error = await errorOf(start('a', storageIn(join(data, 'a'))))
    for (const folder of /move '(.+?)' and '(.+?)'/.exec(error.message)!.slice(1)) rmSync(folder, { recursive: true })
    await startAndStop('a', storageIn(join(data, 'a')))
  })

  it('a restore by the command is noticed, and a second one into the right folder is not blocked', async () => {
    const data = tempDirectory()
    const file = join(data, 'state.backup')
    writeFileSync(file, backup)
    const own = join(data, 'a')
    const other = kind === 'wal' ? 'level' : 'wal'
    expect(await helios('restore', file, data, '--store', other, '--yes')).toMatchObject({ code: 0 })
    expect(await helios('verify', data)).toMatchObject({ code: 0 })
    await expect(start('a', storageIn(own))).rejects.toThrow(`restore it into '${own}' with --store ${kind}`)
    expect(await helios('restore', file, own, '--store', kind, '--yes')).toMatchObject({ code: 0 })
    expect(await totalOn('a', storageIn(own))).toBe(1_000)
  })

  it('a repeated restore into the wrong folder, which is refused, leaves the first one noticeable', async () => {
    const data = tempDirectory()
    await restore('a', storageIn(data))
    await expect(restore('a', storageIn(data))).rejects.toThrow('restored here already')
    await expect(start('a', storageIn(join(data, 'a')))).rejects.toThrow('never started')
  })

  it("a restore for another id, or one that has been started, doesn't keep a node from starting", async () => {
    const data = tempDirectory()
    await restore('a', storageIn(data))
    await startAndStop('b', storageIn(join(data, 'b')))
    await startAndStop('a', storageIn(data))
    await startAndStop('a', storageIn(join(data, 'a')))
  })

  it("a restore in the parent folder doesn't keep a node with data from restarting", async () => {
    const data = tempDirectory()
    const node = await start('a', storageIn(join(data, 'a')), ['a'])
    await node.propose(7, PATIENT)
    await node.stop()
    await restore('a', storageIn(data))
    expect(await totalOn('a', storageIn(join(data, 'a')))).toBe(7)
  })

  it("a restore succeeds if another store replaces the storage's snapshots", async () => {
    const directory = tempDirectory()
    const snapshots = tempDirectory()
    const storage = () => ({ ...storageIn(directory), snapshotStore: new FileSnapshotStore({ directory: snapshots }) })
    await restore('a', storage())
    expect(await totalOn('a', storage())).toBe(1_000)
  })

  it("a restore that was interrupted before its commit doesn't keep a node from starting", async () => {
    const data = tempDirectory()
    await restore('a', storageIn(data))
    const snapshots = join(data, 'snapshots')
    for (const name of readdirSync(snapshots)) if (name.endsWith('.snapshot')) rmSync(join(snapshots, name))
    await startAndStop('a', storageIn(join(data, 'a')))
  })
})

it.runIf(has('linux'))(
  "links that are broken or circular, and unreadable folders, don't keep a node from starting",
  async () => {
    const data = tempDirectory()
    const own = join(data, 'a')
    mkdirSync(join(own, 'odd', 'snapshots', 'local-0.tmp'), { recursive: true })
    writeFileSync(join(data, 'snapshots'), 'not a folder')
    symlinkSync('nowhere', join(own, 'broken'))
    symlinkSync('loop', join(own, 'loop'))
    symlinkSync('.', join(own, 'itself'))
    await startAndStop('a', STORES.wal(own))
  },
)

it.runIf(has('linux'))('a node starts on its restored store through a link from inside that store', async () => {
  const data = tempDirectory()
  await restore('a', STORES.wal(data))
  symlinkSync('.', join(data, 'a'))
  expect(await totalOn('a', STORES.wal(join(data, 'a')))).toBe(1_000)
})

it('a restore in the parent folder is noticed however many entries the folders have', async () => {
  const data = tempDirectory()
  const own = join(data, 'node-a')
  await restore('a', STORES.wal(data))
  for (let at = 0; at <= MAX_SEARCHED_ENTRIES; at++) mkdirSync(join(own, String(at)), { recursive: true })
  await expect(start('a', STORES.wal(own))).rejects.toThrow('never started')
})

it("a copy of a restored store beside the node's folder, as for a drill, doesn't keep the node from starting", async () => {
  const data = tempDirectory()
  await restore('a', STORES.wal(join(data, 'drill')))
  await cp(join(data, 'drill'), join(data, 'drills', 'a'), { recursive: true })
  await startAndStop('a', STORES.wal(join(data, 'a')))
})

it.each([
  ['its parent', ['.']],
  ['a subfolder', ['app/new']],
  ['the directory itself, with --exact', ['app', '--exact']],
])('openCluster refuses a restore into %s, and has the state after the advised move', async (_, [given, ...flags]) => {
  const data = tempDirectory()
  const open = async (directory: string) => {
    const transport = new MemoryNetwork().transport('a')
    const cluster = await openCluster({ id: 'a', members: { a: 'a' }, directory, transport, node: STABLE_LEADER })
    onTestFinished(() => cluster.close())
    return cluster
  }
  const old = await open(tempDirectory())
  await old.map('m').set('key', 'value')
  const file = join(data, 'state.backup')
  writeFileSync(file, joined(await collect(old.node.backup(PATIENT))))
  await old.close()
  expect(await helios('restore', file, join(data, given!), ...flags, '--yes')).toMatchObject({ code: 0 })
  const before = hashesOf(data)
  const error = await errorOf(open(join(data, 'app')))
  expect(hashesOf(data)).toEqual(before)
  moveAsAdvised(error)
  expect(await (await open(join(data, 'app'))).map('m').get('key')).toBe('value')
})
