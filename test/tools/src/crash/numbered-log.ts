// A model of a log built from numbered writes. A write's number determines its content, so the last number found after
// a crash determines what the whole log must contain. For each entry, only the number of its write is kept.
import type { HardState, LogEntry, LogIndex, Term } from '../../../../dist/core/types.js'
import type { LogStore, LogWrite, RestoredLog, StoreIdentity } from '../../../../dist/interfaces/log-store.js'

/** Number of writes between two compactions, and of entries that a compaction leaves. */
const COMPACTION_WRITES = 20
const TRAILING_ENTRIES = 30
/** Every this many writes, the term increases and a suffix is overwritten, as after a leader change. */
const TERM_WRITES = 7
const RESET_WRITES = 211
const IDENTITY_WRITES = 31
const MANY_ENTRIES = 200
/**
 * In each cycle of four times this many writes, this many have large entries. These make the stores roll over to new
 * files (every 4 MiB in LevelDB).
 */
const LARGE_WRITES = 50
const LARGE_BYTES = 40_000

/** The expected log after `number` writes. Also generates the next write. */
export class NumberedLog {
  #number = 0
  #baseIndex: LogIndex = 0
  /** For each entry after `baseIndex`, the number of its write. */
  #writers: number[] = []
  #hardState: HardState = { currentTerm: 0, votedFor: null }
  #identity: StoreIdentity | null = null
  /** Possible start indexes of the log, since a compaction that runs concurrently with the writes may be lost. */
  #bases: Set<LogIndex> = new Set([0])

  /** Returns the log after write `number`. */
  static after(number: number): NumberedLog {
    const log = new NumberedLog()
    while (log.#number < number) log.#advance()
    return log
  }

  get number(): number {
    return this.#number
  }

  get baseIndex(): LogIndex {
    return this.#baseIndex
  }

  get lastIndex(): LogIndex {
    return this.#baseIndex + this.#writers.length
  }

  get hardState(): HardState {
    return this.#hardState
  }

  get identity(): StoreIdentity | null {
    return this.#identity
  }

  get possibleBases(): ReadonlySet<LogIndex> {
    return this.#bases
  }

  /** Advances by one write, and returns that write and the index to compact to afterwards. */
  next(): { readonly batch: LogWrite; readonly compactTo: LogIndex | null } {
    const { first, count, compactTo } = this.#advance()
    const number = this.#number
    const entries = Array.from({ length: count }, (_, at) => entryOf(first + at, number))
    const batch: LogWrite = {
      ...(isReset(number) ? { resetTo: { index: first - 1, term: termOf(number) } } : {}),
      ...(count > 0 ? { entries } : {}),
      ...(hasHardState(number) ? { hardState: hardStateOf(number) } : {}),
      ...(hasIdentity(number) ? { identity: identityOf(number) } : {}),
    }
    return { batch, compactTo }
  }

  entryAt(index: LogIndex): LogEntry {
    return entryOf(index, this.#writers[index - this.#baseIndex - 1] as number)
  }

  /** Advances by one write without building its payloads. `first` is the first index that the write replaced. */
  #advance(): { readonly first: LogIndex; readonly count: number; readonly compactTo: LogIndex | null } {
    const number = ++this.#number
    if (isReset(number)) {
      this.#baseIndex = this.lastIndex + 10
      this.#writers = []
      this.#bases = new Set([this.#baseIndex])
    }
    const count = entryCountOf(number)
    if (count > 0 && number % TERM_WRITES === 0) this.#writers.length -= Math.min(5, this.#writers.length)
    const first = this.lastIndex + 1
    for (let at = 0; at < count; at++) this.#writers.push(number)
    if (hasHardState(number)) this.#hardState = hardStateOf(number)
    if (hasIdentity(number)) this.#identity = identityOf(number)
    const target = this.lastIndex - TRAILING_ENTRIES
    const compactTo = number % COMPACTION_WRITES === 0 && target > this.#baseIndex ? target : null
    if (compactTo !== null) this.#compact(compactTo)
    return { first, count, compactTo }
  }

  #compact(index: LogIndex): void {
    this.#writers.splice(0, index - this.#baseIndex)
    this.#baseIndex = index
    this.#bases.add(index)
  }
}

/** Number of the last write in a restored log. The timestamp of an entry is the number of its write. */
export async function lastNumber(store: LogStore, restored: RestoredLog): Promise<number> {
  const { firstIndex, lastIndex, hardState } = restored
  const [last] = lastIndex < firstIndex ? [] : await store.read(lastIndex, lastIndex, Number.MAX_SAFE_INTEGER)
  return Math.max(hardState.currentTerm, last?.timestamp ?? 0)
}

/** Returns a write's entry count. Every write is identifiable by its entries, its hard state, or both. */
function entryCountOf(number: number): number {
  if (isReset(number) || number % 5 === 3) return 0
  return number % 40 === 6 ? MANY_ENTRIES : 1 + (number % 9)
}

function hasHardState(number: number): boolean {
  return isReset(number) || number % 5 !== 1
}

function hasIdentity(number: number): boolean {
  return number % IDENTITY_WRITES === 0
}

function isReset(number: number): boolean {
  return number % RESET_WRITES === 0
}

function termOf(number: number): Term {
  return 1 + Math.floor(number / TERM_WRITES)
}

function hardStateOf(number: number): HardState {
  return { currentTerm: number, votedFor: number % 4 === 0 ? null : `node-${number % 3}` }
}

function identityOf(number: number): StoreIdentity {
  return { clusterId: 'crash', nonce: `nonce-${number}`, storeId: 'store', bootCount: number, leasePromiseMs: 0 }
}

function entryOf(index: LogIndex, number: number): LogEntry {
  const isLarge = entryCountOf(number) < MANY_ENTRIES && Math.floor(number / LARGE_WRITES) % 4 === 1
  const bytes = isLarge ? LARGE_BYTES : (index * 37 + number) % 700
  const type = index % 50 === 0 ? 'configuration' : 'command'
  const data = new Uint8Array(bytes).fill((index * 7 + number) % 251)
  return { index, term: termOf(number), type, timestamp: number, data }
}
