// The snapshots on one simulated disk, and how the disk fails them (H53, H60). A crash loses what is not committed, and
// a commit under way may or may not have happened. The same goes for a commit that failed. A committed snapshot may be
// damaged later. The store of each incarnation does the reading and writing.
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import { MemorySnapshotStore } from '../../stores/memory/index.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { DiskWatch } from './disk-watch.js'
import type { SimulationRandom } from '../base/prng.js'
import type { Timeline } from '../world/timeline.js'

/** What the snapshots need of their disk. */
interface SnapshotsDisk {
  readonly speed: { readonly writeMs: readonly [min: number, max: number] }
  fateOfWrite(): 'done' | 'hung' | 'failed' | 'full'
}

interface SnapshotsOptions {
  readonly timeline: Timeline
  readonly random: SimulationRandom
  readonly watch?: DiskWatch | undefined
}

interface Change {
  /** Makes the change, within the call. */
  readonly act: () => Promise<unknown>
  /** Whether the change may happen although a crash or a failure came first. */
  readonly mayLand: boolean
  readonly settle: (end: Promise<unknown>) => void
}

/** Survives the crashes of its node. */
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

  /** The newest snapshot is damaged. */
  get isRotten(): boolean {
    return this.#rotten !== null
  }

  /** A store noticed that the newest snapshot is damaged. */
  get isDamageFound(): boolean {
    return this.isRotten && this.#isDamageFound
  }

  /** Damages the newest snapshot, until there is a newer one. Returns false if there is none. */
  rot(): boolean {
    this.#rotten = this.#latest
    return this.isRotten
  }

  /** @internal Why `snapshot` can't be read; null when it can. */
  damageOf(snapshot: StoredSnapshot): RaftError | null {
    if (snapshot !== this.#rotten) return null
    this.#isDamageFound = true
    this.#options.watch?.onHit?.('snapshotDamage')
    const index = snapshot.meta.lastIncludedIndex
    const message = `the simulated disk has a snapshot of index ${index} that fails its digest`
    return new RaftError('RAFT_CORRUPTION', message, { outcome: 'unknown' })
  }

  /** @internal Changes a file in the time that a write takes. */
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

  /** @internal A commit succeeded. */
  committed(snapshot: StoredSnapshot): void {
    if (snapshot.meta.lastIncludedIndex >= this.latestIndex) {
      this.#latest = snapshot
      this.#rotten = null
      this.#isDamageFound = false
    }
    this.#options.watch?.onSnapshot?.(snapshot)
  }

  /** @internal Resumes the changes that a hung disk held back. */
  calm(): void {
    for (const change of this.#changes) this.#finishInTime(change)
  }

  /** @internal The machine stopped. */
  crash(): void {
    for (const change of this.#changes) this.#maybeLand(change)
    this.#changes.clear()
    void this.medium.close()
  }

  /** Loses all snapshots, and holds `snapshot` instead if there is one. */
  replaceBy(snapshot: StoredSnapshot | null): void {
    this.#changes.clear()
    this.#medium = snapshot === null ? new MemorySnapshotStore() : new PutBackSnapshots(snapshot)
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
    const fate = this.#disk.fateOfWrite()
    if (fate === 'hung') return watch?.onHit?.('hungSnapshot')
    this.#changes.delete(change)
    if (fate === 'done') return change.settle(handled(change.act()))
    watch?.onHit?.('failedSnapshot')
    if (fate === 'failed') this.#maybeLand(change)
    const problem = fate === 'full' ? 'has no space left (ENOSPC)' : 'failed an fsync (EIO)'
    const error = new RaftError('RAFT_STORAGE', `the simulated disk ${problem}`, { outcome: 'unknown' })
    change.settle(handled(Promise.reject(error)))
  }

  #maybeLand({ act, mayLand }: Change): void {
    if (mayLand && this.#options.random.chance(0.5)) void handled(act())
  }
}

/** A store that begins with a snapshot. */
class PutBackSnapshots extends MemorySnapshotStore {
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

/** Its process may be dead by the time it rejects. */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {})
  return promise
}
