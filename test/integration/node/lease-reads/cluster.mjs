// A cluster of five processes, with helpers to find its leader. Every wait polls for a condition; bounded waits report
// whether it was met.
import { fileURLToPath } from 'node:url'
import { ForkedCluster } from '../../support/forked-cluster.mjs'
import { NodeProcess } from '../../support/node-process.mjs'
import { poll } from '../../../support/poll.mjs'

const PROGRAM = fileURLToPath(new URL('./node.mjs', import.meta.url))
const POLL_MS = 5

/** The timings of every node at the start of a fault. */
export const TIMINGS = Object.freeze({ electionTimeoutMs: 300, heartbeatIntervalMs: 60 })

export class Cluster extends ForkedCluster {
  constructor(directory) {
    const processes = ['a', 'b', 'c', 'd', 'e'].map((id) => new NodeProcess({ id, directory, program: PROGRAM }))
    super(processes, { settings: { timings: TIMINGS } })
  }

  get suspendable() {
    return this.processes.find(isSuspendable)
  }

  run(process, settings) {
    return super.run(process, { ...settings, isSuspendable: isSuspendable(process) })
  }

  others(...processes) {
    return this.processes.filter((each) => !processes.includes(each))
  }

  /** Returns the leader of the highest term among the responding nodes, or undefined if there is none. */
  async findLeader(among = this.processes, isLeader = () => true) {
    const asked = among.filter(({ isUp, isStopped }) => isUp && !isStopped)
    const answers = await Promise.all(asked.map((process) => statusOf(process)))
    const newest = Math.max(...answers.map(({ currentTerm }) => currentTerm))
    const isIt = (status) => status.role === 'leader' && status.currentTerm === newest && isLeader(status)
    return answers.find(isIt)?.process
  }

  /** Resolves with the leader once it holds a lease, and so serves reads without a heartbeat round. */
  async leaseholder() {
    return await settled(() => this.findLeader(this.processes, holdsLease))
  }

  async reconfigure(processes, timings) {
    await Promise.all(processes.map((each) => each.ask('reconfigure', { timings })))
  }

  /**
   * Drops messages with a term above `aboveTerm` between the two sides. Only `side` is configured, because the other
   * may be paused.
   */
  async cut(side, from, aboveTerm = -1) {
    await Promise.all(side.map((each) => each.ask('cut', { peers: from.map(({ id }) => id), aboveTerm })))
  }

  async heal() {
    for (const each of this.processes) if (each.isStopped) each.sigcont()
    await this.cut(this.processes, [])
    await this.reconfigure(this.processes, TIMINGS)
  }
}

/** The monotonic clock of this node doesn't advance while it is suspended. */
function isSuspendable({ id }) {
  return id === 'e'
}

/** Polls until `ask` returns a truthy value. */
export function settled(ask) {
  return poll(ask, { intervalMs: POLL_MS, retryOnError: false })
}

/** Polls until `ask` returns a truthy value; resolves with null on timeout. */
export async function settledWithin(limitMs, ask) {
  const endsAt = performance.now() + limitMs
  let answer
  await settled(async () => {
    answer = await ask()
    return answer || performance.now() >= endsAt
  })
  return answer || null
}

/** Returns the status of a process, or a placeholder if it was killed. */
export async function statusOf(process) {
  const gone = { role: 'gone', currentTerm: 0, leaseRemainingMs: 0 }
  return { process, ...(await process.ask('status').catch(() => gone)) }
}

/** Returns whether a status shows a valid lease. */
export function holdsLease({ leaseRemainingMs }) {
  return leaseRemainingMs > 0
}
