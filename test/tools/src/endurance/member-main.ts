// One member of `npm run endurance`: a RaftNode with a LevelState, in a process that the run controls over IPC. It uses
// only the public API, so that it can run the library of another checkout. Its log lines go to stdout.
import { createReadStream, createWriteStream } from 'node:fs'
import { createRequire } from 'node:module'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type * as Level from '../../../../dist/abstract-level/index.js'
import type * as Raft from '../../../../dist/index.js'
import type * as LevelLog from '../../../../dist/stores/level/index.js'
import type * as Wal from '../../../../dist/stores/wal/index.js'
import type * as Tcp from '../../../../dist/transports/tcp/index.js'
import { MemberFeeds } from './member-feeds.js'
import type { CallFailure, MemberCalls, MemberMessage, MemberSettings, Request } from './member-protocol.js'
import { allocatorFor, BULK, EXPIRING, MISSING, valueOf, versionOf, versionsOf, WATCHED } from './values.js'

/** Long enough that other programs on the machine cause no election. */
const TIMING = { electionTimeoutMs: 3_000, heartbeatIntervalMs: 300 }
const PAGE_ENTRIES = 128
const UPLOAD_POLL_MS = 2

const { id, address, library, directory, store, proxyPorts } = JSON.parse(process.argv[2] as string) as MemberSettings
const { RaftNode, restoreBackup } = await load<typeof Raft>('helios-raft')
const { LevelState, ReplicatedLevel } = await load<typeof Level>('helios-raft/abstract-level')
const { TcpTransport } = await load<typeof Tcp>('helios-raft/tcp')
const { walStorage } = await load<typeof Wal>('helios-raft/wal')
const { levelStorage } = await load<typeof LevelLog>('helios-raft/level')
const storageIn = store === 'level' ? levelStorage : walStorage

type Database = Level.ReplicatedLevel<string, Buffer>

const machine = new LevelState()
let node: Raft.RaftNode<unknown, unknown>
let databases: Readonly<Record<'main' | 'watched' | 'bulk', Database>>
let feeds: MemberFeeds
let iterator: { nextv(size: number): Promise<[string, Buffer][]>; close(): Promise<void> } | null = null

const calls: MemberCalls = {
  async start(bootstrap) {
    node = new RaftNode({
      id,
      stateMachine: machine,
      transport: new TcpTransport({ listen: address }),
      logger: { debug() {}, info: logAt('info'), warn: logAt('warn'), error: logAt('error') },
      ...storageIn({ directory }),
      ...TIMING,
      ...(bootstrap && { bootstrap }),
    })
    node.on('fatal', ({ code, message }) => send({ type: 'fatal', reason: `stopped with ${code}: ${message}` }))
    node.on('diverged', (found) => send({ type: 'fatal', reason: `found different states: ${JSON.stringify(found)}` }))
    node.on('snapshot', (_meta, origin) => origin === 'leader' && send({ type: 'snapshotReceived' }))
    process.once('SIGTERM', () => void node.stop().then(() => process.exit(0)))
    await node.start()
    databases = { main: await open('endurance'), watched: await open('watched'), bulk: await open('bulk') }
    feeds = new MemberFeeds(databases.watched, ({ message }) =>
      send({ type: 'fatal', reason: `has an idle feed that failed: ${message}` }),
    )
  },
  status: async () => node.status(),
  transferLeadership: async (to) => void (await node.transferLeadership(to)),
  addMember: async (member) => void (await node.addMember(member)),
  removeMember: async (member) => void (await node.removeMember(member)),
  async write([counterKey, expected], writes, ttlMs) {
    const db = databaseOf(counterKey)
    const snapshot = db.snapshot({ track: true })
    try {
      const found = await versionOf(counterKey, await db.get(counterKey, { snapshot }))
      if (found !== expected) return { found, sizeBytes: 0 }
      const operations = []
      const allocate = allocatorFor(writes)
      for (const [key, version] of writes) {
        const expiry = ttlMs !== null && key.startsWith(EXPIRING) && { ttlMs }
        if (version === MISSING) operations.push({ type: 'del' as const, key })
        else operations.push({ type: 'put' as const, key, value: await valueOf([key, version], allocate), ...expiry })
      }
      await db.batch(operations, { ifUnchanged: snapshot })
      return {
        found,
        sizeBytes: operations.reduce((sum, each) => sum + (each.type === 'put' ? each.value.length : 0), 0),
      }
    } finally {
      await snapshot.close()
    }
  },
  async get(keys) {
    const values = await databaseOf(keys[0] ?? '').getMany([...keys])
    return await versionsOf(keys.map((key, at) => [key, values[at]] as const))
  },
  first: async (prefix) => versionsOf(await databases.main.iterator({ gte: prefix, lt: `${prefix}~`, limit: 1 }).all()),
  async scan() {
    iterator ??= databases.main.iterator()
    const entries = await iterator.nextv(PAGE_ENTRIES)
    if (entries.length === 0) {
      await iterator.close()
      iterator = null
    }
    return { page: await versionsOf(entries), sizeBytes: entries.reduce((sum, [, value]) => sum + value.length, 0) }
  },
  range: (prefix) => versionsOf(databaseOf(prefix).iterator({ gte: prefix, lt: `${prefix}~` })),
  async compactedSize(prefix) {
    await databaseOf(prefix).compactRange(prefix, `${prefix}~`)
    return await databaseOf(prefix).approximateSize(prefix, `${prefix}~`)
  },
  uploadCount: async () => machine.stats().uploads,
  async awaitUpload(entryCount) {
    while (machine.stats().uploads === 0) await sleep(UPLOAD_POLL_MS)
    const goal = node.status().lastApplied + entryCount
    while (node.status().lastApplied < goal) await sleep(UPLOAD_POLL_MS)
  },
  async startHistory(retentionBytes) {
    const db = await open('watched', { retentionBytes })
    return await db
      .snapshot()
      .cursor()
      .finally(() => db.close())
  },
  nextChange: (consumer, after) => feeds.next(consumer, after),
  closeFeed: (consumer) => feeds.close(consumer),
  idleIndex: async () => feeds.idleIndex(),
  backUp: (file) => pipeline(node.backup(), createWriteStream(file)),
  async restore(file) {
    await restoreBackup({ ...storageIn({ directory }), member: { id, address }, backup: createReadStream(file) })
  },
}

async function load<Module>(name: string): Promise<Module> {
  const file = createRequire(join(library, 'package.json')).resolve(name)
  // oxlint-disable-next-line helios/layers -- the command line chooses the library
  return (await import(pathToFileURL(file).href)) as Module
}

async function open(name: string, options: { retentionBytes?: number } = {}): Promise<Database> {
  const db = new ReplicatedLevel<string, Buffer>({ node, machine }, name, { valueEncoding: 'buffer', ...options })
  await db.open()
  return db
}

function databaseOf(key: string): Database {
  if (key.startsWith(WATCHED)) return databases.watched
  return key.startsWith(BULK) ? databases.bulk : databases.main
}

function logAt(level: string): (fields: object, message: string) => void {
  return (fields, message) => console.log(new Date().toISOString(), level, message, JSON.stringify(fields))
}

function send(message: MemberMessage): void {
  if (process.connected) process.send?.(message)
}

async function answer(request: Request): Promise<void> {
  try {
    const call = calls[request.type] as (...args: readonly unknown[]) => Promise<unknown>
    send({ type: 'result', call: request.call, value: await call(...request.args) })
  } catch (error) {
    const { code = 'ERROR', message = '', outcome = 'unknown', retryable = false } = error as Partial<CallFailure>
    send({ type: 'failure', call: request.call, error: { code, message, outcome, retryable } })
  }
}

/** A member has one address for all its peers, so the proxy of a single link can be chosen only when it is dialed. */
function dialThroughProxies(): void {
  const connect = Reflect.get(Socket.prototype, 'connect') as (...args: unknown[]) => Socket
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    const [options] = args.flat() as [{ port: number }]
    options.port = proxyPorts[options.port] ?? options.port
    return connect.apply(this, args)
  }
}

dialThroughProxies()
process.on('message', (request: Request) => void answer(request))
process.on('disconnect', () => process.exit(1))
