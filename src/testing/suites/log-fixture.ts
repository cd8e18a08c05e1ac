// Helpers for the log store suite: a store under test that can be restarted or crashed, and entry factories. The
// fixture closes every store that it opened.
import type { LogEntry, LogIndex, Term } from '../../core/types.js'
import type { LogStore, RestoredLog } from '../../interfaces/log-store.js'
import { expectEqual, type StoreFactory } from './conformance.js'

/** Manages the LogStore under test in one conformance case: opens, restarts, crashes and closes it. */
export class LogFixture {
  readonly #factory: StoreFactory<LogStore>
  #store: LogStore | null = null

  constructor(factory: StoreFactory<LogStore>) {
    this.#factory = factory
  }

  /** The currently open store. */
  get store(): LogStore {
    if (this.#store === null) throw new Error('the case has no open store: call open() or restart() first')
    return this.#store
  }

  async open(): Promise<RestoredLog> {
    this.#store = await this.#factory.create()
    return await this.#store.open()
  }

  /** Closes the store and opens it again. */
  async restart(): Promise<RestoredLog> {
    await this.store.close()
    return await this.#reopen()
  }

  /** Simulates a power loss if the factory supports it, and otherwise restarts the store. */
  async crash(): Promise<RestoredLog> {
    if (this.#factory.crash === undefined) return await this.restart()
    await this.#factory.crash()
    return await this.#reopen()
  }

  /** Checks the whole log through `read`, and that no entries exist before or after it. */
  async expectLog(expected: readonly LogEntry[], what: string): Promise<void> {
    const first = expected[0]?.index ?? 1
    const last = first + expected.length - 1
    if (expected.length > 0) expectEqual(await this.store.read(first, last, ALL), expected, what)
    expectEqual(await this.store.read(last + 1, last + 10, ALL), [], `${what}, past its end`)
    if (first > 1) expectEqual(await this.store.read(first - 1, last, ALL), [], `${what}, before its beginning`)
  }

  async finish(): Promise<void> {
    try {
      await this.#store?.close()
    } finally {
      await this.#factory.destroy?.()
    }
  }

  async #reopen(): Promise<RestoredLog> {
    // Clear the reference first, so that cleanup doesn't close the old store if reopening fails.
    this.#store = null
    const store = await this.#factory.reopen()
    this.#store = store
    return await store.open()
  }
}

/** A `maxBytes` value that makes `read` return all requested entries. */
export const ALL: number = Number.MAX_SAFE_INTEGER

/** Returns a command entry whose bytes derive from its index and term. */
export function command(index: LogIndex, term: Term, sizeBytes: number = 12): LogEntry {
  const data = new Uint8Array(sizeBytes)
  for (let at = 0; at < sizeBytes; at++) data[at] = (index * 31 + term * 7 + at) % 256
  return { index, term, type: 'command', timestamp: 1_700_000_000_000 + index, data }
}

/** Returns the command entries `first..last` of one term. */
export function commands(first: LogIndex, last: LogIndex, term: Term, sizeBytes: number = 12): readonly LogEntry[] {
  return Array.from({ length: last - first + 1 }, (_, i) => command(first + i, term, sizeBytes))
}

/** Returns a configuration entry with every field that the contract requires. */
export function configurationEntry(index: LogIndex, term: Term): LogEntry {
  return { ...command(index, term, 40), type: 'configuration' as LogEntry['type'] }
}
