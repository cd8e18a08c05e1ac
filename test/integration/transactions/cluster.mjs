// Three processes of the bank under the load of its callers. A process that exits by itself ends the cluster.
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { ForkedCluster } from '../support/forked-cluster.mjs'
import { NodeProcess } from '../support/node-process.mjs'
import { ROOT } from '../upgrade/release.mjs'
import { CALLER_COUNT, Callers } from './callers.mjs'
import { violationsOf } from './history.mjs'

const PROGRAM = fileURLToPath(new URL('./node.mjs', import.meta.url))
/** Only a stalled cluster takes this long, even on a slow machine. */
const PATIENCE_MS = 60_000
const SETTINGS = {
  electionTimeoutMs: 300,
  heartbeatIntervalMs: 60,
  // A short log, so that a member that was down often needs a snapshot, also with its own calls pending.
  snapshot: { everyEntries: 200, trailingEntries: 20 },
  timeoutMs: PATIENCE_MS,
}
/** One fault can spoil thousands of calls. */
const MAX_PROBLEMS = 20

export class BankCluster extends ForkedCluster {
  /** The number of snapshots that the members have taken, and that they have installed from a leader. */
  snapshots = { local: 0, leader: 0 }
  callers
  #work

  /**
   * @param program - a name in `PROGRAMS` of bank.mjs
   * @param release - the folder of the library's build
   */
  constructor({ directory, store, program, release = ROOT, seed = 1n }) {
    const processOf = (id) => new NodeProcess({ id, directory, program: PROGRAM, args: [release, program] })
    const polling = { timeoutMs: PATIENCE_MS, intervalMs: 20, pause: (ms) => this.pause(ms) }
    super(['a', 'b', 'c'].map(processOf), { settings: { ...SETTINGS, store }, polling, exitsOnlyByKill: true })
    this.callers = new Callers(this.processes, new SimulationRandom(seed))
  }

  /** Bootstraps the cluster and starts the callers. */
  async bootstrap() {
    await super.bootstrap()
    this.#work = this.callers.work()
    // The next wait reports the error.
    this.#work.catch(() => {})
    await this.newAnswers()
  }

  async run(process, settings) {
    process.incarnation.on('message', ({ snapshotOrigin }) => {
      if (snapshotOrigin !== undefined) this.snapshots[snapshotOrigin] += 1
    })
    await super.run(process, settings)
  }

  /** Stops a process gracefully, and restarts it on the same disk with other code. */
  async change(process, { program, release = ROOT }) {
    await process.stop()
    process.args = [release, program]
    await this.start(process)
  }

  /** Rejects as soon as a caller fails. */
  async pause(ms) {
    await Promise.race([this.#work, pause(ms)])
  }

  /** Resolves when calls that began after this one have been acknowledged. Each caller has only one in flight. */
  async newAnswers() {
    const goal = this.callers.acknowledged + 2 * CALLER_COUNT
    await this.until('acknowledged calls', () => this.callers.acknowledged >= goal)
  }

  /** Lets the callers finish, and returns the figures of the run and its violations. */
  async finish() {
    const { callers } = this
    await this.newAnswers()
    callers.end()
    await this.#work
    const states = await this.#settledStates()
    const problems = [...callers.problems, ...violationsOf(callers.calls, states)]
    const count = (isCounted) => callers.calls.filter(isCounted).length
    const figures = {
      writes: count(({ answer }) => answer !== undefined && !answer.isOverdrawn),
      threw: count(({ answer }) => answer?.isOverdrawn),
      rejected: count(({ answer, mayTakeEffect }) => answer === undefined && !mayTakeEffect),
      unknown: count(({ answer, mayTakeEffect }) => answer === undefined && mayTakeEffect),
      ...callers.counts,
      snapshots: this.snapshots.local,
      installed: this.snapshots.leader,
      longestGapMs: Math.round(callers.longestGapMs),
    }
    return { figures, problems: problems.slice(0, MAX_PROBLEMS), journal: states[0].journal }
  }

  end(reason) {
    this.callers.end()
    return super.end(reason)
  }

  /** A call with an unknown outcome may still take effect between two reads. */
  #settledStates() {
    return this.until('journals of equal length', async () => {
      const states = await Promise.all(this.processes.map((process) => process.ask('read', { timeoutMs: PATIENCE_MS })))
      return states.every(({ journal }) => journal.length === states[0].journal.length) && states
    })
  }
}
