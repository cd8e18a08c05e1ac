// A cluster of five processes, with helpers to find its leader. Every wait polls for a condition; bounded waits report
// whether it was met.
import { fileURLToPath } from 'node:url'
import { NodeProcess } from '../../support/node-process.mjs'
import { poll } from '../../../support/poll.mjs'

const PROGRAM = fileURLToPath(new URL('./node.mjs', import.meta.url))
const POLL_MS = 5

/** The timings of every node at the start of a fault. */
export const TIMINGS = Object.freeze({ electionTimeoutMs: 300, heartbeatIntervalMs: 60 })

export class Cluster {
  processes

  constructor(directory) {
    this.processes = ['a', 'b', 'c', 'd', 'e'].map((id) => new NodeProcess({ id, directory, program: PROGRAM }))
  }

  get suspendable() {
    return this.processes.find(isSuspendable)
  }

  async start() {
    await Promise.all(this.processes.map((each) => each.listen()))
    this.bootstrap = this.processes.map(({ id, address }) => ({ id, address }))
    await Promise.all(this.processes.map((each) => this.#run(each, TIMINGS)))
  }

  /** Restarts a killed process with the given timings. */
  async restart(process, timings) {
    await process.listen()
    await this.#run(process, timings)
  }

  others(...processes) {
    return this.processes.filter((each) => !processes.includes(each))
  }

  /** Returns the leader of the highest term among the responding nodes, or undefined if there is none. */
  async leader(among = this.processes, isLeader = () => true) {
    const asked = among.filter(({ isUp, isStopped }) => isUp && !isStopped)
    const answers = await Promise.all(asked.map((process) => statusOf(process)))
    const newest = Math.max(...answers.map(({ currentTerm }) => currentTerm))
    const isIt = (status) => status.role === 'leader' && status.currentTerm === newest && isLeader(status)
    return answers.find(isIt)?.process
  }

  /** Resolves with the leader once it holds a lease, and so serves reads without a heartbeat round. */
  async leaseholder() {
    return await settled(() => this.leader(this.processes, holdsLease))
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

  end() {
    for (const each of this.processes) each.end()
  }

  async #run(process, timings) {
    await process.run({ bootstrap: this.bootstrap, timings, isSuspendable: isSuspendable(process) })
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
