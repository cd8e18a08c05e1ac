// Opens clusters the way applications do: over TCP, with data on disk.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { consoleLogger, memoryStorage } from 'helios-raft'
import { type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'

type Opened = Awaited<ReturnType<typeof openCluster>>

const secret = 'known to the processes of these tests'
const open = new Set<Opened>()
let directory = ''

beforeEach(() => {
  directory = tempDirectory('helios-open-')
})
afterEach(async () => {
  await Promise.all([...open].map((cluster) => cluster.close()))
  open.clear()
})

async function start(options: ClusterOptions): Promise<Opened> {
  const node = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, logger: consoleLogger('silent') }
  const cluster = await openCluster({ directory, secret, node, aliveMs: 1_000, ...options })
  open.add(cluster)
  return cluster
}

async function stop(cluster: Opened): Promise<void> {
  open.delete(cluster)
  await cluster.close()
}

async function membersAt(): Promise<Readonly<Record<string, string>>> {
  const [a = '', b = '', c = ''] = await freeAddresses(3)
  return { a, b, c }
}

const votersOf = ({ node }: Opened): string =>
  node
    .status()
    .configuration.members.flatMap(({ id, suffrage }) => (suffrage === 'voter' ? id : []))
    .join('')

describe('openCluster', () => {
  it('openCluster bootstraps a cluster from the listed members, which reconnect after restarting at new addresses', async () => {
    const members = await membersAt()
    const before = await Promise.all(['a', 'b', 'c'].map((id) => start({ id, members })))
    const tokens = await Promise.all(
      before.map((cluster) => cluster.lock('one').run({}, ({ token }) => Promise.resolve(token))),
    )
    expect(new Set(tokens).size).toBe(3)
    await Promise.all(before.map(stop))

    const moved = await membersAt()
    const after = await Promise.all(['a', 'b', 'c'].map((id) => start({ id, members: moved })))
    const held = await after[0]?.lock('one').run({}, ({ token }) => Promise.resolve(token))
    expect(held).toBeGreaterThan(Math.max(...tokens))
  })

  it('openCluster works immediately as a single node, and other processes can join by its address', async () => {
    const first = await start({})
    await first.sync()
    const { address = '' } = first.node.status()
    const later = await start({ id: 'later', join: address ?? '' })
    await later.node.waitFor(({ suffrage }) => suffrage === 'voter')
    // The membership change is complete once a later entry is in the log.
    await later.map('any').set('key', 1)
    await first.node.demote('later')
    await stop(later)
    const again = await start({ id: 'later', join: address ?? '' })
    await again.node.waitFor(({ suffrage }) => suffrage === 'voter')
    const holder = await first.lock('one').run({}, () => again.sync().then(() => again.lock('one').holder?.id))
    expect(holder).toBe('a')
  })

  it('a process that restarts without its disk is re-added as a voter', async () => {
    const members = await membersAt()
    const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((id) => start({ id, members })))
    if (a === undefined || b === undefined || c === undefined) throw new Error('three were started')
    await Promise.all([a, b, c].map(({ node }) => node.ready()))
    await stop(c)
    await rm(join(directory, 'node-c'), { recursive: true })
    const anew = await start({ id: 'c', members })
    await anew.node.waitFor(({ suffrage }) => suffrage === 'voter', { timeoutMs: 20_000 })
    await anew.sync()
    expect(votersOf(anew)).toBe('abc')
  })

  it('the node that bootstrapped a cluster rejoins that cluster after losing its disk, instead of bootstrapping a second cluster', async () => {
    const [a = '', b = '', c = ''] = await freeAddresses(3)
    const first = await start({ id: 'a', members: { a } })
    const others = [await start({ id: 'b', listen: b, join: a }), await start({ id: 'c', listen: c, join: a })]
    await first.map('any').set('key', 1)
    for (const { node } of others)
      await node.waitFor(({ suffrage, configuration }) => suffrage === 'voter' && configuration.members.length === 3)
    await first.node.waitFor(({ commitIndex, lastIndex }) => commitIndex === lastIndex)
    await stop(first)
    await rm(join(directory, 'node-a'), { recursive: true })
    const again = await start({ id: 'a', members: { a }, join: b })
    await again.node.ready()
    expect(again.map('any').get('key')).toBe(1)
  })

  it("openCluster runs the application's state machines alongside the built-in one", async () => {
    let sum = 0
    const machine = {
      apply: (by: number) => (sum += by),
      async *snapshot(): AsyncIterable<Uint8Array> {},
      restore: () => Promise.resolve(),
    }
    const cluster = await start({ states: { sum: machine } })
    expect(await cluster.state<number, number>('sum').propose(3)).toBe(3)
  })

  it("a fatal node error aborts held locks, and exits the process if there is no 'fatal' listener", async () => {
    const storage = memoryStorage()
    const write = storage.logStore.write.bind(storage.logStore)
    let isFull = false
    storage.logStore.write = (batch) => (isFull ? Promise.reject(new Error('ENOSPC')) : write(batch))
    const cluster = await start({ directory: undefined, storage })
    const failed = new Promise<Error>((resolve) => cluster.node.on('fatal', resolve))
    const aborted = cluster.lock('one').run({}, async ({ signal }) => {
      isFull = true
      cluster
        .map('any')
        .set('key', 1)
        .catch(() => undefined)
      await once(signal, 'abort')
      return String(signal.reason)
    })
    expect((await failed).message).toContain('ENOSPC')
    expect(await aborted).toContain('the node of this process failed')

    // This program has no 'fatal' listener.
    const program = new URL('open-cluster-fails.mjs', import.meta.url)
    const child = spawn(process.execPath, [fileURLToPath(program)], { stdio: ['ignore', 'ignore', 'pipe'] })
    let printed = ''
    child.stderr.on('data', (chunk: Buffer) => (printed += chunk.toString()))
    expect(await once(child, 'close')).toEqual([1, null])
    expect(printed).toMatch(/^RaftError: the store failed: ENOSPC/m)
  })

  it('openCluster leaves no port open when it fails to start', async () => {
    const [address = ''] = await freeAddresses(1)
    const broken = { id: 'a', members: { a: address }, node: { electionTimeoutMs: -1 } }
    await expect(start(broken)).rejects.toThrow('electionTimeoutMs')
    await start({ id: 'a', members: { a: address } })
  })
})
