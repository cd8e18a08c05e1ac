// A LevelDB wrapper that survives file descriptor exhaustion. LevelDB creates files during writes and in the
// background, and once that fails it rejects every write until it is reopened. No part of such a write has reached the
// disk, so it is safe to retry after reopening (H78). Reads wait in the meantime. A file that another program holds on
// Windows has the same effect and the same remedy.
import { readdir } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { Level } from 'level'
import { needDescriptors, retryOnExhaustion, retryWhileInUse } from '../files/exhaustion.js'
import type { BytesOptions, LevelDatabase, LevelIterator, LevelRange } from './database.js'
import { lacksFiles, OPENING_FILES } from './failures.js'
import { journalsAmong } from './file-names.js'
import type { JournalWriter } from './journal-writer.js'
import type { NativeBatch } from './native-batch.js'

/** An open LevelDB instance and its journal writer, replaced on each reopen. */
export interface OpenedLevel {
  readonly level: Level<Uint8Array, Uint8Array>
  readonly journal: JournalWriter
  /** Reused for every write, so it keeps the size of the largest. */
  readonly batch: NativeBatch
}

/**
 * The key encoding of an iterator that returns no keys. classic-level still allocates an empty buffer for each key,
 * unless the format is text. It accepts the bounds of the range as bytes in any format.
 */
const NO_KEYS = { name: 'no-keys', format: 'utf8', encode: (key: never) => key, decode: (key: never) => key } as never

const FLUSH_POLL_MS = 10
/** Limits the wait for a flush, because a journal that LevelDB fails to delete looks like one. */
const MAX_FLUSH_WAIT_MS = 10_000

export class ReopeningLevel {
  readonly #folder: string
  readonly #open: () => Promise<OpenedLevel>
  #opened: OpenedLevel
  /** Whether LevelDB must be reopened before it writes again. */
  #isRefusing = false
  /** Blocks reads from the first attempt to reopen the database until the write settles; otherwise null. */
  #gate: PromiseWithResolvers<void> | null = null
  #iterators = 0
  /** Has at most two callbacks: for a reopen, and for a flush. */
  readonly #onIteratorsClosed: (() => void)[] = []

  private constructor(folder: string, open: () => Promise<OpenedLevel>, opened: OpenedLevel) {
    this.#folder = folder
    this.#open = open
    this.#opened = opened
  }

  /** Opens the database with `open`, which is called again for every reopen. */
  static async open(folder: string, open: () => Promise<OpenedLevel>): Promise<ReopeningLevel> {
    return new ReopeningLevel(folder, open, await retryWhileInUse(open))
  }

  /**
   * Runs a write, reopening and retrying if descriptors ran out. Calls must not overlap, and `write` must do the same
   * thing on each attempt.
   */
  async write(write: (opened: OpenedLevel) => Promise<void>): Promise<void> {
    try {
      await retryOnExhaustion(async () => {
        if (this.#isRefusing) await this.#reopen()
        await write(this.#opened).catch((error: unknown) => {
          this.#isRefusing = lacksFiles(error)
          throw error
        })
      }, lacksFiles)
    } finally {
      this.#gate?.resolve()
      this.#gate = null
    }
  }

  async get(key: Uint8Array, options: BytesOptions): Promise<Uint8Array | undefined> {
    await this.#gate?.promise
    return await this.#opened.level.get(key, options)
  }

  async compactRange(first: Uint8Array, last: Uint8Array, options: BytesOptions): Promise<void> {
    await this.#waitForFlush()
    await this.#gate?.promise
    const { level, journal } = this.#opened
    // The `Level` type declares only the methods that its browser build also has.
    const native = level as Pick<LevelDatabase, 'compactRange' | 'close'>
    await journal.compact(async () => await native.compactRange?.(first, last, options))
  }

  iterator(options: LevelRange): LevelIterator {
    const begun = this.#gate === null ? this.#begin(options) : this.#beginAfter(this.#gate.promise, options)
    return {
      nextv: async (size) => await (await begun).nextv(size),
      close: async () => {
        const iterator = await begun
        await iterator.close().finally(() => this.#end())
      },
    }
  }

  /** Resolves once no iterator is open. Each reads only a few pages. */
  async iteratorsClosed(): Promise<void> {
    if (this.#iterators > 0) await new Promise<void>((resolve) => this.#onIteratorsClosed.push(resolve))
  }

  async close(): Promise<void> {
    const { level, journal } = this.#opened
    try {
      await journal.checkJournal()
      await level.close()
    } finally {
      await journal.close()
    }
  }

  /**
   * Waits while a full write buffer, which keeps its journal, has yet to be flushed. LevelDB's `compactRange` would wait
   * for that at the head of the write queue, and so block every write until the compaction thread is free.
   */
  async #waitForFlush(): Promise<void> {
    const { level } = this.#opened
    const deadline = performance.now() + MAX_FLUSH_WAIT_MS
    while (level.status === 'open' && performance.now() < deadline) {
      if (journalsAmong(await readdir(this.#folder).catch(() => [])).length <= 1) return
      await delay(FLUSH_POLL_MS)
    }
  }

  async #reopen(): Promise<void> {
    // Check before closing anything, because an open that fails halfway wastes time and leaves files behind.
    await needDescriptors(this.#folder, OPENING_FILES)
    this.#gate ??= Promise.withResolvers()
    // Closing would abort open iterators.
    await this.iteratorsClosed()
    await this.close()
    this.#opened = await this.#open()
    this.#isRefusing = false
  }

  #beginAfter(whenOpen: Promise<void>, options: LevelRange): Promise<LevelIterator> {
    const begun = whenOpen.then(() => this.#begin(options))
    // Avoid an unhandled rejection. The caller gets the error from its first call on the iterator.
    begun.catch(() => undefined)
    return begun
  }

  #begin(options: LevelRange & { readonly skipsKeys?: boolean }): LevelIterator {
    const iterator = this.#opened.level.iterator(
      options.skipsKeys ? { ...options, keys: false, keyEncoding: NO_KEYS } : options,
    )
    this.#iterators += 1
    return iterator
  }

  #end(): void {
    this.#iterators -= 1
    if (this.#iterators === 0) for (const resolve of this.#onIteratorsClosed.splice(0)) resolve()
  }
}
