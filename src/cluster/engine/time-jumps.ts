// Jumps of log time that no clock here has seen pass. A node that starts and leads at once sets log time to its wall clock, and if that
// is ahead, the replicated state frees jobs before their time. This process then doesn't ask for those. Nothing of it is replicated.
import type { Clock } from '../../interfaces/clock.js'
import type { ClusterState } from '../state/cluster-state.js'
import type { Incarnation } from '../state/part.js'

/** Jumps that are remembered. Beyond it the oldest is forgotten, whose jobs the later ones have taken over. */
const MAX_JUMPS = 8

interface TakenJob {
  /** The log time at which it ends if the jump doesn't count. */
  readonly until: number
  readonly token: number
}

interface Jump {
  /** By key. */
  readonly jobs: Map<string, TakenJob>
  readonly lastUntil: number
  /**
   * The processes that were alive before the jump. If all of them end without another word, the whole cluster was down,
   * and only wall clocks know for how long.
   */
  readonly witnesses: ReadonlySet<Incarnation>
  isLivedThrough: boolean
}

interface TimeJumpsOptions {
  readonly state: ClusterState
  readonly clock: Clock
  readonly aliveMs: number
  /** `isTaken` may have an answer now. */
  readonly onKnown: () => void
}

/** Make it before the node applies entries. */
export class TimeJumps {
  readonly #options: TimeJumpsOptions
  #jumps: readonly Jump[] = []
  /** Log time minus this process's clock, at the last sign of life of anybody. */
  #aheadMs = 0

  constructor(options: TimeJumpsOptions) {
    this.#options = options
    const { events } = options.state
    events.on('gap', (timestamp) => this.#onGap(timestamp))
    events.on('heard', (process) => {
      this.#setClock()
      for (const jump of this.#jumps) jump.isLivedThrough ||= jump.witnesses.has(process)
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
   * Whether only a jump has freed the job. Undefined until a process from before the jump is heard, or all of them have ended.
   * @param ownToken - of the claim that asks. A jump may come right after it, and it must not block itself
   */
  isTaken(key: string, ownToken?: number): boolean | undefined {
    const jumps = this.#jumps.filter(({ jobs }) => {
      const job = jobs.get(key)
      return job !== undefined && job.token !== ownToken && job.until > this.#logTime
    })
    if (jumps.length === 0) return false
    return jumps.some(({ isLivedThrough }) => isLivedThrough) || undefined
  }

  /** As it would be now without a jump. */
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
    // Signs of life leave shorter gaps, and a process that reads its log again sees none of them pass.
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
    this.#jumps = [...this.#jumps, { jobs, lastUntil, witnesses, isLivedThrough: false }].slice(-MAX_JUMPS)
  }

  #review(): void {
    if (this.#jumps.length === 0) return
    const { state, onKnown } = this.#options
    const isAlive = (process: Incarnation): boolean => state.processes.get(process) !== undefined
    this.#jumps = this.#jumps.filter(
      ({ lastUntil, isLivedThrough, witnesses }) =>
        lastUntil > state.logTime && (isLivedThrough || [...witnesses].some(isAlive)),
    )
    onKnown()
  }
}
