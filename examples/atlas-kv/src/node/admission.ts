// Decides which client writes are proposed now, and which wait or are refused. A log accepts more writes than it can commit before they
// time out, and then all of them end as "outcome unknown". So writes in flight are limited to the number recently answered within
// WINDOW_MS. The others wait here, where they can still be refused. A client's next writes queue after everyone else's, so each client gets
// the same share. A write that has waited too long is refused, and was certainly not applied.
import { RaftError } from 'helios-raft'

/** How long the writes that are under way may take to be answered, together. */
const WINDOW_MS = 500
/** Maximum age at which a write is still proposed while others wait. Its client then has an answer within 5 seconds in total. */
export const PATIENCE_MS = 3_000
/** Between two measurements. */
const MEASURE_MS = 250
/** Interval between checks for writes that have waited too long. */
const LOOK_MS = 100
/** The overhead of a write in addition to its size, bytes. */
const COMMAND_COST = 512
/** What may always be under way: 1,024 short writes. */
const LEAST_COST: number = 1_024 * COMMAND_COST
/** Before anything was measured. */
const FIRST_COST: number = 4 * LEAST_COST
/** Commands of one client in one append, however many clients wait. */
const LEAST_SHARE = 16

interface AdmissionOptions {
  /** Ms of a monotonic clock. */
  readonly now: () => number
}

/** Writes of one client. */
interface Work {
  readonly count: number
  readonly sizeBytes: number
}

interface Waiting {
  readonly cost: number
  /** When it is refused. */
  readonly endsAt: number
  readonly begin: () => void
  readonly refuse: (error: RaftError) => void
}

export class Admission {
  readonly #now: () => number
  /** In the order of their calls. */
  #waiting: Waiting[] = []
  /** Cost that may be under way. */
  #window = FIRST_COST
  #underWayCost = 0
  #underWayCount = 0
  #timer: NodeJS.Timeout | undefined
  /** Since when answers are measured, and their cost since then. */
  #measuredSince = 0
  #answeredCost = 0

  constructor({ now }: AdmissionOptions) {
    this.#now = now
  }

  /** How many commands a client may have in one append, so that others aren't kept waiting. */
  get share(): number {
    if (this.#waiting.length === 0) return Number.POSITIVE_INFINITY
    const clients = this.#waiting.length + this.#underWayCount
    return Math.max(LEAST_SHARE, Math.floor(this.#window / COMMAND_COST / clients))
  }

  /**
   * Begins the call, which proposes writes, when it is their turn.
   * @param sizeBytes - of all commands
   * @param ageMs - how long the oldest of them has waited before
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

  /** Whether the work may begin at once. It does then, and ends with `leave`. */
  enter(work: Work): boolean {
    const cost = costOf(work)
    if (this.#waiting.length > 0 || !this.#hasRoomFor(cost)) return false
    this.#enter(cost)
    return true
  }

  leave(work: Work, isAnswered: boolean): void {
    const cost = costOf(work)
    if (isAnswered) this.#answeredCost += cost
    this.#leave(cost)
  }

  /** A single write is admitted however large it is. */
  #hasRoomFor(cost: number): boolean {
    return this.#underWayCount === 0 || this.#underWayCost + cost <= this.#window
  }

  #wait(cost: number, since: number): Promise<void> {
    if (this.#waiting.length === 0) {
      this.#measuredSince = this.#now()
      this.#answeredCost = 0
    }
    return new Promise((begin, refuse) => {
      this.#waiting.push({ cost, endsAt: since + PATIENCE_MS, begin, refuse })
      this.#timer ??= setInterval(() => this.#refuseLate(), LOOK_MS)
    })
  }

  #enter(cost: number): void {
    this.#underWayCost += cost
    this.#underWayCount += 1
  }

  #leave(cost: number): void {
    this.#underWayCost -= cost
    this.#underWayCount -= 1
    if (this.#waiting.length === 0) return
    this.#measure()
    this.#refuseLate()
    for (let next = this.#waiting[0]; next !== undefined && this.#hasRoomFor(next.cost); next = this.#waiting[0]) {
      this.#waiting.shift()
      this.#enter(next.cost)
      next.begin()
    }
    this.#stopIfIdle()
  }

  /** Only while writes are waiting: otherwise the answers measure demand, not capacity. */
  #measure(): void {
    const now = this.#now()
    const spentMs = now - this.#measuredSince
    if (spentMs < MEASURE_MS) return
    const wanted = (this.#answeredCost / spentMs) * WINDOW_MS
    this.#window = Math.max(LEAST_COST, (this.#window + wanted) / 2)
    this.#measuredSince = now
    this.#answeredCost = 0
  }

  #refuseLate(): void {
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

/** For a write that has waited for too long. */
export function overloaded(): RaftError {
  return new RaftError(
    'RAFT_OVERLOADED',
    `clients ask for more writes than the cluster can commit, and this one has waited for ${PATIENCE_MS / 1000} s: it was not applied`,
  )
}
