// Follows a change feed of one database on one process: for a key, a range or a sublevel. Now and then it resumes from a
// cursor that any process has stored. After a gap, it reads a snapshot and continues from there. Every change, gap and
// snapshot is compared with the model.
import type { LevelChange } from '../../../../dist/abstract-level/index.js'
import type { LogIndex } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { hasCode } from '../../../../dist/base/values.js'
import type { DatabaseModel } from './database-model.js'
import type { Keyspace } from './keyspace.js'
import { brief, entriesIn, isSame, type KeyRange, type Pair } from './level-model.js'
import type { LevelProcess } from './level-process.js'
import { AMPLE_FEED_BYTES } from './level-settings.js'

/** Limits how often a reader goes back to an old cursor, so that it reaches the end. */
const MAX_JUMPS = 3

interface FeedReaderOptions {
  readonly database: string
  readonly random: SimulationRandom
  /** The cursors that the database's readers on all processes have stored, oldest first. The reader adds its own. */
  readonly cursors: string[]
}

export class FeedReader {
  /** How often the feed has ended because its process could not reach a majority. */
  cutOffCount = 0
  readonly #process: LevelProcess
  readonly #root: Keyspace
  readonly #space: Keyspace
  readonly #model: DatabaseModel
  readonly #random: SimulationRandom
  readonly #cursors: string[]
  readonly #range: KeyRange
  /** The options of `changes` that select `#range`. */
  readonly #selection: object
  readonly #progress: boolean
  /** Cursor of the last change or snapshot that was handled. */
  #cursor: string
  #jumpCount = 0

  constructor(process: LevelProcess, { database, random, cursors }: FeedReaderOptions) {
    const spaces = process.keyspacesOf(database)
    const space = random.pick(spaces)
    const key = random.pick(space.keys)
    const range = space.drawRange(random)
    const kind = random.pick(['all', 'all', 'range', 'key'] as const)
    this.#process = process
    this.#root = spaces[0] as Keyspace
    this.#space = space
    this.#model = process.context.ledger.log.database(database)
    this.#random = random
    this.#cursors = cursors
    this.#range = { all: { prefix: space.prefix }, range, key: { gte: key, lte: key } }[kind]
    this.#selection = { all: {}, range: space.localRange(range), key: { key: space.local(key) } }[kind]
    this.#progress = random.chance(0.4)
    this.#cursor = this.#storedCursor()
  }

  /** Whether the reader has every change. With `progress`, its cursor must also have passed the changes of others. */
  get isUpToDate(): boolean {
    if (this.#progress) return this.#after === this.#process.context.ledger.log.lastChangeIndex
    return this.#model.changeAfter(this.#after, this.#range) === undefined
  }

  /** Follows the change feed until `signal` is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) await this.#attempt(() => this.#follow(signal))
  }

  /** Waits until the database can be read, and compares all its contents with the model. */
  async checkContents(): Promise<void> {
    while (!(await this.#attempt(() => this.#readSnapshot())));
  }

  /** The log index in the reader's cursor. */
  get #after(): LogIndex {
    return Number.parseInt(this.#cursor, 10)
  }

  /** Resolves with whether `task` succeeded. */
  async #attempt(task: () => Promise<unknown>): Promise<boolean> {
    try {
      await task()
      return true
    } catch (error) {
      this.#process.outcomeOf(error)
      await this.#process.pause(this.#process.context.settings.unitMs)
      return false
    }
  }

  /** The cursor may be ahead of this node's state, or far behind. */
  #storedCursor(): string {
    return this.#random.pick(this.#cursors.slice(-this.#random.pick([1, 10, Infinity])))
  }

  #store(cursor: string): void {
    this.#cursor = cursor
    if (!this.#cursors.includes(cursor)) this.#cursors.push(cursor)
  }

  /** Reads the whole database, and returns the cursor at which it was read. */
  async #readSnapshot(): Promise<string> {
    const { level } = this.#root
    const snapshot = level.snapshot()
    try {
      const cursor = await snapshot.cursor()
      const first = Number.parseInt(cursor, 10)
      const found = await level.iterator({ snapshot }).all()
      // Keys may have expired since the change that the cursor names.
      const versions = this.#model.versionsIn({ first, last: (this.#model.changeAfter(first)?.index ?? Infinity) - 1 })
      const due = versions.map(({ contents }) => entriesIn(contents))
      if (!due.some((entries) => isSame(found, entries))) {
        this.#process.fail('read-value', `at ${first} it holds ${brief(found)}, not ${due.map(brief).join(' or ')}`)
      }
      return cursor
    } finally {
      await snapshot.close()
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const process = this.#process
    const random = this.#random
    const options = { ...this.#selection, after: this.#cursor, progress: this.#progress, signal }
    const openedAt = process.context.ledger.log.lastIndex
    const isAhead = this.#after > process.incarnation.stateMachine.lastChangeIndex
    try {
      for await (const change of this.#space.level.changes(options)) {
        this.#check(change)
        if (isAhead) process.count('feed.fromNodeAhead')
        this.#store(change.cursor)
        if (random.chance(0.05)) await process.pause(random.between(0, process.context.settings.unitMs))
        if (random.chance(0.08) && this.#jumpCount++ < MAX_JUMPS) return void (this.#cursor = this.#storedCursor())
      }
    } catch (error) {
      if (hasCode(error, 'LEVEL_CONNECTION_LOST')) this.cutOffCount += 1
      if (!hasCode(error, 'LEVEL_FEED_GAP')) throw error
      this.#checkGap(error as Error, openedAt)
      this.#store(await this.#readSnapshot())
    }
  }

  #check({ index, cursor, operations }: LevelChange<string, string>): void {
    const process = this.#process
    const { prefix } = this.#space
    const due = this.#model.changeAfter(this.#after, this.#range)
    const writes = operations.map((done): Pair => [prefix + done.key, done.type === 'put' ? done.value : null])
    const isDue =
      writes.length === 0
        ? this.#progress && this.#after < index && index < (due?.index ?? Infinity)
        : index === due?.index && isSame(writes.toSorted(byKey), due.writes.toSorted(byKey))
    if (!isDue || Number.parseInt(cursor, 10) !== index) {
      const got = brief([index, writes])
      const wanted = brief([due?.index, due?.writes])
      process.fail('watch-complete', `after ${this.#cursor}, its feed gave ${got}, not ${wanted}`)
    }
    if (writes.length === 0) return process.count('feed.progress')
    process.count(due?.upload === null ? 'feed.change' : 'feed.upload')
    if (index <= process.incarnation.stateMachine.resetIndex) process.count('feed.fromHistory')
  }

  #checkGap({ message }: Error, openedAt: LogIndex): void {
    const process = this.#process
    const after = this.#after
    const isInMemory =
      after >= process.incarnation.stateMachine.resetIndex &&
      process.context.settings.feedBytes === AMPLE_FEED_BYTES &&
      !this.#model.changes.some(({ index, upload }) => index > after && upload !== null)
    if (isInMemory || this.#model.retainsAfter(after, { openedAt })) {
      process.fail('watch-complete', `its feed reported a gap after ${this.#cursor}, within the retention: ${message}`)
    }
    process.count(after < (this.#model.history?.after ?? Infinity) ? 'feed.gap.beforeHistory' : 'feed.gap.evicted')
  }
}

function byKey([one]: Pair, [other]: Pair): number {
  return one < other ? -1 : 1
}
