// Schedules seeds across threads so that all hunts finish quickly. A hunt is complete once every seed before its first
// violation has finished, so it reports the same seed with any number of threads.
import type { Check } from '../../../../dist/testing/checkers/checks.js'

/** A search for one bug: runs seeds from `firstSeed` onward until one ends with a violation. */
export interface BugSearch {
  readonly bug: string
  readonly firstSeed: bigint
}

/** One seed of one hunt. */
export interface SearchTask {
  readonly search: number
  /** Position of the seed in the hunt, from 0. */
  readonly attempt: number
}

export interface SearchResult extends BugSearch {
  /** Number of seeds needed to find the bug; null if it wasn't found within `maxSeeds`. */
  readonly seeds: number | null
  readonly check: Check | null
  readonly violation: string | null
}

/** The result of a seed. */
export interface SeedVerdict {
  readonly check: Check | null
  readonly violation: string | null
}

interface Progress {
  next: number
  /** The first attempt that found a violation, or `maxSeeds` if none has yet. Only earlier attempts still matter. */
  end: number
  running: number
  found: SeedVerdict | null
  isReported: boolean
}

export class SearchPlan {
  readonly #hunts: readonly BugSearch[]
  readonly #progress: readonly Progress[]
  readonly #onResult: (result: SearchResult) => void
  /** The hunt of each thread. A thread stays with its hunt as long as that has seeds left. */
  readonly #threads = new Map<number, number>()

  constructor(hunts: readonly BugSearch[], maxSeeds: number, onResult: (result: SearchResult) => void) {
    this.#hunts = hunts
    this.#progress = hunts.map(() => ({ next: 0, end: maxSeeds, running: 0, found: null, isReported: false }))
    this.#onResult = onResult
  }

  /** Returns a thread's next task, or null if none is left to start. */
  take(thread: number): SearchTask | null {
    const search = this.#pick(this.#threads.get(thread))
    const progress = search === null ? undefined : this.#progress[search]
    if (search === null || progress === undefined) return null
    this.#threads.set(thread, search)
    progress.running += 1
    progress.next += 1
    return { search, attempt: progress.next - 1 }
  }

  done({ search, attempt }: SearchTask, { violation, check }: SeedVerdict): void {
    const progress = this.#progress[search]
    if (progress === undefined) return
    progress.running -= 1
    if (violation !== null && attempt < progress.end) {
      progress.found = { violation, check }
      progress.end = attempt
    }
    if (progress.running > 0 || progress.next < progress.end || progress.isReported) return
    progress.isReported = true
    this.#onResult(this.#resultOf(search, progress))
  }

  seedOf({ search, attempt }: SearchTask): bigint {
    return (this.#hunts[search]?.firstSeed ?? 0n) + BigInt(attempt)
  }

  bugOf({ search }: SearchTask): string {
    return this.#hunts[search]?.bug ?? ''
  }

  /**
   * Picks the thread's current hunt if it has seeds left, then a hunt that hasn't started, then any unfinished hunt.
   */
  #pick(current: number | undefined): number | null {
    const isOpen = ({ next, end }: Progress): boolean => next < end
    if (current !== undefined && this.#progress[current] !== undefined && isOpen(this.#progress[current])) {
      return current
    }
    const fresh = this.#progress.findIndex((progress) => progress.next === 0 && isOpen(progress))
    if (fresh !== -1) return fresh
    const open = this.#progress.findIndex(isOpen)
    return open === -1 ? null : open
  }

  #resultOf(search: number, { end, found }: Progress): SearchResult {
    const { bug, firstSeed } = this.#hunts[search] as BugSearch
    if (found === null) return { bug, firstSeed, seeds: null, check: null, violation: null }
    return { bug, firstSeed, seeds: end + 1, ...found }
  }
}
