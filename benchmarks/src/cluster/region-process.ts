// A member of `bench:peers --regions`: a bare RaftNode, or `openCluster` with a map or a ReplicatedLevel, each with
// `walStorage`. It answers each line of JSON on stdin with a line on stdout, and exits when stdin ends or a request fails.
// benchmarks/peers/etcd-regions answers the same requests for etcd.
import { createInterface } from 'node:readline'
import type { RaftNode as RaftNodeInstance } from 'helios-raft'
import { closedLoop, type Load } from '../measure/load.js'
import { randomPayloads } from '../measure/payloads.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'
import { Counter } from './counter.js'
import { reachSteadyState } from './member.js'

const { bytesCodec, consoleLogger, RaftNode } = await importFrom(THIS_CHECKOUT, '.')
const { LevelState, ReplicatedLevel } = await importFrom(THIS_CHECKOUT, './abstract-level')
const { openCluster } = await importFrom(THIS_CHECKOUT, './cluster')
const { TcpTransport } = await importFrom(THIS_CHECKOUT, './tcp')
const { walStorage } = await importFrom(THIS_CHECKOUT, './wal')

export interface Timings {
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
}

/** The command-line argument of the process. */
export interface RegionProcessOptions {
  readonly layer: 'RaftNode' | 'map' | 'level'
  readonly id: string
  /** The address of each member's relay. */
  readonly members: Readonly<Record<string, string>>
  readonly listen: string
  readonly directory: string
  readonly timings: Timings
}

export interface RegionLoad {
  readonly operation: 'write' | 'read'
  readonly callers: number
  readonly seconds: number
  readonly bytes: number
  /** The number of keys that writes cycle through. Each load of a request has its own keys. */
  readonly keys: number
  readonly pauseMs: number
}

export type RegionRequest =
  /** Runs the loads concurrently, and replies with the result of each. */
  | { readonly type: 'run'; readonly loads: readonly RegionLoad[] }
  /** Waits until the member has caught up, and replies with its term. */
  | { readonly type: 'catch-up' }
  /** Makes the member the leader. */
  | { readonly type: 'lead' }
  /** Brings the cluster to the state that it would have after a long time under load. */
  | { readonly type: 'prepare' }
  /** Discards the old values of keys, which only etcd keeps. */
  | { readonly type: 'compact' }

interface Member {
  readonly node: Pick<RaftNodeInstance, 'id' | 'isLeader' | 'status' | 'transferLeadership'>
  /** `space` is the name of a map, or the prefix of the key in the one database. */
  write(place: { readonly space: string; readonly key: string }, value: Uint8Array): Promise<unknown>
  /** A linearizable read. */
  read(options?: { readonly timeoutMs: number }): Promise<unknown>
  prepare(): Promise<void>
}

const CATCH_UP = { timeoutMs: 60_000 }
const logger = consoleLogger('warn')

async function openNode({ id, members, listen, directory, timings }: RegionProcessOptions): Promise<Member> {
  const node = new RaftNode({
    id,
    logger,
    ...timings,
    ...walStorage({ directory }),
    bootstrap: Object.entries(members).map(([member, address]) => ({ id: member, address })),
    transport: new TcpTransport({ listen }),
    stateMachine: new Counter(),
    codec: bytesCodec,
  })
  await node.start()
  return {
    node,
    write: (_, value) => node.propose(value),
    read: (options) => node.read(() => 1, { ...options, consistency: 'linearizable' }),
    async prepare() {},
  }
}

async function openLayer({ layer, timings, ...place }: RegionProcessOptions): Promise<Member> {
  const states = layer === 'level' ? { data: new LevelState() } : {}
  const cluster = await openCluster({ ...place, states, node: { logger, ...timings } })
  const encodings = { valueEncoding: 'buffer' }
  const db =
    layer === 'level' ? new ReplicatedLevel<string, Uint8Array>(cluster.state('data'), 'bench', encodings) : null
  const maps: Record<string, ReturnType<typeof cluster.map>> = {}
  return {
    node: cluster.node,
    write: ({ space, key }, value) =>
      db === null ? (maps[space] ??= cluster.map(space)).set(key, value) : db.put(`${space}/${key}`, value),
    // A map is read locally, so `sync` is all that a linearizable read waits for.
    read: (options) => cluster.sync(options),
    prepare: () => reachSteadyState(cluster, THIS_CHECKOUT),
  }
}

function run({ operation, bytes, keys, ...load }: RegionLoad, position: number): Promise<Load> {
  if (operation === 'read') return closedLoop({ ...load, call: () => member.read() })
  const space = `load-${position}`
  const value = randomPayloads(bytes)
  let count = 0
  return closedLoop({ ...load, call: () => member.write({ space, key: String(count++ % keys) }, value()) })
}

async function answer(request: RegionRequest): Promise<unknown> {
  const { node } = member
  switch (request.type) {
    case 'run':
      return Promise.all(request.loads.map(run))
    case 'catch-up':
      await member.read(CATCH_UP)
      return node.status().currentTerm
    case 'lead':
      return node.isLeader ? null : node.transferLeadership(node.id)
    case 'prepare':
      return member.prepare()
    case 'compact':
      return null
  }
}

const options = JSON.parse(process.argv[2] ?? '') as RegionProcessOptions
const member = await (options.layer === 'RaftNode' ? openNode(options) : openLayer(options))

console.log('ready')
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify((await answer(JSON.parse(line) as RegionRequest)) ?? null))
}
process.exit(0)
