// Reads all records of a state slowly and endlessly (scrubbing), so that damage is found before a Raft snapshot for
// another member needs them. The scrubber uses the same verified reads as a Raft snapshot. That also finds damage that
// a compaction has copied into a table with valid checksums, and it is unaffected by compactions that remove tables.
import { textOf } from '../../base/errors.js'
import type { ProgressLog } from '../../node/layer-access.js'
import { hasCode } from '../../base/values.js'
import { ALL_KEYS, isEmpty, type Range, remainder } from '../keys.js'
import type { Table } from './database.js'
import { VALUES } from './records.js'
import type { Page } from './verified-reads.js'

/** One page is read per interval. A page ends at `PAGE_ENTRIES`, or at `LEVEL_LIMITS.pageBytes`. */
const INTERVAL_MS = 1_000
const PAGE_ENTRIES = 1_024
/** The first page waits longer, so that it doesn't compete with the node's startup, which has just verified tables. */
const START_DELAY_MS = 10_000

interface ScrubberOptions {
  readonly readPage: (range: Range, count: number) => Promise<Page>
  readonly tables: readonly Table[]
  readonly reportCorruption: (error: unknown) => void
  readonly log: ProgressLog
}

export class Scrubber {
  readonly #options: Omit<ScrubberOptions, 'tables'>
  #timer: NodeJS.Timeout
  #left: Range
  #hasLoggedFailure = false
  #isStopped = false

  /** Starts at a random table, so that a process that restarts often still covers all of them. */
  constructor({ tables, ...options }: ScrubberOptions) {
    const start = tables[Math.floor(Math.random() * tables.length)]?.firstKey ?? ''
    this.#options = options
    this.#left = { ...ALL_KEYS, gte: start < VALUES ? '' : start.slice(1) }
    this.#timer = setTimeout(() => void this.#verifyPage(), START_DELAY_MS).unref()
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  async #verifyPage(): Promise<void> {
    try {
      const { range } = await this.#options.readPage(this.#left, PAGE_ENTRIES)
      const left = remainder(this.#left, range)
      this.#left = isEmpty(left) ? ALL_KEYS : left
      this.#hasLoggedFailure = false
    } catch (error) {
      if (this.#isStopped) return
      if (hasCode(error, 'LEVEL_CORRUPTION')) return this.#options.reportCorruption(error)
      // Any other error, such as a lack of file descriptors, is no evidence of damage. The page is read again.
      if (!this.#hasLoggedFailure) this.#options.log({ reason: textOf(error) }, 'Verification of the state postponed')
      this.#hasLoggedFailure = true
    }
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#verifyPage(), INTERVAL_MS).unref()
  }
}
