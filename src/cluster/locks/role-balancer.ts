// Decides which roles this process hands over, so that they are spread over the candidates. A handover is an ordinary
// release: the replicated state grants the role to the candidate that holds the fewest.
import { BoundedMap } from '../../base/bounded-map.js'
import type { Engine } from '../engine/engine.js'
import type { Incarnation } from '../state/part.js'

/** How often a free role checks for other candidates before its task starts, in ms. */
export const CANDIDATES_MS = 500
/** How long it waits for them at most, in ms. Processes that are started together are ready within seconds. */
const LONGEST_WAIT_MS = 3_000
/** How long no running role moves to a process that hasn't kept earlier ones, in multiples of `aliveMs`. */
const BACKOFF = { first: 6, growth: 4, longest: 360 }
/** Maximum number of processes whose last handover is remembered; the oldest is evicted. */
const MAX_TARGETS = 256

export class RoleBalancer {
  readonly #engine: Engine
  /**
   * How the handovers in flight will change each process's number of roles. Without it, hundreds of roles would all
   * decide on the same counts, and all move.
   */
  readonly #inFlight = new Map<Incarnation, number>()
  /** For each process, how many roles it should have after the last running one moved to it, and the backoff if not. */
  readonly #targets = new BoundedMap<Incarnation, { count: number; backoff: number; until: number }>(MAX_TARGETS)
  #lastFreeAt = Number.NEGATIVE_INFINITY
  #waitMs = 0

  constructor(engine: Engine) {
    this.#engine = engine
  }

  /**
   * Records that this process has acquired a free role, and returns how long to wait for other candidates at most, in
   * ms. The first role of a burst starts immediately, and each further one waits longer: a few roles start soon, and
   * the first of several starting processes doesn't keep hundreds.
   */
  onFreeRole(): number {
    const { node, clock } = this.#engine
    const isBurst = clock.now() - this.#lastFreeAt < CANDIDATES_MS
    this.#lastFreeAt = clock.now()
    const mayWait = isBurst && node.status().configuration.members.length > 1
    this.#waitMs = mayWait ? Math.min(this.#waitMs + CANDIDATES_MS, LONGEST_WAIT_MS) : 0
    return this.#waitMs
  }

  /** Whether roles are still waiting for candidates. Those can move without interrupting a task, so they go first. */
  get isSpreading(): boolean {
    return this.#engine.clock.now() < this.#lastFreeAt + this.#waitMs + CANDIDATES_MS
  }

  /** Returns whether the role has fewer candidates than the cluster has members. */
  lacksCandidates(role: string): boolean {
    const { node, state } = this.#engine
    return state.parts.roles.requestersOf(role).length < node.status().configuration.members.length
  }

  /**
   * Decides whether to hand over a role that this process holds. Returns null to keep it, and otherwise a function to
   * call once the role has been released.
   */
  beginHandover(role: string, isRunning: boolean): (() => void) | null {
    const [from, ...others] = this.#engine.state.parts.roles.requestersOf(role)
    const waiting = others.filter((process) => !isRunning || !this.#isBackingOff(process))
    if (from === undefined || waiting.length === 0) return null
    const to = waiting.reduce((best, process) => (this.#countOf(process) < this.#countOf(best) ? process : best))
    const own = this.#countOf(from)
    const mean = waiting.reduce((sum, process) => sum + this.#countOf(process), own) / (waiting.length + 1)
    // A difference of one would only be reversed. Stop at the mean, because other processes hand over roles too.
    if (own - this.#countOf(to) < 2 || own <= mean) return null
    const move = (count: number): void => {
      this.#adjust(from, -count)
      this.#adjust(to, count)
    }
    if (isRunning) this.#recordHandover(to)
    move(1)
    return () => move(-1)
  }

  /** A process whose tasks fail always has the fewest roles, so healthy tasks would be interrupted for it forever. */
  #isBackingOff(process: Incarnation): boolean {
    const last = this.#targets.get(process)
    return last !== undefined && this.#countOf(process) < last.count && this.#engine.clock.now() < last.until
  }

  #recordHandover(to: Incarnation): void {
    const last = this.#targets.get(to)
    const count = this.#countOf(to)
    const now = this.#engine.clock.now()
    let backoff = last !== undefined && now < last.until ? last.backoff : BACKOFF.first
    if (last !== undefined && count < last.count) backoff = Math.min(last.backoff * BACKOFF.growth, BACKOFF.longest)
    this.#targets.set(to, { count: count + 1, backoff, until: now + backoff * this.#engine.aliveMs })
  }

  #countOf(process: Incarnation): number {
    return this.#engine.state.parts.roles.countHeldBy(process) + (this.#inFlight.get(process) ?? 0)
  }

  #adjust(process: Incarnation, change: number): void {
    const count = (this.#inFlight.get(process) ?? 0) + change
    if (count === 0) this.#inFlight.delete(process)
    else this.#inFlight.set(process, count)
  }
}
