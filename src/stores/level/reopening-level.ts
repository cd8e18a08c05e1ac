// An open LevelDB that survives a shortage of descriptors. LevelDB creates files while it writes and in the background.
// Once it fails to get a descriptor for one, it refuses every write until it is reopened. Nothing of a write that it
// refuses for that reason has reached the disk, so the write is repeated then (H78). Reads wait meanwhile.
import type { Level } from 'level'
import { needDescriptors, retryOnExhaustion } from '../files/exhaustion.js'
import type { BytesOptions, LevelDatabase, LevelIterator, LevelRange } from './database.js'
import { lacksFiles } from './failures.js'
import type { JournalWriter } from './journal-writer.js'

/** A LevelDB from one opening to the next. */
export interface OpenedLevel {
  readonly level: Level<Uint8Array, Uint8Array>
  readonly journal: JournalWriter
}

/** Maximum number of files that LevelDB and the store have open at once while they open a log. */
const OPENING_FILES = 12

interface Gate {
  readonly whenOpen: Promise<void>
  readonly open: () => void
}

export class ReopeningLevel {
  readonly #folder: string
  readonly #open: () => Promise<OpenedLevel>
  #opened: OpenedLevel
  /** Whether LevelDB must be reopened before it writes again. */
  #isRefusing = false
  /** Present from the first attempt to reopen it until that ends. */
  #gate: Gate | null = null
  #iterators = 0
  #onceUnread: (() => void) | null = null

  private constructor(folder: string, open: () => Promise<OpenedLevel>, opened: OpenedLevel) {
    this.#folder = folder
    this.#open = open
    this.#opened = opened
  }

  /** `open` is called again where LevelDB must be reopened. */
  static async open(folder: string, open: () => Promise<OpenedLevel>): Promise<ReopeningLevel> {
    return new ReopeningLevel(folder, open, await open())
  }

  /** One call at a time. `write` may be called several times, and must do the same each time. */
  async write(write: (opened: OpenedLevel) => Promise<void>): Promise<void> {
    try {
      await retryOnExhaustion(async () => {
        if (this.#isRefusing) await this.#openAnew()
        await write(this.#opened).catch((error: unknown) => {
          this.#isRefusing = lacksFiles(error)
          throw error
        })
      }, lacksFiles)
    } finally {
      this.#gate?.open()
      this.#gate = null
    }
  }

  async get(key: Uint8Array, options: BytesOptions): Promise<Uint8Array | undefined> {
    await this.#gate?.whenOpen
    return await this.#opened.level.get(key, options)
  }

  async compactRange(first: Uint8Array, last: Uint8Array, options: BytesOptions): Promise<void> {
    await this.#gate?.whenOpen
    const { level, journal } = this.#opened
    // The type of `Level` has only what its build for browsers has, too.
    const native = level as Pick<LevelDatabase, 'compactRange' | 'close'>
    await journal.compact(async () => await native.compactRange?.(first, last, options))
  }

  iterator(options: LevelRange): LevelIterator {
    const begun = this.#gate === null ? this.#begin(options) : this.#beginAfter(this.#gate, options)
    return {
      nextv: async (size) => await (await begun).nextv(size),
      close: async () => {
        const iterator = await begun
        await iterator.close().finally(() => this.#end())
      },
    }
  }

  async close(): Promise<void> {
    const { level, journal } = this.#opened
    try {
      await level.close()
    } finally {
      await journal.close()
    }
  }

  async #openAnew(): Promise<void> {
    // Before anything is closed: an opening that fails half-way has cost time and left files behind.
    await needDescriptors(this.#folder, OPENING_FILES)
    this.#gate ??= closedGate()
    // LevelDB would end the iterators that are under way. Each reads a few pages.
    if (this.#iterators > 0) {
      await new Promise<void>((resolve) => {
        this.#onceUnread = resolve
      })
    }
    await this.close()
    this.#opened = await this.#open()
    this.#isRefusing = false
  }

  #beginAfter({ whenOpen }: Gate, options: LevelRange): Promise<LevelIterator> {
    const begun = whenOpen.then(() => this.#begin(options))
    // The first call of the iterator tells.
    begun.catch(() => undefined)
    return begun
  }

  #begin(options: LevelRange): LevelIterator {
    const iterator = this.#opened.level.iterator(options)
    this.#iterators += 1
    return iterator
  }

  #end(): void {
    this.#iterators -= 1
    if (this.#iterators === 0) this.#onceUnread?.()
  }
}

function closedGate(): Gate {
  let open = (): void => undefined
  const whenOpen = new Promise<void>((resolve) => {
    open = resolve
  })
  return { whenOpen, open }
}
