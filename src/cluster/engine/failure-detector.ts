// Records when each process last sent a heartbeat, on this node's own clock, and proposes to declare dead any process
// that has been silent too long. Only the leader proposes this, and the entry takes effect only if no heartbeat arrived
// in the meantime.
import type { Leadership } from '../../node/api/running.js'
import type { LivenessOptions } from './liveness.js'
import type { Incarnation } from '../state/part.js'
import type { ProcessAnswer, ProcessRecord } from '../state/processes.js'
import { Waiters } from './waiters.js'

/**
 * Grace period that a new leader gives each process, as a fraction of its `aliveMs`: no heartbeat could be committed
 * while there was no leader.
 */
const GRACE = 1 / 2
/** Longest and shortest interval between checks, as fractions of `aliveMs`. New processes are discovered by a check. */
const LONGEST_PAUSE = 1 / 4
const SHORTEST_PAUSE = 1 / 100
/** A check that is late by more than this fraction of `aliveMs` means that the leader itself was stalled. */
const LATE = 1 / 10

export class FailureDetector {
  readonly #options: LivenessOptions
  readonly #waiters: Waiters
  readonly #heardAt = new Map<Incarnation, number>()
  /** Stops the detector. Call it when the cluster closes. */
  readonly stop: () => void

  constructor(options: LivenessOptions) {
    const { node, clock, state } = options
    this.#options = options
    this.#waiters = new Waiters(clock)
    state.events.on('heard', (process) => void this.#heardAt.set(process, clock.now()))
    state.events.on('ended', (process) => void this.#heardAt.delete(process))
    state.events.on('restored', () => this.#heardAt.clear())
    this.stop = node.onLeadership((leadership) => this.#watch(leadership))
  }

  async #watch(leadership: Leadership): Promise<void> {
    const { node, clock, state, rules, aliveMs } = this.#options
    let since = clock.now()
    while (!leadership.signal.aborted) {
      // No heartbeat is accepted while states differ, so the grace period begins when they agree again.
      if (node.status().comparison === 'contradicted') since = clock.now()
      let next = clock.now() + aliveMs * LONGEST_PAUSE
      const silent: ProcessRecord[] = []
      for (const record of state.processes.all()) {
        const heardAt = this.#heardAtOf(record.process)
        const graceUntil = since + record.aliveMs * GRACE
        const now = clock.now()
        if (now >= graceUntil && rules.isSilent({ heardAt, now, aliveMs: record.aliveMs })) silent.push(record)
        else next = Math.min(next, Math.max(graceUntil, heardAt + record.aliveMs))
      }
      await Promise.all(silent.map((record) => this.#declareDead(record, leadership)))
      const pauseMs = Math.max(aliveMs * SHORTEST_PAUSE, next - clock.now())
      const dueAt = clock.now() + pauseMs
      await this.#waiters.pause(pauseMs, leadership.signal)
      const lateMs = clock.now() - dueAt
      if (lateMs <= aliveMs * LATE) continue
      since += lateMs
      this.#discountStall(lateMs)
    }
  }

  /** Credits every process with the time that this leader was stalled, since it couldn't receive heartbeats then. */
  #discountStall(stalledMs: number): void {
    const now = this.#options.clock.now()
    for (const [process, heardAt] of this.#heardAt) this.#heardAt.set(process, Math.min(now, heardAt + stalledMs))
  }

  /**
   * Returns the time of the process's last heartbeat. A process restored from a snapshot counts as heard now, which is
   * safe: a later time only delays its expiry.
   */
  #heardAtOf(process: Incarnation): number {
    return this.#heardAt.getOrInsertComputed(process, () => this.#options.clock.now())
  }

  async #declareDead({ id, process, beats, aliveMs }: ProcessRecord, { term, signal }: Leadership): Promise<void> {
    const { node, logger, wrap } = this.#options
    const command = wrap(['processes', { type: 'silent', process, beats }])
    // Ignore a failed proposal: this leader or its successor will try again to declare the process dead.
    const applied = await node.propose(command, { ifTerm: term, signal, timeoutMs: aliveMs }).catch(() => null)
    // The `silent` command has no effect if a heartbeat of the process was committed before it. A leader whose state
    // machine is stalled can't know that in advance, so check the result.
    if ((applied?.result as ProcessAnswer | undefined)?.type !== 'ended') return
    logger.warn(
      { node: node.id, process: id, aliveMs },
      'A process was silent for too long: its locks, roles and jobs are reassigned. It has ended, is cut off, or its disk or state machine hangs. If a signal killed it, signals: true or close() avoids this delay',
    )
  }
}
