// A read snapshot: the result of `db.snapshot()`, unrelated to Raft snapshots. With `track`, it records each read, so
// that a later write can require those values to be unchanged. `update` records its one read in the same way, without a
// read snapshot.
import { AbstractSnapshot } from 'abstract-level'
import { ignore } from '../../base/promises.js'
import { refuse, show } from '../../base/option-checks.js'
import { buildWide } from '../../base/process-wide.js'
import { LevelError } from '../errors.js'
import type { LevelStore } from '../state/level-store.js'
import { ExtendedValue, fingerprintOf, type Value } from '../state/extended-values.js'
import type { ReplicatedSnapshot, SnapshotOptions } from '../types.js'
import type { Pair } from '../write-command.js'
import type { Feeds } from './feeds.js'
import type { RangeSource } from './iterator.js'
import type { PinnedView } from './pinned-view.js'
import type { ReadQueue } from './read-queue.js'

/** abstract-level's type declarations omit the constructor of `AbstractSnapshot`. */
const Base: new (options: object) => AbstractSnapshot = AbstractSnapshot

/** Replaces `instanceof`, because a database of another copy of the library may have made the read snapshot. */
const storeOfSnapshot = buildWide('snapshot-stores', () => new WeakMap<object, LevelStore>())

export class Snapshot extends Base implements ReplicatedSnapshot {
  readonly #pinned: PinnedView
  readonly #feeds: Feeds
  /** The fingerprint of each value read through this read snapshot; null unless the option `track` is set. */
  readonly #reads: Map<string, Buffer | null> | null

  constructor(options: SnapshotOptions, store: LevelStore, pinned: PinnedView, feeds: Feeds) {
    super(options)
    this.#feeds = feeds
    storeOfSnapshot.set(this, store)
    this.#pinned = pinned
    this.#reads = options.track === true ? new Map() : null
  }

  /**
   * Validates an option that must be a read snapshot.
   * @throws RaftError RAFT_INVALID_OPTION unless `given` is a read snapshot of `store`
   */
  static of(option: string, given: unknown, store: LevelStore): Snapshot {
    if (storeOfSnapshot.get(given as object) === store) return given as Snapshot
    return refuse(`${option} is ${show(given)}: give a snapshot of this database, or of another on the same LevelState`)
  }

  /** Whether `given` is a read snapshot with the option `track`. */
  static isTracking(given: unknown): boolean {
    return storeOfSnapshot.has(given as object) && (given as Snapshot).hasTrack
  }

  get hasTrack(): boolean {
    return this.#reads !== null
  }

  /** The recorded reads, as conditions for a write. @throws RaftError RAFT_INVALID_OPTION */
  get conditions(): Iterable<Pair> {
    return this.#reads ?? refuse('ifUnchanged needs a snapshot that records its reads: use snapshot({ track: true })')
  }

  async cursor(): Promise<string> {
    return await this.#feeds.cursorOf(await this.#pinned.ready())
  }

  async getMany(keys: readonly string[], keysOnly: boolean): Promise<readonly (Value | undefined)[]> {
    // Hold an extra reference to the read snapshot, because abstract-level 3.1 releases its own reference too early in
    // `has` and `hasMany`.
    this.ref()
    try {
      const values = await (await this.#pinned.ready()).getMany(keys, keysOnly)
      keys.forEach((key, at) => this.#track(key, values[at]))
      return values
    } finally {
      this.unref()
    }
  }

  getSync(key: string): Value | undefined {
    const { view } = this.#pinned
    if (view === null) {
      throw new LevelError(
        'LEVEL_NOT_SUPPORTED',
        'the snapshot is not ready or was refused: await its cursor() before getSync',
      )
    }
    const sealed = view.getSync(key)
    this.#track(key, sealed)
    return sealed
  }

  /**
   * Returns the view for reading a range. If the read snapshot has the option `track`, reading the view rejects with
   * LEVEL_NOT_SUPPORTED.
   */
  forRange(): RangeSource {
    if (this.#reads === null) return { ready: this.#pinned.ready, close: ignore }
    const advice = 'read single keys with get or getMany, or put the logic into a command of a LevelState'
    const text = `a condition can't cover a range, so a snapshot with track can't read one: ${advice}`
    return { ready: () => Promise.reject(new LevelError('LEVEL_NOT_SUPPORTED', text)), close: ignore }
  }

  protected async _close(): Promise<void> {
    this.#pinned.close()
  }

  #track(key: string, sealed: Value | undefined): void {
    this.#reads?.set(key, fingerprintOf(sealed))
  }
}

/** Stands in for a read snapshot with `track` in one `get`. It reads the current state, so it keeps no view open. */
export class TrackedRead {
  /** The recorded read, as conditions for a write. */
  conditions: readonly Pair[] = []
  readonly #reads: ReadQueue
  readonly #expiries = new Map<string, number>()

  constructor(reads: ReadQueue) {
    this.#reads = reads
  }

  /** abstract-level calls `ref` and `unref` on the option `snapshot`. */
  ref(): void {}

  unref(): void {}

  async getMany(keys: readonly string[], keysOnly: boolean): Promise<readonly (Value | undefined)[]> {
    const values = await this.#reads.getMany(keys, keysOnly)
    this.conditions = [...this.conditions, ...keys.map((key, at): Pair => [key, fingerprintOf(values[at])])]
    for (const [at, value] of values.entries()) {
      if (value instanceof ExtendedValue) this.#expiries.set(keys[at] as string, value.record.expiry)
    }
    return values
  }

  /** Returns the expiry that a key had when it was read, as in `Details`. */
  expiryOf(key: string): number {
    return this.#expiries.get(key) ?? 0
  }
}
