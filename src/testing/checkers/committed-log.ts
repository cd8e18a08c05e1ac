// The entries committed by the cluster as a whole: a single table, keyed by index, that no node may contradict (figure
// 3: log matching, leader completeness, state machine safety). It is never compacted.
import { decodeConfiguration } from '../../core/configuration-codec.js'
import type { Configuration, LogEntry, LogIndex, Term } from '../../core/types.js'
import { decodeSessionEntry } from '../../node/replicated/session-entry.js'
import type { Check, Violation } from './checks.js'

/** A log entry as tracked by the checkers. */
export interface ChainedEntry {
  readonly entry: LogEntry
  /**
   * Hash of this entry and all preceding ones. If two logs have the same hash at an index, they match up to that index.
   */
  readonly chain: number
}

interface CommittedEntry extends ChainedEntry {
  /** Term in which a node first considered the entry committed. */
  readonly committedInTerm: Term
  /** Time at which a node first considered the entry committed, in simulated ms. */
  readonly committedAtMs: number
}

/** A configuration and the index of the entry that introduced it; 0 for the bootstrap list. */
export interface IndexedConfiguration {
  readonly index: LogIndex
  readonly configuration: Configuration
}

/** What each checker gets from the simulation: the committed log, and a way to report violations. */
export interface CheckerContext {
  readonly committed: CommittedLog
  /** Reports a violation. */
  fail(check: Check, problem: string): void
}

/** Returns the configuration in an entry, or null if it is not a configuration entry. */
export function configurationIn({ index, type, data }: LogEntry): IndexedConfiguration | null {
  const configuration = type === 'configuration' ? decodeConfiguration(data) : null
  return configuration === null ? null : { index, configuration }
}

/** Chain hash of the empty log. */
export const EMPTY_CHAIN = 0x2545f491

/** Returns the chain hash after appending `entry` to a log whose chain hash is `previous`. */
export function chainOf(previous: number, entry: LogEntry): number {
  let hash = previous
  for (const word of [entry.index, entry.term, entry.type.length, Math.floor(entry.timestamp / 0x1_0000_0000)]) {
    hash = stir(hash, word)
  }
  hash = stir(hash, entry.timestamp >>> 0)
  for (const byte of entry.data) hash = stir(hash, byte)
  return hash
}

/** All entries committed in the cluster, by index, each with its term and a hash of the log up to it. */
export class CommittedLog {
  readonly #entries: CommittedEntry[] = []
  readonly #configurations: IndexedConfiguration[] = []
  /**
   * Maps (term, index) to the chain hash of every entry ever appended, because log matching also holds for uncommitted
   * entries.
   */
  readonly #chains = new Map<number, number>()

  get lastIndex(): LogIndex {
    return this.#entries.length
  }

  at(index: LogIndex): CommittedEntry | undefined {
    return this.#entries[index - 1]
  }

  /** Returns the number of commands in the entry if it is a batch, and otherwise 1. */
  weightAt(index: LogIndex): number {
    const entry = this.at(index)?.entry
    const step = entry?.type === 'session' ? decodeSessionEntry(entry.data) : null
    return step?.type === 'command' ? (step.batch?.length ?? 1) : 1
  }

  get entries(): readonly CommittedEntry[] {
    return this.#entries
  }

  /** Returns the newest committed configuration at or below `index`. */
  configurationAt(index: LogIndex): IndexedConfiguration | undefined {
    return this.#configurations.findLast((held) => held.index <= index)
  }

  /** All committed configurations. */
  get configurations(): readonly IndexedConfiguration[] {
    return this.#configurations
  }

  /** Returns the last index committed in a term before `term`. A leader of `term` must hold that entry (§5.4). */
  lastIndexBefore(term: Term): LogIndex {
    let index = this.#entries.length
    while (index > 0 && (this.#entries[index - 1] as CommittedEntry).committedInTerm >= term) index -= 1
    return index
  }

  /** Returns the last index committed at or before `atMs`. */
  lastIndexAt(atMs: number): LogIndex {
    let low = 0
    let high = this.#entries.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#entries[middle] as CommittedEntry).committedAtMs <= atMs) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Records that a node appended the entry. Returns a description of the violation, or null. */
  appended({ entry, chain }: ChainedEntry): string | null {
    const { index, term } = entry
    const key = term * 0x1_0000_0000 + index
    const held = this.#chains.getOrInsert(key, chain)
    if (held !== chain) return `two logs differ at or below entry ${index} of term ${term} (log matching)`
    return null
  }

  /**
   * Records that a node in `currentTerm` considers the entry committed. Returns whether the commit is new, or a
   * violation.
   */
  committed(chained: ChainedEntry, at: { currentTerm: Term; nowMs: number }): { isNew: boolean } | Violation {
    const { entry, chain } = chained
    const held = this.#entries[entry.index - 1]
    if (held === undefined) {
      if (entry.index !== this.#entries.length + 1) {
        return { check: 'committed-in-order', problem: `entry ${entry.index} was committed before an earlier one` }
      }
      this.#entries.push({ entry, chain, committedInTerm: at.currentTerm, committedAtMs: at.nowMs })
      const configuration = configurationIn(entry)
      if (configuration !== null) this.#configurations.push(configuration)
      return { isNew: true }
    }
    if (held.chain === chain) return { isNew: false }
    const terms = `term ${held.entry.term} there and term ${entry.term} here`
    return {
      check: 'state-machine-safety',
      problem: `entry ${entry.index} was committed twice, with ${terms} (state machine safety)`,
    }
  }
}

function stir(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1)
  return (mixed ^ (mixed >>> 15)) >>> 0
}
