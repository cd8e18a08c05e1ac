// The queue of in-flight messages in a memory network. All due messages are delivered in one macrotask, so they need no
// individual timers. Control messages go first, because bulk must never delay them (H94). Order is preserved within a
// lane between two nodes. Delivery is never synchronous with the send (H99).
import { after, immediately, monotonicNow } from '../../timers.js'

/** A pending delivery. */
interface Parcel {
  /** Delivery time by `monotonicNow`; 0 means as soon as possible. */
  readonly dueAtMs: number
  readonly deliver: () => void
}

/** Schedules a macrotask as soon as possible. Prefers setImmediate, because a 0 ms timer takes 1 to 4 ms. */
const soon: (run: () => void) => void = immediately ?? ((run) => void after(0, run))

export class Mailbox {
  #immediate: { control: Parcel[]; bulk: Parcel[] } = { control: [], bulk: [] }
  #isScheduled = false
  /** Delayed deliveries, sorted by due time and then by insertion order. */
  readonly #delayed: Parcel[] = []
  #cancelTimer: (() => void) | null = null
  #timerAtMs = 0

  post(lane: 'control' | 'bulk', parcel: Parcel): void {
    if (parcel.dueAtMs > 0) return this.#delay(parcel)
    this.#immediate[lane].push(parcel)
    if (this.#isScheduled) return
    this.#isScheduled = true
    soon(() => this.#deliverImmediate())
  }

  #deliverImmediate(): void {
    const { control, bulk } = this.#immediate
    this.#immediate = { control: [], bulk: [] }
    this.#isScheduled = false
    for (const parcel of control) parcel.deliver()
    for (const parcel of bulk) parcel.deliver()
  }

  #delay(parcel: Parcel): void {
    // Search from the end, because most new deliveries are due last.
    let place = this.#delayed.length
    while (place > 0 && (this.#delayed[place - 1]?.dueAtMs ?? 0) > parcel.dueAtMs) place -= 1
    this.#delayed.splice(place, 0, parcel)
    if (place === 0) this.#setTimer(parcel.dueAtMs)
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
    for (const parcel of due) parcel.deliver()
  }
}
