// The application process of the queue benchmark: it adds and runs jobs of 200 bytes. The other members of the cluster
// run this program too, but neither add nor run jobs.
import { setTimeout as wait } from 'node:timers/promises'
import type { Cluster } from 'helios-raft/cluster'
import { openMember, reachSteadyState } from '../cluster/member.js'
import { serveCalls } from '../cluster/serve-calls.js'
import { countedLoop } from '../measure/load.js'
import { randomTexts } from '../measure/payloads.js'
import { Latencies, type Measured } from '../measure/samples.js'
import { type JobQueue, openQueue } from './queues.js'
import type { Connection } from './systems.js'

/** The request and reply types of each IPC call to a process of the queue benchmark. */
export interface QueueCalls {
  /** Opens the queue. In a cluster of three, this process runs as a follower, as most application processes do. */
  readonly open: [request: Connection, reply: null]
  /** Opens a member of the cluster that neither adds nor runs jobs. */
  readonly join: [request: Connection, reply: null]
  readonly reachSteadyState: [request: Connection, reply: null]
  readonly add: [request: { readonly callers: number; readonly count: number }, reply: Measured]
  /** Runs the `count` waiting jobs, and replies with the throughput in jobs per second. */
  readonly drain: [request: { readonly count: number }, reply: number]
  /** Adds jobs one at a time, and measures the time from each `add` until that job starts. */
  readonly addAndRun: [request: { readonly count: number; readonly pauseMs: number }, reply: Measured]
  /** Adds jobs in bulk, then forces a garbage collection. */
  readonly fill: [request: { readonly count: number }, reply: null]
  /** Starts a worker that is never stopped. */
  readonly work: [request: object, reply: null]
}

const CONCURRENCY = 50
const BULK = 500
const nextText = randomTexts(190)
const nextData = () => ({ text: nextText() })

let queue: JobQueue
let cluster: Cluster | undefined

/**
 * Transfers leadership away if this process is the leader. Called before each load, because a busy machine may have
 * caused an election.
 */
async function follow(): Promise<void> {
  if (cluster?.node.isLeader === true && cluster.node.status().peers.length > 0) await cluster.node.transferLeadership()
}

async function drain({ count }: QueueCalls['drain'][0]): Promise<number> {
  let started = 0
  let beganMs = 0
  let stop = async (): Promise<void> => {}
  await new Promise<void>((resolve) => {
    stop = queue.work(async () => {
      // Timing begins with the first job, so that the time the worker takes to connect isn't counted.
      if (started === 0) beganMs = performance.now()
      started += 1
      if (started === count) resolve()
    }, CONCURRENCY)
  })
  const perSecond = (count * 1_000) / (performance.now() - beganMs)
  await stop()
  const left = await queue.unfinished()
  if (left > 0) throw new Error(`${left} of ${count} jobs are unfinished after the worker has stopped`)
  return perSecond
}

async function addAndRun({ count, pauseMs }: QueueCalls['addAndRun'][0]): Promise<Measured> {
  const latencies = new Latencies()
  const beganMs = performance.now()
  let onStart = (): void => {}
  const stop = queue.work(async () => onStart(), CONCURRENCY)
  const call = async (): Promise<void> => {
    if (pauseMs > 0) await wait(pauseMs)
    const addedMs = performance.now()
    const started = new Promise<void>((resolve) => {
      onStart = () => resolve(latencies.record(addedMs))
    })
    await Promise.all([queue.add(nextData()), started])
  }
  await countedLoop({ callers: 1, count, call })
  await stop()
  return latencies.measured(performance.now() - beganMs)
}

const calls: { readonly [C in keyof QueueCalls]: (request: QueueCalls[C][0]) => Promise<unknown> } = {
  async open(connection) {
    ;({ queue, cluster } = await openQueue(connection, console.error))
    await follow()
    await queue.unfinished()
  },
  async join({ checkout, store }) {
    if ('cluster' in store) await openMember(checkout, store.cluster)
  },
  async reachSteadyState({ checkout }) {
    if (cluster !== undefined) await reachSteadyState(cluster, checkout)
  },
  add: (load) => follow().then(() => countedLoop({ ...load, call: () => queue.add(nextData()) })),
  drain: (load) => follow().then(() => drain(load)),
  addAndRun: (load) => follow().then(() => addAndRun(load)),
  async fill({ count }) {
    for (let left = count; left > 0; left -= BULK) {
      await queue.addMany(Array.from({ length: Math.min(left, BULK) }, nextData))
    }
    globalThis.gc?.()
  },
  async work() {
    queue.work(async () => {}, CONCURRENCY)
    await queue.add(nextData())
  },
}

serveCalls(calls)
