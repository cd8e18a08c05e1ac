// The queue of in-flight messages in a memory network. All due messages are delivered in one macrotask, so they need no
// individual timers. Control messages go first, because bulk must never delay them (H94). Order is preserved within a
// lane between two nodes. Delivery is never synchronous with the send (H99).
import { after, immediately, monotonicNow } from '../../base/timers.js'

/** A pending delivery. */
interface Delivery {
  /** Delivery time by `monotonicNow`; 0 means as soon as possible. */
  readonly dueAtMs: number
  readonly deliver: () => void
}

/** Schedules a macrotask as soon as possible. Prefers setImmediate, because a 0 ms timer takes 1 to 4 ms. */
const soon: (run: () => void) => void = immediately ?? ((run) => void after(0, run))

export class Mailbox {
  #immediate: { control: Delivery[]; bulk: Delivery[] } = { control: [], bulk: [] }
  #isScheduled = false
  /** Delayed deliveries, sorted by due time and then by insertion order. */
  readonly #delayed: Delivery[] = []
  #cancelTimer: (() => void) | null = null
  #timerAtMs = 0

  post(lane: 'control' | 'bulk', delivery: Delivery): void {
    if (delivery.dueAtMs > 0) return this.#delay(delivery)
    this.#immediate[lane].push(delivery)
    if (this.#isScheduled) return
    this.#isScheduled = true
    soon(() => this.#deliverImmediate())
  }

  #deliverImmediate(): void {
    const { control, bulk } = this.#immediate
    this.#immediate = { control: [], bulk: [] }
    this.#isScheduled = false
    for (const delivery of control) delivery.deliver()
    for (const delivery of bulk) delivery.deliver()
  }

  #delay(delivery: Delivery): void {
    // Search from the end, because most new deliveries are due last.
    let place = this.#delayed.length
    while (place > 0 && (this.#delayed[place - 1]?.dueAtMs ?? 0) > delivery.dueAtMs) place -= 1
    this.#delayed.splice(place, 0, delivery)
    if (place === 0) this.#setTimer(delivery.dueAtMs)
  }

  #setTimer(atMs: number): void {
    if (this.#cancelTimer !== null && this.#timerAtMs <= atMs) return
    this.#cancelTimer?.()
    this.#timerAtMs = atMs
    this.#cancelTimer = after(Math.max(0, Math.ceil(atMs - monotonicNow())), () => this.#deliverDue())
  }

  #deliverDue(): void {
    this.#cancelTimer = null
    const now = monotonicNow()
    const later = this.#delayed.findIndex(({ dueAtMs }) => dueAtMs > now)
    const due = this.#delayed.splice(0, later === -1 ? this.#delayed.length : later)
    const [next] = this.#delayed
    if (next !== undefined) this.#setTimer(next.dueAtMs)
    for (const delivery of due) delivery.deliver()
  }
}
