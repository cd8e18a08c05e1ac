// Detects jumps in log time that the local clock didn't observe. A node that starts and immediately becomes leader sets
// log time from its wall clock. If that clock is ahead, the replicated state frees `once` jobs early, and this process
// must not claim them. Nothing here is replicated.
import type { Clock } from '../../interfaces/clock.js'
import type { ClusterState } from '../state/cluster-state.js'
import type { Incarnation } from '../state/part.js'

/** Maximum number of jumps remembered. Beyond that the oldest is dropped; later jumps have inherited its jobs. */
const MAX_JUMPS = 8

interface TakenJob {
  /** The log time at which the claim expires if the jump is discounted. */
  readonly until: number
  readonly token: number
}

interface Jump {
  /** The claims that the jump affects, by job key. */
  readonly jobs: Map<string, TakenJob>
  readonly lastUntil: number
  /**
   * The processes that were alive before the jump. If they all end without another heartbeat, the whole cluster was
   * down, and only wall clocks know for how long.
   */
  readonly witnesses: ReadonlySet<Incarnation>
  hasSurvivor: boolean
}

interface TimeJumpsOptions {
  readonly state: ClusterState
  readonly clock: Clock
  readonly aliveMs: number
  /** Called when the result of `isTaken` may have become known. */
  readonly onKnown: () => void
}

/** Create this before the node applies any entries. */
export class TimeJumps {
  readonly #options: TimeJumpsOptions
  #jumps: readonly Jump[] = []
  /** Log time minus this process's clock, as of the last heartbeat from any process. */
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
   * Returns whether the job is free only because of a jump. Undefined until a process from before the jump sends a
   * heartbeat, or all of those have ended.
   * @param ownToken - token of the caller's own claim. A jump may directly follow that claim, which must not block
   * itself
   */
  isTaken(key: string, ownToken?: number): boolean | undefined {
    const jumps = this.#jumps.filter(({ jobs }) => {
      const job = jobs.get(key)
      return job !== undefined && job.token !== ownToken && job.until > this.#logTime
    })
    if (jumps.length === 0) return false
    return jumps.some(({ hasSurvivor }) => hasSurvivor) || undefined
  }

  /** The current log time, estimated as if there were no jump. */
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
    // Ignore short gaps: they occur between heartbeats, and a process that replays its log sees no time pass for them.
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
