// Makes items expire when there are no writes. Only the timestamp of a log entry can expire an item, so the leader
// proposes a tick (a command that just carries a timestamp) when an item is due. Followers never propose ticks, and
// there are none while nothing can expire. A late or lost tick only delays an expiry.
import type { Clock, Timer } from '../interfaces/clock.js'
import { systemClock } from '../node/platform/system-clock.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import { LogClock } from './log-clock.js'

/** Minimum interval between ticks. */
const MIN_INTERVAL_MS = 50
/** Maximum timer delay, because the machine may sleep. After a sleep, only the wall clock shows that something may be due. */
const MAX_DELAY_MS = 30_000

/** Options of `DueTicker`. */
export interface DueTickerOptions {
  /** The node that runs the state machine. Only its role and its events are used. */
  readonly node: Pick<AnyRaftNode, 'isLeader' | 'on' | 'off'>
  /** When the next item in the state expires, in log time (ms since 1970); null if nothing can expire. Called after each batch of entries. */
  readonly nextDue: () => number | null
  /** Timestamp of the last entry that the state machine has applied. */
  readonly logTime: () => number
  /**
   * Proposes a tick: a command whose only purpose is to add an entry with a current timestamp. It may fail, because the
   * next tick has the same effect.
   */
  readonly tick: () => Promise<unknown>
  /** The clock of the node, for tests. @defaultValue the platform's clock */
  readonly clock?: Clock | undefined
}

/**
 * Makes items expire on time even when there are no writes, by proposing a command so that the log gets a current
 * timestamp. Create one for each node. Only the leader's ticker proposes, and only when an item is due.
 */
export class DueTicker {
  readonly #options: DueTickerOptions
  readonly #clock: Clock
  readonly #logClock: LogClock
  readonly #onApplied = (): void => this.#check()
  readonly #onRole = (): void => this.#begin()
  #timer: Timer | null = null
  #armedFor: number | null = null
  #isTicking = false
  #isStopped = false

  constructor(options: DueTickerOptions) {
    this.#options = options
    this.#clock = options.clock ?? systemClock
    this.#logClock = new LogClock({ logTime: options.logTime, now: () => this.#clock.now() })
    options.node.on('applied', this.#onApplied)
    options.node.on('role', this.#onRole)
    this.#begin()
  }

  /** Stops proposing ticks. Call it before the node stops. */
  stop(): void {
    this.#isStopped = true
    this.#options.node.off('applied', this.#onApplied)
    this.#options.node.off('role', this.#onRole)
    this.#disarm()
  }

  /**
   * On a new leader with items that can expire, proposes a tick immediately, so that every node computes remaining
   * times from a current timestamp.
   */
  #begin(): void {
    if (this.#nextDue() === null) this.#check()
    else void this.#tick()
  }

  #check(): void {
    // Record when the latest entry was applied, even if no item is due. If this were done later, the clock estimate
    // would lag by the delay.
    this.#logClock.observe()
    if (this.#isTicking || this.#isStopped) return
    const next = this.#nextDue()
    if (next !== this.#armedFor) this.#arm(next, 0)
  }

  /** Returns when the next item expires; null if no item can expire or this node isn't the leader. */
  #nextDue(): number | null {
    return this.#options.node.isLeader ? this.#options.nextDue() : null
  }

  #arm(next: number | null, minDelayMs: number): void {
    this.#disarm()
    if (next === null || this.#isStopped) return
    this.#armedFor = next
    const delayMs = Math.min(MAX_DELAY_MS, Math.max(minDelayMs, next - this.#logClock.now()))
    this.#timer = this.#clock.schedule(this.#clock.now() + delayMs, () => this.#due(next))
  }

  #disarm(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#armedFor = null
  }

  #due(next: number): void {
    this.#disarm()
    // Propose a tick only once the item is due. An earlier tick's timestamp would be too early to expire it.
    if (next <= this.#logClock.now() || next <= this.#clock.wallTime()) void this.#tick()
    else this.#check()
  }

  async #tick(): Promise<void> {
    if (this.#isTicking || this.#isStopped) return
    this.#disarm()
    this.#isTicking = true
    try {
      await this.#options.tick()
    } catch {
      // Ignore a failed tick proposal. Either a new leader proposes the tick, or this node retries at its next check.
    }
    this.#isTicking = false
    this.#arm(this.#nextDue(), MIN_INTERVAL_MS)
  }
}
