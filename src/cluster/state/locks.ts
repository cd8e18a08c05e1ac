// The holder and the FIFO wait queue of each lock. Each request takes a ticket. The entry that releases a lock also
// grants it to the next waiter, so a thousand waiters cost no more entries than one. The roles of `lead` are locks in a
// separate instance.
import { type BudgetUsage, countUsage } from './budgets.js'
import { BUDGETS_VERSION, RECLAIM_VERSION } from './versions.js'
import type { StateEmitter } from './events.js'
import { Fingerprint } from './fingerprint.js'
import type { PartContext, Incarnation, StatePart } from './part.js'
import { CRON_LOCK_PREFIX, RESERVE } from './reserved.js'

export type LockCommand =
  /**
   * Requests a lock. `ticket` identifies the request, and is a number that the process has never used before. `waits`
   * is false for a caller that wants the lock immediately or not at all.
   */
  | { readonly type: 'ask'; readonly lock: string; readonly ticket: number; readonly waits: boolean }
  /** Releases the lock if this request holds it; otherwise removes the request from the wait queue. */
  | { readonly type: 'leave'; readonly ticket: number }

export type LockAnswer =
  | { readonly type: 'held'; readonly token: number }
  | { readonly type: 'waiting' | 'taken' | 'left' }
  | { readonly type: 'full'; readonly limit?: 'memory' }

/** Maximum number of tickets across all locks. */
const MAX_TICKETS = 100_000
/** Measured memory of one lock request (ticket) that holds its lock, in bytes, excluding the lock's name. */
const TICKET_BYTES = 400

interface Ticket {
  readonly lock: string
  readonly process: Incarnation
  readonly ticket: number
  /** The fencing token; 0 while the ticket is waiting. */
  readonly token: number
}

interface LockState {
  holder: Ticket
  /**
   * Waiting tickets, in request order. A Set stays fast even if its first item is removed repeatedly, because V8
   * compacts it.
   */
  readonly waiting: Set<Ticket>
}

/**
 * Policy for choosing a lock's next holder. `first`: the earliest requester. `fewest`, used for roles: the earliest
 * requester among the processes that hold the fewest roles.
 */
export type NextHolder = 'first' | 'fewest'

export class Locks implements StatePart<LockCommand, LockAnswer> {
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #next: NextHolder
  readonly #locks = new Map<string, LockState>()
  readonly #tickets = new Map<Incarnation, Map<number, Ticket>>()
  readonly #held = new Map<Incarnation, number>()
  readonly #fingerprint = new Fingerprint()
  #count = 0
  #cronTickets = 0
  #heapBytes = 0

  constructor(queueEvent: StateEmitter['queueEvent'], next: NextHolder) {
    this.#queueEvent = queueEvent
    this.#next = next
  }

  holderOf(lock: string): { readonly process: Incarnation; readonly token: number } | null {
    return this.#locks.get(lock)?.holder ?? null
  }

  /** Returns every held lock with its wait queue. */
  all(): Iterable<{ readonly holder: Ticket; readonly waiting: ReadonlySet<Ticket> }> {
    return this.#locks.values()
  }

  /** Returns the process that holds a lock, followed by those that wait for it, in request order. */
  requestersOf(lock: string): readonly Incarnation[] {
    const state = this.#locks.get(lock)
    return state === undefined ? [] : [state.holder, ...state.waiting].map(({ process }) => process)
  }

  /** Returns how many locks a process holds. */
  countHeldBy(process: Incarnation): number {
    return this.#held.get(process) ?? 0
  }

  /** Returns a ticket's token: 0 while it is waiting, null if there is no such ticket. */
  tokenOf(process: Incarnation, ticket: number): number | null {
    return this.#tickets.get(process)?.get(ticket)?.token ?? null
  }

  get digest(): string {
    return `${this.#count}/${this.#fingerprint.text}`
  }

  get heapBytes(): number {
    return this.#heapBytes
  }

  usage(): readonly BudgetUsage[] {
    return [countUsage(this.#budget, { items: this.#count, maxItems: MAX_TICKETS })]
  }

  apply(command: LockCommand, process: Incarnation, context: PartContext): LockAnswer {
    const known = this.#tickets.get(process)?.get(command.ticket)
    if (command.type === 'leave') {
      if (known !== undefined) this.#leave(known, context)
      return { type: 'left' }
    }
    // A known ticket means that the process is retrying a request whose result was lost, so return the request's
    // current status.
    if (known !== undefined) return known.token > 0 ? { type: 'held', token: known.token } : { type: 'waiting' }
    const state = this.#locks.get(command.lock)
    if (state !== undefined && !command.waits) return { type: 'taken' }
    const isReserved =
      context.version >= RECLAIM_VERSION &&
      command.lock.startsWith(CRON_LOCK_PREFIX) &&
      this.#cronTickets < RESERVE.items
    if (!isReserved && this.#count >= MAX_TICKETS) return this.#refuse(this.#budget, command.lock)
    if (!isReserved && context.version >= BUDGETS_VERSION && !context.fitsInMemory(heapBytesOf(command.lock))) {
      return this.#refuse('memory', command.lock)
    }
    const token = state === undefined ? context.nextToken() : 0
    this.#add({ lock: command.lock, process, ticket: command.ticket, token })
    return token > 0 ? { type: 'held', token } : { type: 'waiting' }
  }

  processEnded(process: Incarnation, context: PartContext): void {
    // Sort by ticket number: insertion order may differ after a snapshot restore, and the order determines the tokens.
    const all = [...(this.#tickets.get(process)?.values() ?? [])].sort((one, other) => one.ticket - other.ticket)
    for (const ticket of all) if (ticket.token === 0) this.#leave(ticket, context)
    for (const ticket of all) if (ticket.token > 0) this.#leave(ticket, context)
  }

  nextDue(): null {
    return null
  }

  save(): readonly object[] {
    return [...this.#locks.values()].flatMap(({ holder, waiting }) => [holder, ...waiting])
  }

  load(record: object): void {
    this.#add(record as Ticket)
  }

  get #budget(): 'locks' | 'roles' {
    return this.#next === 'first' ? 'locks' : 'roles'
  }

  #refuse(budget: 'locks' | 'roles' | 'memory', owner: string): LockAnswer {
    this.#queueEvent('pressure', { budget, action: 'refused', count: 1, owner })
    return budget === 'memory' ? { type: 'full', limit: budget } : { type: 'full' }
  }

  /**
   * Adds a request (ticket) for a lock. It becomes the holder if the lock is free, and otherwise joins the wait queue.
   */
  #add(ticket: Ticket): void {
    const { lock, process, token } = ticket
    const state = this.#locks.get(lock)
    if (state === undefined) this.#locks.set(lock, { holder: ticket, waiting: new Set() })
    else state.waiting.add(ticket)
    const own = this.#tickets.get(process)
    if (own === undefined) this.#tickets.set(process, new Map([[ticket.ticket, ticket]]))
    else own.set(ticket.ticket, ticket)
    this.#count += 1
    if (lock.startsWith(CRON_LOCK_PREFIX)) this.#cronTickets += 1
    this.#heapBytes += heapBytesOf(lock)
    this.#fingerprint.add(lock, process, ticket.ticket, token)
    if (token > 0) this.#countHeld(process, 1)
  }

  #leave(ticket: Ticket, context: PartContext): void {
    const { lock, process, token } = ticket
    this.#count -= 1
    if (lock.startsWith(CRON_LOCK_PREFIX)) this.#cronTickets -= 1
    this.#heapBytes -= heapBytesOf(lock)
    this.#fingerprint.remove(lock, process, ticket.ticket, token)
    const own = this.#tickets.get(process)
    own?.delete(ticket.ticket)
    if (own?.size === 0) this.#tickets.delete(process)
    const state = this.#locks.get(lock) as LockState
    if (token === 0) {
      state.waiting.delete(ticket)
      return
    }
    this.#countHeld(process, -1)
    const next = this.#nextOf(state.waiting)
    if (next === undefined) this.#locks.delete(lock)
    else this.#grant(state, next, context)
  }

  #grant(state: LockState, waited: Ticket, context: PartContext): void {
    const { lock, process, ticket } = waited
    const holder = { ...waited, token: context.nextToken() }
    state.waiting.delete(waited)
    state.holder = holder
    this.#tickets.get(process)?.set(ticket, holder)
    this.#fingerprint.remove(lock, process, ticket, 0)
    this.#fingerprint.add(lock, process, ticket, holder.token)
    this.#countHeld(process, 1)
    this.#queueEvent('granted', process, ticket)
  }

  #nextOf(waiting: ReadonlySet<Ticket>): Ticket | undefined {
    let best: Ticket | undefined
    for (const ticket of waiting) {
      if (this.#next === 'first') return ticket
      if (best === undefined || this.countHeldBy(ticket.process) < this.countHeldBy(best.process)) best = ticket
    }
    return best
  }

  #countHeld(process: Incarnation, change: number): void {
    const count = this.countHeldBy(process) + change
    if (count === 0) this.#held.delete(process)
    else this.#held.set(process, count)
  }
}

function heapBytesOf(lock: string): number {
  return TICKET_BYTES + 2 * lock.length
}
