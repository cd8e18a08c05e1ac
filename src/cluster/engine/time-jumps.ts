// Detects forward jumps in log time (the replicated clock in log entries) that the local clock didn't observe. A jump
// can happen when a node starts, immediately becomes leader, and sets log time from a wall clock that is ahead. The
// claims on `once` jobs then expire early, and this process must not claim those jobs again. Nothing here is
// replicated.
import type { Clock } from '../../interfaces/clock.js'
import type { ClusterState } from '../state/cluster-state.js'
import type { Incarnation } from '../state/part.js'

/**
 * Maximum number of clock jumps remembered. Dropping the oldest is safe, because each new jump's record includes the
 * jobs affected by earlier jumps.
 */
const MAX_JUMPS = 8

interface TakenJob {
  /**
   * When the job's claim really expires: its expiry on the replicated clock, extended by the size of the clock jump.
   */
  readonly until: number
  readonly token: number
}

interface Jump {
  /** The claims on `once` jobs that this clock jump would cut short, by job key. */
  readonly jobs: Map<string, TakenJob>
  readonly lastUntil: number
  /**
   * The processes that were alive before the clock jump. If none of them sends another heartbeat before its
   * registration ends, the whole cluster was down. The jump is then accepted as real, because only wall clocks can
   * measure that downtime.
   */
  readonly witnesses: ReadonlySet<Incarnation>
  hasSurvivor: boolean
}

interface TimeJumpsOptions {
  readonly state: ClusterState
  readonly clock: Clock
  readonly aliveMs: number
  /** Called when `isTaken` may now have a definite answer for a job for which it returned undefined. */
  readonly onKnown: () => void
}

/** Tracks jumps of the replicated clock. Create it before the node applies any entries. */
export class TimeJumps {
  readonly #options: TimeJumpsOptions
  #jumps: readonly Jump[] = []
  /**
   * Offset of the replicated clock (log time) from this process's clock, measured when the last heartbeat of any
   * process was applied.
   */
  #aheadMs = 0

  constructor(options: TimeJumpsOptions) {
    this.#options = options
    const { events } = options.state
    events.on('gap', (timestamp) => this.#onGap(timestamp))
    events.on('heard', (process) => {
      this.#setClock()
      for (const jump of this.#jumps) jump.hasSurvivor ||= jump.witnesses.has(process)
      this.#review()
    })
    events.on('withdrawn', (key, token) => {
      for (const { jobs } of this.#jumps) if (jobs.get(key)?.token === token) jobs.delete(key)
      this.#review()
    })
    events.on('ended', () => this.#review())
    events.on('restored', () => {
      this.#setClock()
      this.#review()
    })
  }

  /**
   * Returns whether the claim on a `once` job has expired only because the replicated clock jumped. Returns undefined
   * while that is unknown: until a process that was alive before the jump sends a heartbeat, or all such processes have
   * ended.
   * @param ownToken - token of the caller's own claim, which is ignored so that a jump right after that claim doesn't
   * block the caller
   */
  isTaken(key: string, ownToken?: number): boolean | undefined {
    const jumps = this.#jumps.filter(({ jobs }) => {
      const job = jobs.get(key)
      return job !== undefined && job.token !== ownToken && job.until > this.#logTime
    })
    if (jumps.length === 0) return false
    return jumps.some(({ hasSurvivor }) => hasSurvivor) || undefined
  }

  /** An estimate of the replicated clock's current value, based on the local clock and so unaffected by a new jump. */
  get #logTime(): number {
    const { state, clock } = this.#options
    return Math.max(state.logTime, clock.now() + this.#aheadMs)
  }

  #setClock(): void {
    const { state, clock } = this.#options
    this.#aheadMs = state.logTime - clock.now()
  }

  #onGap(timestamp: number): void {
    const { state, clock, aliveMs } = this.#options
    const { parts, processes } = state
    const jumpMs = timestamp - this.#logTime
    // Don't treat a short gap between entry timestamps as a clock jump. Such gaps are normal between heartbeats, and
    // only look like jumps when a process replays its log, because no local time passes then.
    if (jumpMs <= aliveMs) return
    const jobs = new Map<string, TakenJob>()
    let lastUntil = 0
    const taken = parts.orders.save().map((order) => [order.key, order] as const)
    for (const [key, { until, token }] of [...taken, ...this.#jumps.flatMap((jump) => [...jump.jobs])]) {
      if (until + jumpMs <= Math.max(timestamp, jobs.get(key)?.until ?? 0)) continue
      jobs.set(key, { until: until + jumpMs, token })
      lastUntil = Math.max(lastUntil, until + jumpMs)
    }
    this.#aheadMs = timestamp - clock.now()
    const witnesses = new Set([...processes.all()].map(({ process }) => process))
    this.#jumps = [...this.#jumps, { jobs, lastUntil, witnesses, hasSurvivor: false }].slice(-MAX_JUMPS)
  }

  #review(): void {
    if (this.#jumps.length === 0) return
    const { state, onKnown } = this.#options
    const isAlive = (process: Incarnation): boolean => state.processes.get(process) !== undefined
    this.#jumps = this.#jumps.filter(
      ({ lastUntil, hasSurvivor, witnesses }) =>
        lastUntil > state.logTime && (hasSurvivor || [...witnesses].some(isAlive)),
    )
    onKnown()
  }
}
