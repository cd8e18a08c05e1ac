// The only timer of a core: a tick is due at the deadline of the last Output. A late timer says more about this process than about the
// cluster, so its tick is postponed once, and messages that arrived meanwhile are handled first (H105).
import type { Clock, Timer } from '../../interfaces/clock.js'

/** Read each time that it is needed: it may change. */
interface TickSettings {
  readonly heartbeatIntervalMs: number
}

export class TickTimer {
  readonly #clock: Clock
  readonly #settings: TickSettings
  readonly #onTick: () => void
  #deadline = Number.POSITIVE_INFINITY
  #firesAt = Number.POSITIVE_INFINITY
  #timer: Timer | undefined
  #steppedAside = false

  constructor(options: {
    clock: Clock
    settings: TickSettings
    onTick: () => void
  }) {
    this.#clock = options.clock
    this.#settings = options.settings
    this.#onTick = options.onTick
  }

  /** A tick is due at `deadline`. A later deadline than before costs nothing until the old one is reached. */
  arm(deadline: number): void {
    this.#deadline = deadline
    if (deadline === Number.POSITIVE_INFINITY || this.#firesAt <= deadline) return
    this.#schedule(deadline)
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#firesAt = Number.POSITIVE_INFINITY
    this.#deadline = Number.POSITIVE_INFINITY
  }

  /** How late a timer may be before the process counts as having been paused, ms. */
  get #lateMs(): number {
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
    const isLate = now - firedAt > this.#lateMs
    if (isLate && !this.#steppedAside) {
      this.#steppedAside = true
      this.#schedule(now)
      return
    }
    this.#steppedAside = false
    if (now >= this.#deadline) this.#onTick()
    else this.arm(this.#deadline)
  }
}
