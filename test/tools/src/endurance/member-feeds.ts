// The feeds in a member's process: one for each consumer that is reading here, and idle ones beside them.
import type { LevelChange, ReplicatedLevel } from '../../../../dist/abstract-level/index.js'
import { type Versioned, versionsOf, WATCHED } from './values.js'

const IDLE_COUNT = 100

export interface Change {
  readonly index: number
  readonly cursor: string
  readonly writes: readonly Versioned[]
}

export class MemberFeeds {
  readonly #db: ReplicatedLevel<string, Buffer>
  readonly #onFailure: (error: Error) => void
  readonly #open = new Map<string, { cursor: string; feed: AsyncGenerator<LevelChange<string, Buffer>, void> }>()
  /** The index that each idle feed has reached. */
  #idleIndexes: number[] = []

  constructor(db: ReplicatedLevel<string, Buffer>, onFailure: (error: Error) => void) {
    this.#db = db
    this.#onFailure = onFailure
  }

  /** Returns the lowest index of the idle feeds. The first call starts them, so the member must have caught up. */
  idleIndex(): number {
    if (this.#idleIndexes.length === 0) {
      this.#idleIndexes = Array<number>(IDLE_COUNT).fill(0)
      for (let at = 0; at < IDLE_COUNT; at++) this.#idle(at).catch(this.#onFailure)
    }
    return Math.min(...this.#idleIndexes)
  }

  async next(consumer: string, after: string): Promise<Change> {
    this.idleIndex()
    if (this.#open.get(consumer)?.cursor !== after) await this.close(consumer)
    const feed = this.#open.get(consumer)?.feed ?? this.#db.changes({ after })
    // A feed that throws has ended.
    this.#open.delete(consumer)
    const { done, value } = await feed.next()
    if (done === true) throw new Error('the feed has ended without an error')
    this.#open.set(consumer, { cursor: value.cursor, feed })
    const entries = value.operations.map((each) => [each.key, each.type === 'put' ? each.value : undefined] as const)
    const writes = await versionsOf(entries)
    return { index: value.index, cursor: value.cursor, writes }
  }

  async close(consumer: string): Promise<void> {
    await this.#open.get(consumer)?.feed.return()
    this.#open.delete(consumer)
  }

  /** Watches a key that is never written. */
  async #idle(at: number): Promise<void> {
    for (let after: string | undefined; ;) {
      try {
        for await (const change of this.#db.changes({ key: `${WATCHED}idle/${at}`, progress: true, after })) {
          if (change.operations.length > 0) throw new Error(`it has reported '${change.operations[0]?.key}'`)
          this.#idleIndexes[at] = change.index
          after = change.cursor
        }
        return
      } catch (error) {
        const { code } = error as { code?: string }
        if (code === 'LEVEL_DATABASE_NOT_OPEN') return
        if (code !== 'LEVEL_CONNECTION_LOST') throw error
      }
    }
  }
}
