// Schedules seeds across threads so that all hunts finish quickly. A hunt is complete once every seed before its first
// violation has finished, so it reports the same seed with any number of threads.
import type { Check } from '../../../../dist/testing/checkers/checks.js'

/** A search for one bug: runs seeds from `firstSeed` onward until one ends with a violation. */
export interface Hunt {
  readonly bug: string
  readonly firstSeed: bigint
}

/** One seed of one hunt. */
export interface HuntTask {
  readonly hunt: number
  /** Position of the seed in the hunt, from 0. */
  readonly attempt: number
}

export interface HuntResult extends Hunt {
  /** Number of seeds needed to find the bug; null if it wasn't found within `maxSeeds`. */
  readonly seeds: number | null
  readonly check: Check | null
  readonly violation: string | null
}

/** The result of a seed. */
export interface Finding {
  readonly check: Check | null
  readonly violation: string | null
}

interface Progress {
  next: number
  /** The first attempt that found a violation, or `maxSeeds` if none has yet. Only earlier attempts still matter. */
  end: number
  running: number
  found: Finding | null
  isReported: boolean
}

export class HuntPlan {
  readonly #hunts: readonly Hunt[]
  readonly #progress: readonly Progress[]
  readonly #onResult: (result: HuntResult) => void
  /** The hunt of each thread. A thread stays with its hunt as long as that has seeds left. */
  readonly #threads = new Map<number, number>()

  constructor(hunts: readonly Hunt[], maxSeeds: number, onResult: (result: HuntResult) => void) {
    this.#hunts = hunts
    this.#progress = hunts.map(() => ({ next: 0, end: maxSeeds, running: 0, found: null, isReported: false }))
    this.#onResult = onResult
  }

  /** Returns a thread's next task, or null if none is left to start. */
  take(thread: number): HuntTask | null {
    const hunt = this.#pick(this.#threads.get(thread))
    const progress = hunt === null ? undefined : this.#progress[hunt]
    if (hunt === null || progress === undefined) return null
    this.#threads.set(thread, hunt)
    progress.running += 1
    progress.next += 1
    return { hunt, attempt: progress.next - 1 }
  }

  done({ hunt, attempt }: HuntTask, { violation, check }: Finding): void {
    const progress = this.#progress[hunt]
    if (progress === undefined) return
    progress.running -= 1
    if (violation !== null && attempt < progress.end) {
      progress.found = { violation, check }
      progress.end = attempt
    }
    if (progress.running > 0 || progress.next < progress.end || progress.isReported) return
    progress.isReported = true
    this.#onResult(this.#resultOf(hunt, progress))
  }

  seedOf({ hunt, attempt }: HuntTask): bigint {
    return (this.#hunts[hunt]?.firstSeed ?? 0n) + BigInt(attempt)
  }

  bugOf({ hunt }: HuntTask): string {
    return this.#hunts[hunt]?.bug ?? ''
  }

  /**
   * Picks the thread's current hunt if it has seeds left, then a hunt that hasn't started, then any unfinished hunt.
   */
  #pick(current: number | undefined): number | null {
    const isOpen = ({ next, end }: Progress): boolean => next < end
    if (current !== undefined && this.#progress[current] !== undefined && isOpen(this.#progress[current]))
      return current
    const fresh = this.#progress.findIndex((progress) => progress.next === 0 && isOpen(progress))
    if (fresh !== -1) return fresh
    const open = this.#progress.findIndex(isOpen)
    return open === -1 ? null : open
  }

  #resultOf(hunt: number, { end, found }: Progress): HuntResult {
    const { bug, firstSeed } = this.#hunts[hunt] as Hunt
    if (found === null) return { bug, firstSeed, seeds: null, check: null, violation: null }
    return { bug, firstSeed, seeds: end + 1, ...found }
  }
}
