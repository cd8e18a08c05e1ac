// The core's only timer: it fires a tick at the deadline of the last Output. A late timer usually means that this
// process was paused, not that the cluster is silent, so it fires again once the messages that arrived in the meantime
// have been read (H105).
import type { Clock, Timer } from '../../interfaces/clock.js'

/** These settings are read on every use, because they can be reconfigured. */
interface TickSettings {
  readonly heartbeatIntervalMs: number
}

/** A timer that fires this soon isn't postponed. Each write briefly sets a deadline `PIGGYBACK_WAIT_MS` ahead. */
const SOON_MS = 5

export class TickTimer {
  readonly #clock: Clock
  readonly #settings: TickSettings
  readonly #onTick: () => void
  readonly #tryTickNow: (() => boolean) | undefined
  #deadline = Number.POSITIVE_INFINITY
  #firesAt = Number.POSITIVE_INFINITY
  #timer: Timer | undefined
  #isPostponed = false

  constructor(options: {
    clock: Clock
    settings: TickSettings
    onTick: () => void
    /** Runs a late tick synchronously if it can't wait, and returns whether it did. */
    tryTickNow?: () => boolean
  }) {
    this.#clock = options.clock
    this.#settings = options.settings
    this.#onTick = options.onTick
    this.#tryTickNow = options.tryTickNow
  }

  /**
   * Schedules a tick at `deadline`. Under load, each message postpones the deadline slightly, and the timer is left
   * unchanged. If the deadline moves much later, as after a heartbeat, the timer is rescheduled so that an idle
   * follower isn't woken early.
   */
  arm(deadline: number, now: number = Number.NEGATIVE_INFINITY): void {
    this.#deadline = deadline
    if (deadline === Number.POSITIVE_INFINITY) return
    const isFarTooEarly = this.#firesAt > now + SOON_MS && deadline - this.#firesAt > this.lateMs && !this.#isPostponed
    if (deadline < this.#firesAt || isFarTooEarly) this.#schedule(deadline)
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#firesAt = Number.POSITIVE_INFINITY
    this.#deadline = Number.POSITIVE_INFINITY
  }

  /** Whether the timer was late, and will fire again after pending input has been read. */
  get isPostponed(): boolean {
    return this.#isPostponed
  }

  /** How late a timer may be before the process counts as having been paused, in ms. */
  get lateMs(): number {
    return this.#settings.heartbeatIntervalMs / 2
  }

  #schedule(atMs: number): void {
    this.#timer?.cancel()
    this.#firesAt = atMs
    this.#timer = this.#clock.schedule(atMs, () => this.#fire())
  }

  #fire(): void {
    const now = this.#clock.now()
    const firedAt = this.#firesAt
    this.#timer = undefined
    this.#firesAt = Number.POSITIVE_INFINITY
    const isLate = now - firedAt > this.lateMs
    this.#isPostponed = isLate && !this.#isPostponed
    const isDue = now >= this.#deadline
    // The tick arms the timer again, and its deadline stays in the past only if it has postponed an election.
    if (isDue && isLate && this.#tryTickNow?.()) this.#isPostponed &&= now >= this.#deadline
    else if (this.#isPostponed) this.#schedule(now)
    else if (isDue) this.#onTick()
    else this.arm(this.#deadline)
  }
}
