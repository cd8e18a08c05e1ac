// Playback state: the position in a run and the speed. Independent of the DOM.
import type { SafetyViolation, Moment, Narration } from '../story/moment.js'
import { momentAt, type Run } from './run.js'

/** Longest idle gap in the playback of a recorded run, in seconds. */
const MAX_IDLE_S = 0.5
/** Duration of a step's animation, in seconds. */
const STEP_S = 0.45
/** How far one step may advance, in simulated ms. */
const MAX_STEP_MS = 3_000

/** A step that is being animated. */
interface Animation {
  /** The moment at which it ends. */
  readonly index: number
  readonly fromMs: number
  readonly toMs: number
  /** Real time so far, in seconds. It decides the end, because adding up tiny simulated times may never reach it. */
  elapsedS: number
}

export class Player {
  run: Run
  /** Current position, in simulated ms. */
  atMs = 0
  isPlaying = false
  /** Playback speed, in simulated ms per real second. */
  speed = 50
  /** Whether to jump between steps without animation (reduced motion). */
  reducedMotion = false
  /** Index of the current moment from the start of the run, including dropped moments. */
  #index: number
  #animation: Animation | null = null
  readonly #onChange: () => void

  constructor(run: Run, onChange: () => void) {
    this.run = run
    this.#index = momentAt(run, 0)
    this.#onChange = onChange
  }

  get moment(): Moment {
    return this.run.moments[Math.max(0, this.#index - this.run.forgotten)] as Moment
  }

  get isMoving(): boolean {
    return this.isPlaying || this.#animation !== null
  }

  get isAtEnd(): boolean {
    return this.atMs >= this.run.endsAt && this.#index >= this.run.forgotten + this.run.moments.length - 1
  }

  /** Yields the moments that have narration, up to the current one, newest first. */
  *history(): Generator<Moment> {
    const { tellings } = this.run
    const { line } = this.moment
    for (let at = tellings.length - 1; at >= 0; at--) {
      const moment = tellings[at] as Moment
      if (moment.line <= line) yield moment
    }
  }

  /** The first rule that was violated up to this moment; null if none was. */
  get broken(): SafetyViolation | null {
    const { firstViolation } = this.run
    return firstViolation !== null && firstViolation.line <= this.moment.line ? firstViolation.broken : null
  }

  /** Advances playback by `seconds` of real time. */
  advance(seconds: number): void {
    const animation = this.#animation
    if (animation !== null) {
      this.#animate(animation, seconds)
    } else if (this.isPlaying) {
      this.#play(seconds)
    }
    this.#onChange()
  }

  /** Finishes the animation of a step. */
  settle(): void {
    if (this.#animation !== null) this.#arrive(this.#animation.index)
  }

  play(isPlaying: boolean): void {
    this.settle()
    if (isPlaying && this.isAtEnd) this.jump(0)
    this.isPlaying = isPlaying
    this.#onChange()
  }

  /** Advances to the next event that the page lists. */
  step(isListed: (told: Narration) => boolean): void {
    this.isPlaying = false
    this.settle()
    const index = this.#next(isListed)
    const atMs = this.run.moments[index - this.run.forgotten]?.atMs ?? this.atMs
    if (this.reducedMotion || atMs <= this.atMs) this.#arrive(index)
    else this.#animation = { index, fromMs: this.atMs, toMs: atMs, elapsedS: 0 }
    this.#onChange()
  }

  /** Returns to the previous event that the page lists. */
  back(isListed: (told: Narration) => boolean): void {
    const { moments, forgotten } = this.run
    this.isPlaying = false
    let at = this.#index - forgotten - 1
    while (at > 0 && !isStop(moments[at] as Moment, isListed)) at -= 1
    this.#arrive(forgotten + Math.max(0, at))
    this.#onChange()
  }

  /** Pauses at the moment that has this trace line. */
  pauseAt(line: number): void {
    const { moments, forgotten } = this.run
    const at = moments.findLastIndex((moment) => moment.line <= line)
    this.isPlaying = false
    this.#arrive(forgotten + Math.max(0, at))
    this.#onChange()
  }

  jump(atMs: number): void {
    this.#animation = null
    this.atMs = atMs
    this.#index = momentAt(this.run, atMs)
    this.#onChange()
  }

  #animate(animation: Animation, seconds: number): void {
    const { index, fromMs, toMs } = animation
    animation.elapsedS += seconds
    if (animation.elapsedS >= STEP_S) return this.#arrive(index)
    this.atMs = fromMs + ((toMs - fromMs) * animation.elapsedS) / STEP_S
    this.#index = Math.min(index, momentAt(this.run, this.atMs))
  }

  #arrive(index: number): void {
    this.#animation = null
    this.#index = index
    this.atMs = this.moment.atMs
  }

  #play(seconds: number): void {
    const { run } = this
    const until = Math.min(run.endsAt, this.atMs + this.speed * seconds)
    run.extendTo(until)
    const before = this.#index
    this.atMs = until
    this.#index = Math.max(before, momentAt(run, until))
    for (let index = before + 1; index <= this.#index; index++) {
      if (run.moments[index - run.forgotten]?.broken === null) continue
      this.#arrive(index)
      this.isPlaying = false
      return
    }
    if (this.isAtEnd) this.isPlaying = false
    else if (run.endsAt < Number.POSITIVE_INFINITY) this.#skipIdleGap()
  }

  /** Skips idle gaps, which can last for minutes in a recorded run. */
  #skipIdleGap(): void {
    const next = this.run.moments[this.#index + 1 - this.run.forgotten]
    if (next !== undefined) this.atMs = Math.max(this.atMs, next.atMs - this.speed * MAX_IDLE_S)
  }

  #next(isListed: (told: Narration) => boolean): number {
    const { run } = this
    const farthest = Math.min(run.endsAt, this.atMs + MAX_STEP_MS)
    for (let index = this.#index + 1; ; index++) {
      // Simulate no further than needed: the user may want to act at exactly that moment.
      while (index - run.forgotten >= run.moments.length && (run.moments.at(-1)?.atMs ?? 0) < farthest) {
        if (!run.extend()) break
      }
      const moment = run.moments[index - run.forgotten]
      if (moment === undefined) return index - 1
      if (isStop(moment, isListed)) return index
    }
  }
}

/** Returns whether Step and Back stop at a moment. */
const isStop = ({ broken, told }: Moment, isListed: (told: Narration) => boolean): boolean =>
  broken !== null || told.some(isListed)
