// Follows the change feed of one database on one process. If the feed reports missed changes (a gap), the reader reads
// a snapshot and continues from there. Every change and snapshot is compared with the expected contents in the ledger.
import type { ReplicatedLevel } from '../../../../dist/abstract-level/index.js'
import type { LogIndex } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { hasCode } from '../../../../dist/values.js'
import { entriesIn, isSame, type Pair } from './level-model.js'
import type { LevelProcess } from './level-process.js'
import { AMPLE_FEED_BYTES } from './level-settings.js'

interface FeedReaderOptions {
  readonly database: string
  readonly random: SimulationRandom
  /** The feed cursor to continue after, which may come from another node. */
  readonly after: string
}

export class FeedReader {
  readonly database: string
  /** Cursor of the last change or snapshot that was handled. */
  cursor: string
  readonly #process: LevelProcess
  readonly #db: ReplicatedLevel
  readonly #random: SimulationRandom

  constructor(process: LevelProcess, { database, random, after }: FeedReaderOptions) {
    this.database = database
    this.cursor = after
    this.#process = process
    this.#db = process.databases.get(database) as ReplicatedLevel
    this.#random = random
  }

  /** The log index in the reader's cursor. */
  get after(): LogIndex {
    return Number.parseInt(this.cursor, 10)
  }

  get hasAllChanges(): boolean {
    return this.#process.context.ledger.changeAfter(this.database, this.after) === undefined
  }

  /** Follows the change feed until `signal` is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#follow(signal)
      } catch (error) {
        this.#process.outcomeOf(error)
        await this.#process.pause(this.#process.context.settings.unitMs)
      }
    }
  }

  /** Waits until the database can be read, and compares all its contents with the expected contents in the ledger. */
  async checkContents(): Promise<void> {
    for (;;) {
      try {
        await this.#readSnapshot()
        return
      } catch (error) {
        this.#process.outcomeOf(error)
        await this.#process.pause(this.#process.context.settings.unitMs)
      }
    }
  }

  /** Reads the whole database, and returns the cursor at which it was read. */
  async #readSnapshot(): Promise<string> {
    const snapshot = this.#db.snapshot()
    try {
      const cursor = await snapshot.cursor()
      const index = Number.parseInt(cursor, 10)
      const found = await this.#db.iterator({ snapshot }).all()
      const due = entriesIn(this.#process.context.ledger.contentsAt(this.database, index))
      if (!isSame(found, due))
        this.#process.fail('read-value', `at ${index} it holds ${JSON.stringify(found)}, not ${JSON.stringify(due)}`)
      return cursor
    } finally {
      await snapshot.close()
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const process = this.#process
    const isAhead = this.after > process.incarnation.stateMachine.lastChangeIndex
    try {
      for await (const { index, cursor, operations } of this.#db.changes({ after: this.cursor, signal })) {
        const writes = operations.map((done): Pair => [done.key, done.type === 'put' ? done.value : null])
        this.#check(index, writes)
        process.count(isAhead ? 'feed.fromNodeAhead' : 'feed.change')
        this.cursor = cursor
        if (this.#random.chance(0.05)) await process.pause(this.#random.between(0, process.context.settings.unitMs))
      }
    } catch (error) {
      if (!hasCode(error, 'LEVEL_FEED_GAP')) throw error
      this.#checkGap()
      this.cursor = await this.#readSnapshot()
    }
  }

  #check(index: LogIndex, writes: readonly Pair[]): void {
    const due = this.#process.context.ledger.changeAfter(this.database, this.after)
    if (index === due?.index && isSame(writes.toSorted(), due.writes.toSorted())) return
    const [got, wanted] = [JSON.stringify([index, writes]), JSON.stringify([due?.index, due?.writes])]
    this.#process.fail('watch-complete', `after ${this.after}, its feed gave ${got}, not ${wanted}`)
  }

  #checkGap(): void {
    const process = this.#process
    if (this.after < process.incarnation.stateMachine.resetIndex) process.count('feed.gap.reset')
    else if (process.context.settings.feedBytes < AMPLE_FEED_BYTES) process.count('feed.gap.evicted')
    else process.fail('watch-complete', `its feed reported a gap after ${this.after}, but the node has those changes`)
  }
}
