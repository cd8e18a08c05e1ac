// A shadow copy of one node's log, including payloads, built from the appends, truncations and compactions in its
// Outputs. Entries at or below the base index are committed, and are looked up in the committed log.
import type { LogEntry, LogIndex } from '../../core/types.js'
import {
  chainOf,
  type CommittedLog,
  configurationIn,
  EMPTY_CHAIN,
  type IndexedConfiguration,
  type ChainedEntry,
} from './committed-log.js'

/** The checkers' own copy of a node's log, rebuilt each time the node starts. */
export class ShadowLog {
  readonly #committed: CommittedLog
  #baseIndex: LogIndex = 0
  #entries: ChainedEntry[] = []
  #configurations: IndexedConfiguration[] = []

  constructor(committed: CommittedLog) {
    this.#committed = committed
  }

  get lastIndex(): LogIndex {
    return this.#baseIndex + this.#entries.length
  }

  /** The log entries that have not been compacted. */
  get entries(): readonly LogEntry[] {
    return this.#entries.map(({ entry }) => entry)
  }

  /** Returns the entry at `index`, even if it was compacted, or undefined past the end of the log. */
  at(index: LogIndex): ChainedEntry | undefined {
    return index <= this.#baseIndex ? this.#committed.at(index) : this.#entries[index - this.#baseIndex - 1]
  }

  /** The newest configuration in the log; null if none is known. */
  get configuration(): IndexedConfiguration | null {
    return this.#configurations.at(-1) ?? null
  }

  /** Returns the newest configuration before `index`. */
  configurationBefore(index: LogIndex): IndexedConfiguration | null {
    return this.#configurations.findLast((held) => held.index < index) ?? null
  }

  /** Resets the log to start after the committed entry at `baseIndex`, with the configuration at that index. */
  reset(baseIndex: LogIndex, configuration: IndexedConfiguration | null = null): void {
    this.#baseIndex = baseIndex
    this.#entries = []
    this.#configurations = configuration === null ? [] : [configuration]
  }

  /** Appends the entry, replacing any entries at or after its index. */
  append(entry: LogEntry): ChainedEntry {
    this.#entries.length = Math.min(this.#entries.length, Math.max(0, entry.index - this.#baseIndex - 1))
    // Drop the configurations whose entries are being overwritten, so that the previous one applies again (H43).
    while ((this.configuration?.index ?? 0) >= entry.index) this.#configurations.pop()
    const configuration = configurationIn(entry)
    if (configuration !== null) this.#configurations.push(configuration)
    const chained = { entry, chain: chainOf(this.at(this.lastIndex)?.chain ?? EMPTY_CHAIN, entry) }
    this.#entries.push(chained)
    return chained
  }
}
