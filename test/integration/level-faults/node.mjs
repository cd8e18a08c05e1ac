// One node of `npm run crash -- --level-faults`, in a child process that is controlled over IPC. Its clients share one
// ReplicatedLevel, so their calls may share log entries and read barriers. The process exits with 1 if the node logs an
// error.
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { TcpTransport } from 'helios-raft/tcp'
import { CRASH_STORES } from '../../tools/dist/crash/crash-stores.js'
import { answerCalls } from '../support/answer-calls.mjs'
import { updated } from './model.mjs'

/** Retain few log entries, so that a node that was down for long needs a snapshot. */
const NODE = { electionTimeoutMs: 400, heartbeatIntervalMs: 50, snapshot: { everyEntries: 25, trailingEntries: 50 } }
/**
 * The call timeout: longer than an election, so that some calls survive a fault, but short enough that others time out.
 */
const CALL_TIMEOUT_MS = 1_500
/** A long `aliveMs`, so that no member is removed however long its restart takes. */
const ALIVE_MS = 600_000
/** Too much for one log entry. No operation reads these keys. */
const FILLER = ['x', 'y', 'z'].map((key) => ({ type: 'put', key, value: key.repeat(400_000) }))

class PartitionedTransport extends TcpTransport {
  /** The ids of the nodes to which all messages are dropped. */
  unreachable = []

  send(to, message) {
    if (!this.unreachable.includes(to.id)) super.send(to, message)
  }
}

/** For each client, the snapshot that its next conditional write depends on. */
const snapshots = new Map()
let transport
let node
let db
let installedCount = 0

const logger = {
  debug() {},
  // Count installed snapshots from the log output, because an event listener would miss those during `openCluster`.
  info(_, message) {
    if (message === 'Snapshot installed') installedCount += 1
  },
  warn() {},
  // Fail on any logged error, because no injected fault should cause one. Some errors, such as a damaged folder, would
  // be invisible to the clients.
  error: (fields, message) => fail(`${message}: ${JSON.stringify(fields)}`),
}

/** Runs each operation of model.mjs on the real database. */
const OPERATIONS = {
  get: async ({ group, key }) => (await db.get(group + key)) ?? null,
  expiringGet: (input) => OPERATIONS.get(input),
  put: ({ group, key, value, ttlMs }) => db.put(group + key, value, { ttlMs }).then(() => true),
  del: ({ group, key }) => db.del(group + key).then(() => true),
  batch: (input) => db.batch(batchOf(input)).then(() => true),
  // The filler puts the first write in another log entry than the rest.
  largeBatch: (input) => db.batch(batchOf(input).toSpliced(1, 0, ...FILLER)).then(() => true),
  update: ({ group, key, value }) => db.update(group + key, (previous) => updated(previous, value)),
  range: (input) => readRange(input, { reverse: false }),
  reverseRange: (input) => readRange(input, { reverse: true }),
  async snapshot({ group, keys }, client) {
    await snapshots.get(client)?.close()
    const snapshot = db.snapshot({ track: true })
    snapshots.set(client, snapshot)
    // Read the keys sequentially, so that writes can be applied between the reads.
    const values = []
    for (const key of keys) values.push((await db.get(group + key, { snapshot })) ?? null)
    return values
  },
  async conditional(input, client) {
    try {
      await db.batch(batchOf(input), { ifUnchanged: snapshots.get(client) })
      return true
    } catch (error) {
      if (error.code === 'LEVEL_CONFLICT') return false
      throw error
    }
  },
}

function batchOf({ group, writes }) {
  return Object.entries(writes).map(([key, value]) =>
    value === null ? { type: 'del', key: group + key } : { type: 'put', key: group + key, value },
  )
}

async function readRange({ group, range: { limit, ...bounds } }, { reverse }) {
  const range = Object.fromEntries(Object.entries(bounds).map(([bound, key]) => [bound, group + key]))
  const entries = []
  for await (const [key, value] of db.iterator({ ...range, limit, reverse })) {
    entries.push([key.replace(group, ''), value])
  }
  return entries
}

function fail(text) {
  console.error(`node at ${transport.address}: ${text}`)
  process.exit(1)
}

answerCalls({
  async listen({ listen }) {
    transport = new PartitionedTransport({ listen })
    return await transport.listen()
  },
  async start({ id, directory, store, members, consistency }) {
    const storage = store === 'wal' ? { directory } : { storage: CRASH_STORES[store](directory) }
    const options = { id, members, transport, aliveMs: ALIVE_MS, node: { ...NODE, logger }, ...storage }
    const cluster = await openCluster({ ...options, states: { data: new LevelState() } })
    node = cluster.node
    db = new ReplicatedLevel(cluster.state('data'), 'test', { consistency, timeoutMs: CALL_TIMEOUT_MS })
    await db.open()
  },
  operate: ({ input, client }) => OPERATIONS[input.type](input, client),
  async disconnect({ ids }) {
    transport.unreachable = ids
  },
  async status() {
    const { role, firstIndex, lastIndex } = node.status()
    return { role, firstIndex, lastIndex }
  },
  /** Returns how many snapshots were installed since the last call. */
  async takeInstalledCount() {
    const count = installedCount
    installedCount = 0
    return count
  },
})
