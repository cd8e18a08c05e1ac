// Admission control: decides which client writes are proposed now, and which wait or are rejected. The log accepts more
// writes than it can commit before they time out, and then all of them fail with "outcome unknown". So in-flight writes
// are limited to as many as recently completed within WINDOW_MS. The rest wait here, where they can still be rejected.
// A client's next writes queue after everyone else's, so all clients get an equal share. A write that waits too long is
// rejected, and is guaranteed not to have been applied.
import { RaftError } from 'helios-raft'

/** Target time for completing all in-flight writes. */
const WINDOW_MS = 500
/**
 * Maximum age at which a write is still proposed while others are waiting. Its client then gets a reply within 5
 * seconds in total.
 */
export const MAX_WAIT_MS = 3_000
/** Interval between throughput measurements. */
const MEASURE_MS = 250
/** Interval between checks for writes that have waited too long. */
const POLL_MS = 100
/** Fixed cost of a write in addition to its size, in bytes. */
const COMMAND_COST = 512
/** Minimum window: 1,024 short writes may always be in flight. */
const MIN_WINDOW: number = 1_024 * COMMAND_COST
/** Initial window, used until throughput has been measured. */
const INITIAL_WINDOW: number = 4 * MIN_WINDOW
/** Minimum number of commands that a client may have in one append, however many clients are waiting. */
const MIN_SHARE = 16

interface AdmissionOptions {
  /** Returns monotonic time, in ms. */
  readonly now: () => number
}

/** A batch of writes from one client. */
interface Work {
  readonly count: number
  readonly sizeBytes: number
}

interface Waiting {
  readonly cost: number
  /** Deadline at which the write is rejected. */
  readonly endsAt: number
  readonly begin: () => void
  readonly refuse: (error: RaftError) => void
}

export class Admission {
  readonly #now: () => number
  /** Waiting writes, in arrival order. */
  #waiting: Waiting[] = []
  /** Maximum total cost of in-flight writes. */
  #window = INITIAL_WINDOW
  #inFlightCost = 0
  #inFlightCount = 0
  #timer: NodeJS.Timeout | undefined
  /** Start of the current measurement, and the cost of the writes completed since then. */
  #measuredSince = 0
  #completedCost = 0

  constructor({ now }: AdmissionOptions) {
    this.#now = now
  }

  /** Maximum number of commands that a client may have in one append, so that it doesn't starve the others. */
  get share(): number {
    if (this.#waiting.length === 0) return Number.POSITIVE_INFINITY
    const clients = this.#waiting.length + this.#inFlightCount
    return Math.max(MIN_SHARE, Math.floor(this.#window / COMMAND_COST / clients))
  }

  /**
   * Waits until the writes are admitted, then runs `call`, which proposes them.
   * @param sizeBytes - total size of the commands
   * @param ageMs - how long the oldest command has already waited
   * @throws RaftError RAFT_OVERLOADED, `rejected`
   */
  async run<T>(work: Work & { readonly ageMs: number }, call: () => Promise<T>): Promise<T> {
    if (!this.enter(work)) await this.#wait(costOf(work), this.#now() - work.ageMs)
    let isAnswered = false
    try {
      const result = await call()
      isAnswered = true
      return result
    } finally {
      this.leave(work, isAnswered)
    }
  }

  /**
   * Admits the work if it can start immediately, and returns whether it did. Admitted work must be ended with `leave`.
   */
  enter(work: Work): boolean {
    const cost = costOf(work)
    if (this.#waiting.length > 0 || !this.#hasCapacityFor(cost)) return false
    this.#enter(cost)
    return true
  }

  leave(work: Work, isAnswered: boolean): void {
    const cost = costOf(work)
    if (isAnswered) this.#completedCost += cost
    this.#leave(cost)
  }

  /** Returns whether the cost fits in the window. With nothing in flight, a write of any size is admitted. */
  #hasCapacityFor(cost: number): boolean {
    return this.#inFlightCount === 0 || this.#inFlightCost + cost <= this.#window
  }

  #wait(cost: number, since: number): Promise<void> {
    if (this.#waiting.length === 0) {
      this.#measuredSince = this.#now()
      this.#completedCost = 0
    }
    return new Promise((begin, refuse) => {
      this.#waiting.push({ cost, endsAt: since + MAX_WAIT_MS, begin, refuse })
      this.#timer ??= setInterval(() => this.#rejectExpired(), POLL_MS)
    })
  }

  #enter(cost: number): void {
    this.#inFlightCost += cost
    this.#inFlightCount += 1
  }

  #leave(cost: number): void {
    this.#inFlightCost -= cost
    this.#inFlightCount -= 1
    if (this.#waiting.length === 0) return
    this.#measure()
    this.#rejectExpired()
    for (let next = this.#waiting[0]; next !== undefined && this.#hasCapacityFor(next.cost); next = this.#waiting[0]) {
      this.#waiting.shift()
      this.#enter(next.cost)
      next.begin()
    }
    this.#stopIfIdle()
  }

  /**
   * Resizes the window from the measured throughput. Called only while writes are waiting, because otherwise throughput
   * reflects demand, not capacity.
   */
  #measure(): void {
    const now = this.#now()
    const spentMs = now - this.#measuredSince
    if (spentMs < MEASURE_MS) return
    const wanted = (this.#completedCost / spentMs) * WINDOW_MS
    this.#window = Math.max(MIN_WINDOW, (this.#window + wanted) / 2)
    this.#measuredSince = now
    this.#completedCost = 0
  }

  #rejectExpired(): void {
    const now = this.#now()
    const late = this.#waiting.filter(({ endsAt }) => endsAt <= now)
    if (late.length === 0) return
    this.#waiting = this.#waiting.filter(({ endsAt }) => endsAt > now)
    for (const { refuse } of late) refuse(overloaded())
    this.#stopIfIdle()
  }

  #stopIfIdle(): void {
    if (this.#waiting.length > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}

function costOf({ count, sizeBytes }: Work): number {
  return count * COMMAND_COST + sizeBytes
}

/** Creates the error for a write that has waited too long. */
export function overloaded(): RaftError {
  return new RaftError(
    'RAFT_OVERLOADED',
    `clients ask for more writes than the cluster can commit, and this one has waited for ${MAX_WAIT_MS / 1000} s: it was not applied`,
  )
}
