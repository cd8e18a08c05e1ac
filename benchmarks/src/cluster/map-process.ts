// A process that calls `openCluster` and writes to a map, as an application would. It can close and reopen the cluster,
// and so rejoin with a warm JIT. It exits when its parent does.
import { setTimeout as wait } from 'node:timers/promises'
import type { Cluster, ClusterOptions } from 'helios-raft/cluster'
import { closedLoop, countedLoop, type Load } from '../measure/load.js'
import { randomTexts } from '../measure/payloads.js'
import { openMember, reachSteadyState } from './member.js'
import { serveCalls } from './serve-calls.js'

/** Request and reply of each call. */
export interface MapCalls {
  /** Resolves when the process has caught up. */
  readonly open: [request: Pick<ClusterOptions, 'id' | 'members' | 'join' | 'directory'>, reply: null]
  /** Makes this process the leader. */
  readonly lead: [request: object, reply: null]
  readonly reachSteadyState: [request: object, reply: null]
  /** Makes `count` writes, one at a time. */
  readonly warmUp: [request: { readonly count: number; readonly commandBytes: number }, reply: unknown]
  readonly load: [request: Writes, reply: Written]
  readonly close: [request: object, reply: null]
}

interface Writes {
  readonly callers: number
  readonly seconds: number
  readonly commandBytes: number
}

export interface Written {
  readonly load: Load
  /** CPU time of this process until all writes were replicated to every member. */
  readonly cpuUs: number
  /** Time from the end of the load until all members had caught up. */
  readonly lagMs: number
  /** Number of non-voting members at the end. */
  readonly learners: number
}

/** Kept small, so that a joining process has little state to fetch. */
const KEYS = 100
const POLL_MS = 5

const { checkout } = JSON.parse(process.argv[2] ?? '') as { checkout: string }
let cluster: Cluster

function createWriter(commandBytes: number): () => Promise<unknown> {
  const map = cluster.map('values')
  const value = randomTexts(commandBytes)
  let count = 0
  return () => map.set(String(count++ % KEYS), value())
}

async function load({ callers, seconds, commandBytes }: Writes): Promise<Written> {
  const call = createWriter(commandBytes)
  const before = process.cpuUsage()
  const measured = await closedLoop({ callers, seconds, call })
  const endedAt = performance.now()
  const { commitIndex } = cluster.node.status()
  // Wait for slow members, because catching them up is part of the cost of these writes.
  while (cluster.node.status().peers.some(({ matchIndex, silent }) => matchIndex < commitIndex && !silent)) {
    await wait(POLL_MS)
  }
  const { user, system } = process.cpuUsage(before)
  const { role, configuration } = cluster.node.status()
  if (role !== 'leader') throw new Error('another process has become the leader: the machine is too busy')
  const learners = configuration.members.filter(({ suffrage }) => suffrage === 'learner').length
  const lagMs = performance.now() - endedAt
  // Take a snapshot, so that the next process to join doesn't have to replay these writes.
  await cluster.node.takeSnapshot()
  return { load: measured, cpuUs: user + system, lagMs, learners }
}

const calls: { readonly [C in keyof MapCalls]: (request: MapCalls[C][0]) => Promise<unknown> } = {
  async open(options) {
    cluster = await openMember(checkout, options)
  },
  async lead() {
    if (!cluster.node.isLeader) await cluster.node.transferLeadership(cluster.node.id)
  },
  reachSteadyState: () => reachSteadyState(cluster, checkout),
  warmUp: ({ count, commandBytes }) => countedLoop({ callers: 1, count, call: createWriter(commandBytes) }),
  load,
  close: () => cluster.close({ leave: true }),
}

serveCalls(calls)
