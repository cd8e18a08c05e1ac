// Tracks the open databases of a store. A database that a restore has replaced is deleted when its last view closes.
import { textOf } from '../../base/errors.js'
import type { Database } from './database.js'

export class Generations<Generation extends Pick<Database, 'close' | 'destroy'>> {
  /** The reference count of each database, which includes the store itself and each open view. */
  readonly #users = new Map<Generation, number>()
  readonly #deletions = new Set<Promise<void>>()

  hold(database: Generation): Generation {
    this.#users.set(database, (this.#users.get(database) ?? 0) + 1)
    return database
  }

  release(database: Generation): void {
    const users = this.#users.get(database)
    // The database is no longer tracked if the node stopped, and so closed all databases, before this view was closed.
    if (users === undefined) return
    this.#users.set(database, users - 1)
    if (users > 1) return
    this.#users.delete(database)
    const deletion = database
      .destroy()
      .catch(warnOfLeftover)
      .finally(() => this.#deletions.delete(deletion))
    this.#deletions.add(deletion)
  }

  /** Closes every database, even if views of it are open. No database is deleted after this call. */
  async close(): Promise<void> {
    const closing = [...this.#users.keys()].map((database) => database.close())
    this.#users.clear()
    for (const result of await Promise.allSettled([...closing, ...this.#deletions])) {
      if (result.status === 'rejected') throw result.reason
    }
  }
}

export function warnOfLeftover(error: unknown): void {
  const text = `A LevelState could not delete a database that it no longer needs, and tries again at its next start: ${textOf(error)}`
  process.emitWarning(text, 'HeliosRaftWarning')
}
