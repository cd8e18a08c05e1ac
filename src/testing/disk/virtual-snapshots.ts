// The snapshots on one simulated disk, and the faults that affect them (H53, H60). A crash loses uncommitted data, and
// an in-flight or failed commit may or may not take effect. A committed snapshot may be corrupted later. Reads and
// writes go through the store of each incarnation.
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import { MemorySnapshotStore } from '../../stores/memory/index.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { DiskListener } from './disk-listener.js'
import type { SimulationRandom } from '../base/prng.js'
import type { Timeline } from '../world/timeline.js'

/** The simulated disk's latency and fault state, which also apply to snapshot writes. */
interface SnapshotsDisk {
  readonly speed: { readonly writeMs: readonly [min: number, max: number] }
  nextWriteOutcome(): 'done' | 'hung' | 'failed' | 'full'
}

interface SnapshotsOptions {
  readonly timeline: Timeline
  readonly random: SimulationRandom
  readonly watch?: DiskListener | undefined
}

interface Change {
  /** Applies the change to the stored snapshots. It takes effect synchronously, although a promise is returned. */
  readonly act: () => Promise<unknown>
  /** Whether this change to the stored snapshots may take effect even if the process crashes or the write fails. */
  readonly mayLand: boolean
  readonly settle: (end: Promise<unknown>) => void
}

/** The snapshots of one disk, which survive crashes of its node. */
export class VirtualSnapshots {
  #medium: MemorySnapshotStore = new MemorySnapshotStore()
  readonly #disk: SnapshotsDisk
  readonly #options: SnapshotsOptions
  readonly #changes = new Set<Change>()
  #latest: StoredSnapshot | null = null
  #rotten: StoredSnapshot | null = null
  #isDamageFound = false

  constructor(disk: SnapshotsDisk, options: SnapshotsOptions) {
    this.#disk = disk
    this.#options = options
  }

  /** The snapshots on the disk. A partly received snapshot survives a crash, as it does in a directory. */
  get medium(): MemorySnapshotStore {
    return this.#medium
  }

  /** The newest durable snapshot; null for none. */
  get latest(): StoredSnapshot | null {
    return this.#latest
  }

  /** Index of the newest durable snapshot; 0 for none. */
  get latestIndex(): LogIndex {
    return this.#latest?.meta.lastIncludedIndex ?? 0
  }

  /** Whether the newest snapshot is corrupt. */
  get isRotten(): boolean {
    return this.#rotten !== null
  }

  /** Whether a store has detected that the newest snapshot is corrupt. */
  get isDamageFound(): boolean {
    return this.isRotten && this.#isDamageFound
  }

  /** Corrupts the newest snapshot, until a newer one replaces it. Returns false if there is no snapshot. */
  rot(): boolean {
    this.#rotten = this.#latest
    return this.isRotten
  }

  /** @internal Returns the error for reading `snapshot`, or null if it is intact. */
  damageOf(snapshot: StoredSnapshot): RaftError | null {
    if (snapshot !== this.#rotten) return null
    this.#isDamageFound = true
    this.#options.watch?.onHit?.('snapshotDamage')
    const index = snapshot.meta.lastIncludedIndex
    const message = `the simulated disk has a snapshot of index ${index} that fails its digest`
    return new RaftError('RAFT_CORRUPTION', message, { outcome: 'unknown' })
  }

  /** @internal Applies a file change after the write latency. */
  change<T>(gate: ProcessGate, act: () => Promise<T>, mayLand: boolean): Promise<T> {
    gate.effect()
    if (gate.isDead) return new Promise(() => {})
    return new Promise((resolve) => {
      const settle = (end: Promise<unknown>): void => gate.enter('disk', () => resolve(end as Promise<T>))
      const change = { act, mayLand, settle }
      this.#changes.add(change)
      this.#finishInTime(change)
    })
  }

  /** @internal Records that a snapshot was committed and is now durable. */
  committed(snapshot: StoredSnapshot): void {
    if (snapshot.meta.lastIncludedIndex >= this.latestIndex) {
      this.#latest = snapshot
      this.#rotten = null
      this.#isDamageFound = false
    }
    this.#options.watch?.onSnapshot?.(snapshot)
  }

  /** @internal Resumes the snapshot writes that were blocked while the disk hung. */
  calm(): void {
    for (const change of this.#changes) this.#finishInTime(change)
  }

  /** @internal Simulates a machine crash. */
  crash(): void {
    for (const change of this.#changes) this.#maybeLand(change)
    this.#changes.clear()
    void this.medium.close()
  }

  /** Discards all snapshots, and replaces them with `snapshot` unless it is null. */
  replaceBy(snapshot: StoredSnapshot | null): void {
    this.#changes.clear()
    this.#medium = snapshot === null ? new MemorySnapshotStore() : new RolledBackSnapshotStore(snapshot)
    this.#latest = snapshot
    this.#rotten = null
    this.#isDamageFound = false
  }

  #finishInTime(change: Change): void {
    const { timeline, random } = this.#options
    timeline.after(random.between(...this.#disk.speed.writeMs), () => this.#finish(change))
  }

  #finish(change: Change): void {
    if (!this.#changes.has(change)) return
    const { watch } = this.#options
    const writeOutcome = this.#disk.nextWriteOutcome()
    if (writeOutcome === 'hung') return watch?.onHit?.('hungSnapshot')
    this.#changes.delete(change)
    if (writeOutcome === 'done') return change.settle(handled(change.act()))
    watch?.onHit?.('failedSnapshot')
    if (writeOutcome === 'failed') this.#maybeLand(change)
    const problem = writeOutcome === 'full' ? 'has no space left (ENOSPC)' : 'failed an fsync (EIO)'
    const error = new RaftError('RAFT_STORAGE', `the simulated disk ${problem}`, { outcome: 'unknown' })
    change.settle(handled(Promise.reject(error)))
  }

  #maybeLand({ act, mayLand }: Change): void {
    if (mayLand && this.#options.random.chance(0.5)) void handled(act())
  }
}

/** A snapshot store that starts with an existing snapshot. */
class RolledBackSnapshotStore extends MemorySnapshotStore {
  readonly #first: StoredSnapshot

  constructor(first: StoredSnapshot) {
    super()
    this.#first = first
  }

  override async latest(): Promise<StoredSnapshot> {
    const latest = (await super.latest()) ?? this.#first
    return latest.meta.lastIncludedIndex < this.#first.meta.lastIncludedIndex ? this.#first : latest
  }
}

/** Marks a promise as handled, because its process may be dead by the time it rejects. */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {})
  return promise
}
