// Tests that a process which restarts with an empty disk doesn't split its cluster, over TCP and with real files (H49).
import dns from 'node:dns'
import { readdir, rename, rm, truncate } from 'node:fs/promises'
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { consoleLogger, memoryStorage, type RaftError, RaftNode } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const PATIENT = { timeoutMs: 60_000 }
const SECRET = 'known to the processes of these tests'
const running = new Map<string, Cluster>()
let failures: RaftError[]
let logged: string[]
let directory: string
let at: Record<'a' | 'b' | 'c' | 'spare', string>

beforeEach(async () => {
  const [a = '', b = '', c = '', spare = ''] = await freeAddresses(4)
  at = { a, b, c, spare }
  directory = tempDirectory('helios-one-cluster-')
  failures = []
  logged = []
})
afterEach(async () => {
  vi.restoreAllMocks()
  await kill(...running.keys())
})

async function start(id: string, options: ClusterOptions): Promise<Cluster> {
  const log = (_: object, text?: string): void => void logged.push(`${id}: ${text}`)
  const logger = { debug: () => {}, info: () => {}, warn: log, error: log }
  const node = { electionTimeoutMs: 500, heartbeatIntervalMs: 100, logger }
  const cluster = await openCluster({ id, directory, secret: SECRET, node, aliveMs: 2_000, ...options })
  cluster.node.on('fatal', (error) => void failures.push(error))
  running.set(id, cluster)
  return cluster
}

async function kill(...ids: string[]): Promise<void> {
  await Promise.all(ids.map(async (id) => running.get(id)?.node.stop({ transferMs: 0 })))
  for (const id of ids) running.delete(id)
}

const wipe = (id: string) => rm(join(directory, `node-${id}`), { recursive: true })
const explains = ({ node }: Cluster, text: string) =>
  poll(() => node.status().explanation?.includes(text) === true, PATIENT)

/** Grows a cluster from 'a' alone to three voters, of which 'b' leads, and writes one value. */
async function growFromOne(): Promise<void> {
  const a = await start('a', { listen: at.a })
  await a.map('m').set('colour', 'green')
  const b = await start('b', { listen: at.b, join: at.a })
  const c = await start('c', { listen: at.c, join: at.a })
  await poll(() => [a, b, c].every((each) => each.health().faultTolerance === 1), PATIENT)
  await a.node.transferLeadership('b')
}

async function expectRejoined(cluster: Cluster): Promise<void> {
  await cluster.node.waitFor(
    ({ suffrage, ready, configuration }) => suffrage === 'voter' && ready && configuration.members.length === 3,
    PATIENT,
  )
  await cluster.sync(PATIENT)
  expect(cluster.map('m').get('colour')).toBe('green')
}

test('the process that bootstrapped a cluster rejoins it after restarting with an empty disk and without join, because the other members dial it', async () => {
  await growFromOne()
  await kill('a')
  await wipe('a')
  logged = []
  await expectRejoined(await start('a', { listen: at.a }))
  expect([failures, logged.filter((line) => line.includes('the whole cluster'))]).toEqual([[], []])
})

test('a process that bootstrapped a second cluster while its original cluster was down stops when that cluster returns, and can rejoin only after its data folder is renamed', async () => {
  await growFromOne()
  await kill('a', 'b', 'c')
  await wipe('a')
  await (await start('a', { listen: at.a })).map('m').set('colour', 'red')
  await start('b', { listen: at.b, join: at.a })
  await start('c', { listen: at.c, join: at.a })
  await poll(() => failures.length > 0, PATIENT)
  const folder = join(directory, 'node-a')
  const advice = `rename '${folder}' to '${folder}.abandoned-1' and start it again`
  expect(failures[0]?.message).toContain(advice)
  await poll(() => logged.some((line) => /^[bc]: Detected another cluster with the same id/.test(line)), PATIENT)
  await kill('a')
  await expect(start('a', { listen: at.a })).rejects.toThrow(advice)
  expect((await readdir(directory)).sort()).toEqual(['node-a', 'node-b', 'node-c'])
  await rename(folder, `${folder}.abandoned-1`)
  await expectRejoined(await start('a', { listen: at.a }))
})

test('a restarted single-node cluster keeps serving its own data when an abandoned older cluster with the same id contacts it', async () => {
  await (await start('a', { listen: at.a })).map('m').set('colour', 'green')
  await kill('a')
  await rename(join(directory, 'node-a'), join(directory, 'given-up'))
  await (await start('a', { listen: at.a })).map('m').set('colour', 'red')
  await kill('a')
  const a = await start('a', { listen: at.a })
  const storage = walStorage({ directory: join(directory, 'given-up') })
  const stale = await start('stale', { id: 'a', listen: at.b, directory: undefined, storage })
  await stale.node.ready()
  await expect(stale.node.addMember({ id: 'other', address: at.a })).rejects.toThrow()
  expect(logged.filter((line) => line.startsWith('a: Detected another cluster with the same id'))).toHaveLength(1)
  await a.map('m').set('size', 'large')
  await kill('a')
  const again = await start('a', { listen: at.a })
  await again.sync(PATIENT)
  expect([failures, again.map('m').get('colour')]).toEqual([[], 'red'])
})

test('a RaftNode that bootstrapped a cluster and restarts with an empty disk acknowledges no write once its old cluster dials it', async () => {
  await growFromOne()
  await kill('a')
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: at.a }],
    logger: consoleLogger('silent'),
    ...memoryStorage(),
    stateMachine: { apply: () => null, async *snapshot() {}, async restore() {} },
    transport: new TcpTransport({ listen: at.a, secret: SECRET }),
  })
  onTestFinished(() => node.stop())
  // Take away the cluster's majority, so that it can't add the empty node again.
  await kill('c')
  await node.start()
  await expect(node.propose('lost', { timeoutMs: 500 })).rejects.toMatchObject({ outcome: 'rejected' })
  expect(node.status().explanation).toContain('Waiting to be added')
})

test('an initial member with an empty disk and a new address waits while the DNS lookup of its join address fails temporarily, and then rejoins', async () => {
  await growFromOne()
  await kill('a')
  await wipe('a')
  const lookup = dns.lookup as (...args: unknown[]) => void
  let code: string | null = 'EAI_AGAIN'
  vi.spyOn(dns, 'lookup').mockImplementation(((host: string, options: object, done: (error: Error) => void) => {
    if (host === 'service.test' && code !== null) setImmediate(done, Object.assign(new Error(code), { code }))
    else lookup('127.0.0.1', options, done)
  }) as never)
  const a = await start('a', { members: { a: at.spare }, join: at.c.replace('127.0.0.1', 'service.test') })
  await explains(a, '(EAI_AGAIN)')
  code = null
  await expectRejoined(a)
})

test('an initial member with an empty disk bootstraps a cluster if the host name in join does not exist', async () => {
  const lookup = dns.lookup as (...args: unknown[]) => void
  vi.spyOn(dns, 'lookup').mockImplementation(((host: string, options: object, done: (error: Error) => void) => {
    if (host === 'service.test') setImmediate(done, Object.assign(new Error('unknown'), { code: 'ENOTFOUND' }))
    else lookup('127.0.0.1', options, done)
  }) as never)
  const a = await start('a', { members: { a: at.a }, join: ['service.test:7100', at.b] })
  await a.map('m').set('colour', 'green')
  expect(a.node.isLeader).toBe(true)
})

test('an initial member with an empty disk does not bootstrap while a join address accepts connections but never responds', async () => {
  const sockets: Socket[] = []
  const frozen = createServer((socket) => void sockets.push(socket.on('error', () => {})))
  await new Promise<void>((done) => frozen.listen(Number(at.b.split(':')[1]), '127.0.0.1', done))
  try {
    const a = await start('a', { members: { a: at.a }, join: at.b })
    await explains(a, 'no hello arrived in time')
    expect(a.node.status().configuration.members).toEqual([])
  } finally {
    for (const socket of sockets) socket.destroy()
    frozen.close()
  }
})

test('a member that restarts with an empty disk at a new address rejoins even if join names only a follower', async () => {
  await growFromOne()
  await kill('c')
  await wipe('c')
  await expectRejoined(await start('c', { listen: at.spare, join: at.a }))
})

test.each(['with join', 'without join'])(
  'the process that bootstrapped a cluster, restarted with an empty disk and %s, does not serve an empty cluster while the other two members have corrupt logs',
  async (how) => {
    await growFromOne()
    await kill('a', 'b', 'c')
    await wipe('a')
    for (const id of ['b', 'c'] as const) {
      const wal = join(directory, `node-${id}`, 'wal')
      await truncate(join(wal, (await readdir(wal)).filter((name) => name.endsWith('.wal')).sort()[0] ?? ''), 200)
    }
    if (how === 'without join') await (await start('a', { listen: at.a })).node.ready()
    const b = await start('b', { listen: at.b, join: [at.a, at.c] })
    await start('c', { listen: at.c, join: [at.a, at.b] })
    if (how === 'with join') {
      await explains(
        await start('a', { members: { a: at.a }, join: [at.b, at.c] }),
        'has set aside damaged data from an earlier cluster',
      )
    } else {
      await poll(
        () => failures.some(({ message }) => message.includes('has set aside damaged data from an older cluster')),
        PATIENT,
      )
    }
    expect(b.node.status().configuration.members).toEqual([])
    expect(logged.filter((line) => line.includes('too old'))).toEqual([])
  },
)
