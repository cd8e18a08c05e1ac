// Tracks the keys that any process recently deleted from one map, so that a destroyed session isn't saved again. This
// needn't be replicated: a process that has read a session from its replica also applies that session's deletion.
import type { Engine } from '../engine/engine.js'
import type { MapTable } from '../state/maps/table.js'

/**
 * Beyond `MAX_KEYS`, many records are evicted in one go. Evicting one at a time would be slow, because each new Map
 * iterator has to skip all removed items again.
 */
const MAX_KEYS = 110_000
const KEPT_KEYS = 100_000
/**
 * A warning is logged if the record of a deletion is evicted before this age, in ms, because a request may still be
 * using the deleted session.
 */
const LONG_REQUEST_MS = 600_000

export class DeletedKeys {
  readonly #engine: Engine
  readonly #name: string
  readonly #warn: (text: string) => void
  /** When each key was deleted, by this process's clock; oldest deletion first. */
  readonly #deletedAt = new Map<string, number>()
  #parts: Engine['state']['parts']

  constructor(engine: Engine, name: string, warn: (text: string) => void) {
    this.#engine = engine
    this.#name = name
    this.#warn = warn
    this.#parts = engine.state.parts
    engine.state.events.on('changed', (map, key, version) => {
      if (map === name && key !== null) this.#onChanged(key, version)
    })
    engine.state.events.on('restored', () => this.#onRestored())
  }

  /** Returns whether the key was deleted in the last `ms` and is still absent. A key that expired doesn't count. */
  has(key: string, ms: number): boolean {
    const deletedAt = this.#deletedAt.get(key)
    if (deletedAt === undefined || this.#table?.entries.has(key) === true) return false
    return this.#engine.clock.now() - deletedAt < ms
  }

  get #table(): MapTable | undefined {
    return this.#parts.maps.table(this.#name)
  }

  #onChanged(key: string, version: number): void {
    const table = this.#table
    if (table?.entries.has(key) === true) return
    const change = table !== undefined && version > table.history.base ? table.history.after(version - 1) : undefined
    if (change?.type !== 'expire') this.#add(key)
  }

  /**
   * After a snapshot restore, treats every key that disappeared as deleted, because a snapshot doesn't distinguish
   * deleted keys from expired ones.
   */
  #onRestored(): void {
    const before = this.#table
    this.#parts = this.#engine.state.parts
    const now = this.#table?.entries
    for (const key of before?.entries.keys() ?? []) if (now?.has(key) !== true) this.#add(key)
  }

  #add(key: string): void {
    const { clock } = this.#engine
    this.#deletedAt.delete(key)
    this.#deletedAt.set(key, clock.now())
    if (this.#deletedAt.size <= MAX_KEYS) return
    let newestForgottenAt = 0
    for (const [oldest, deletedAt] of this.#deletedAt) {
      if (this.#deletedAt.size <= KEPT_KEYS) break
      this.#deletedAt.delete(oldest)
      newestForgottenAt = deletedAt
    }
    if (clock.now() - newestForgottenAt >= LONG_REQUEST_MS) return
    const text = `Over ${KEPT_KEYS} sessions ended in ten minutes: a request that is still running could restore one of the first`
    this.#warn(text)
  }
}
