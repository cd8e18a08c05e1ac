// Controls which events reach a simulated process: all of them while it runs, and none once it is dead. While it is
// paused, events queue up, as under SIGSTOP. When it resumes, overdue timers and buffered messages arrive in a burst
// (H105).
import type { Timeline } from './timeline.js'

type GateEntry = 'timer' | 'message' | 'disk' | 'call' | 'work'

/** Maximum number of events queued for a paused process. Exceeding it indicates unbounded growth. */
export const MAX_HELD = 100_000

/**
 * Delivers, queues or drops the events of one simulated process, depending on whether it is running, paused or dead.
 */
export class ProcessGate {
  readonly #timeline: Timeline
  /** Called before each event runs. */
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

  /**
   * Runs `run` immediately if the process is running, queues it if the process is paused, and drops it if the process
   * is dead.
   */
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

  /**
   * Queues `run` ahead of all other events of a paused process, as if the pause had interrupted a long-running
   * callback.
   */
  enterFirst(run: () => void): void {
    this.#held.unshift({ kind: 'timer', run })
  }

  /** Number of effects so far: messages sent and writes started. */
  get effectCount(): number {
    return this.#effectCount
  }

  /** Counts an effect. The network and the disk call this before each send and each write. */
  effect(): void {
    if (this.#state === 'dead') return
    if (this.#limit !== null && this.#effectCount >= this.#limit.effectCount) return this.#limit.reach()
    this.#effectCount += 1
  }

  /**
   * Allows `effectCount` more message sends or disk writes, and calls `reach` when the next one is attempted, which may
   * kill the process mid-event. Infinity disables the limit.
   */
  stopAfter(effectCount: number, reach: () => void): void {
    this.#limit = { effectCount: this.#effectCount + effectCount, reach }
  }

  pause(): void {
    if (this.#state === 'running') this.#state = 'paused'
  }

  /**
   * Delivers all queued events in a burst, each as a separate timeline event. With `timersFirst`, timers go first, as
   * in Node.
   */
  resume(timersFirst: boolean): void {
    if (this.#state !== 'paused') return
    this.#state = 'running'
    const held = this.#held
    this.#held = []
    const timers = timersFirst ? held.filter((entry) => entry.kind === 'timer') : []
    const rest = timersFirst ? held.filter((entry) => entry.kind !== 'timer') : held
    for (const { kind, run } of [...timers, ...rest]) this.#timeline.after(0, () => this.enter(kind, run))
  }

  /** Kills the process permanently. It receives no more events, and its effects are discarded. */
  kill(): void {
    this.#state = 'dead'
    this.#held = []
  }
}
