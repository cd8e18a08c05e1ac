// Decides what reaches a simulated process: everything while it runs, nothing once it is dead. While it is paused, what
// arrives waits, as under SIGSTOP. When it wakes, late timers and messages in the sockets come in a burst (H105).
import type { Timeline } from './timeline.js'

type GateEntry = 'timer' | 'message' | 'disk' | 'call' | 'work'

/** Maximum number of entries that wait at a paused process. A pause that collects more has no bound. */
export const MAX_HELD = 100_000

/** The door of one incarnation of a process. */
export class ProcessGate {
  readonly #timeline: Timeline
  /** Called before each entry runs. */
  readonly #onEnter: (kind: GateEntry) => void
  #state: 'running' | 'paused' | 'dead' = 'running'
  #held: { readonly kind: GateEntry; readonly run: () => void }[] = []
  #effectCount = 0
  #limit: { readonly effectCount: number; readonly reach: () => void } | null = null

  constructor(timeline: Timeline, onEnter: (kind: GateEntry) => void = () => {}) {
    this.#timeline = timeline
    this.#onEnter = onEnter
  }

  get isDead(): boolean {
    return this.#state === 'dead'
  }

  get isPaused(): boolean {
    return this.#state === 'paused'
  }

  /** Runs `run` now, later or never. */
  enter(kind: GateEntry, run: () => void): void {
    if (this.#state === 'dead') return
    if (this.#state === 'running') {
      this.#onEnter(kind)
      run()
      return
    }
    if (this.#held.length >= MAX_HELD) throw new RangeError(`more than ${MAX_HELD} entries wait at a paused process`)
    this.#held.push({ kind, run })
  }

  /** For a paused process: `run` is the first thing that it does when it wakes, as the rest of a turn that took long. */
  enterFirst(run: () => void): void {
    this.#held.unshift({ kind: 'timer', run })
  }

  /** Effects of the process so far: messages sent and writes begun. */
  get effectCount(): number {
    return this.#effectCount
  }

  /** The network and the disk call it before each message leaves and each write begins. */
  effect(): void {
    if (this.#state === 'dead') return
    if (this.#limit !== null && this.#effectCount >= this.#limit.effectCount) return this.#limit.reach()
    this.#effectCount += 1
  }

  /**
   * Calls `reach` in place of the effect that follows the next `effectCount` ones. This can kill the process in the
   * middle of its work. Infinity means never.
   */
  stopAfter(effectCount: number, reach: () => void): void {
    this.#limit = { effectCount: this.#effectCount + effectCount, reach }
  }

  pause(): void {
    if (this.#state === 'running') this.#state = 'paused'
  }

  /** Everything held arrives at once, each as an event of its own: the timers first when `timersFirst`, as Node does it. */
  resume(timersFirst: boolean): void {
    if (this.#state !== 'paused') return
    this.#state = 'running'
    const held = this.#held
    this.#held = []
    const timers = timersFirst ? held.filter((entry) => entry.kind === 'timer') : []
    const rest = timersFirst ? held.filter((entry) => entry.kind !== 'timer') : held
    for (const { kind, run } of [...timers, ...rest]) this.#timeline.after(0, () => this.enter(kind, run))
  }

  /** Permanent. Nothing reaches the process any more, and its effects reach nobody. */
  kill(): void {
    this.#state = 'dead'
    this.#held = []
  }
}
