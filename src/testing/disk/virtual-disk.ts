// The disk of one simulated machine: what is durable on it, what a crash loses, how slow it is, and how it breaks: an fsync
// that fails, no space, a write that never ends, damaged bits (H26, H78, H81, H86). A write is atomic, as the contract of
// LogStore says: if a crash interrupts it, it is lost or kept as a whole.
import type { HardState, LogEntry, LogIndex } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import type { LogPosition, LogStore, LogWrite, RestoredLog, StoreIdentity } from '../../interfaces/log-store.js'
import type { SnapshotStore } from '../../interfaces/snapshot-store.js'
import type { LogFiles } from '../../stores/wal/log-files.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { SimulationRandom } from '../base/prng.js'
import type { Timeline } from '../world/timeline.js'
import { type DiskCopy, DiskPast } from './disk-past.js'
import { HeldStore } from './held-store.js'
import type { DiskHit, DiskWatch } from './disk-watch.js'
import { mediumFor } from './log-medium.js'
import type { LogMedium, StoredAs } from './medium.js'
import { ShippedStore, type WriteWatch } from './shipped-store.js'
import { ContractedStore } from './store-contract.js'
import { VirtualLogStore } from './virtual-log-store.js'
import { VirtualSnapshotStore } from './virtual-snapshot-store.js'
import { VirtualSnapshots } from './virtual-snapshots.js'

/** How long operations take, ms. */
export interface DiskSpeed {
  readonly writeMs: readonly [min: number, max: number]
  readonly readMs: readonly [min: number, max: number]
  /** Share of the attempts to open a log file that fail with EMFILE. Only `wal` has files. @defaultValue 0 */
  readonly failedOpenRatio?: number | undefined
}

/** A healthy disk. */
export const CALM_DISK: DiskSpeed = Object.freeze({
  writeMs: Object.freeze([0.1, 1] as const),
  readMs: Object.freeze([0.05, 0.2] as const),
})

interface VirtualDiskOptions {
  readonly timeline: Timeline
  readonly random: SimulationRandom
  readonly watch?: DiskWatch | undefined
  /** @defaultValue 'entries' */
  readonly storedAs?: StoredAs | undefined
  /** Replaces the files that the store gets. */
  readonly wrapFiles?: ((files: LogFiles) => LogFiles) | undefined
}

/** A lazy compaction takes as long as so many writes. */
const LAZY_WRITES = 20

interface PendingWrite extends WriteWatch {
  readonly batch: LogWrite
  readonly settle: (error: Error | null) => void
}

/** Survives the crashes of its node. */
export class VirtualDisk {
  speed: DiskSpeed = CALM_DISK
  /** @internal The note kept with plain entries. It stays when the disk is put back, as in a store that keeps it elsewhere. */
  committed: LogPosition | undefined
  readonly #options: VirtualDiskOptions
  /** The snapshots stored next to the log. */
  readonly snapshots: VirtualSnapshots
  /** What it held before it was wiped or put back. */
  readonly past: DiskPast = new DiskPast(this)
  #held = new HeldStore()
  #pending: PendingWrite | null = null
  /** Where a lazy compaction will go to; 0 for none. */
  #compactTo: LogIndex = 0
  #isHung = false
  #failsNext = false
  #isFull = false
  /** The first damaged entry. Everything behind it counts as lost too. */
  #rottenFrom: LogIndex | null = null
  #medium: LogMedium | null

  constructor(options: VirtualDiskOptions) {
    this.#options = options
    this.#medium = mediumFor(options)
    this.snapshots = new VirtualSnapshots(this, options)
  }

  get hardState(): HardState {
    return this.#held.hardState
  }

  get identity(): StoreIdentity | null {
    return this.#held.identity
  }

  get lastIndex(): LogIndex {
    return this.#held.log.lastIndex
  }

  /** The last entry that was forgotten, behind a snapshot; 0 for none. */
  get baseIndex(): LogIndex {
    return this.#held.log.baseIndex
  }

  get isWriting(): boolean {
    return this.#pending !== null
  }

  /** The durable entry at `index`; undefined for one that was forgotten. */
  entryAt(index: LogIndex): LogEntry | undefined {
    return this.#held.log.at(index)
  }

  get entries(): readonly LogEntry[] {
    return this.#held.log.entries
  }

  /** The present content. */
  get held(): HeldStore {
    return this.#held
  }

  /** Everything on it is gone, and nobody told the node (H19). */
  wipe(): void {
    this.#pending = null
    this.snapshots.replaceBy(null)
    this.crash()
    this.#replaceBy(new HeldStore(), mediumFor(this.#options))
    this.committed = undefined
    this.past.wiped()
  }

  /** Copies all that is durable now, as a snapshot of a virtual machine's disk does. A damaged disk isn't copied. */
  takeCopy(): void {
    if (this.isRotten) return
    this.past.copy = {
      held: new HeldStore(this.#held),
      medium: this.#medium?.copy() ?? null,
      snapshot: this.snapshots.latest,
    }
  }

  /** The disk of a node that is down is as it was when it was copied, and nobody tells the node (H131). */
  putBack({ held, medium, snapshot }: DiskCopy): void {
    this.snapshots.replaceBy(snapshot)
    this.#replaceBy(new HeldStore(held), medium?.copy() ?? null)
  }

  #replaceBy(held: HeldStore, medium: LogMedium | null): void {
    this.past.add(this.#held)
    this.#held = held
    this.#medium = medium
    this.#rottenFrom = null
  }

  get wasWiped(): boolean {
    return this.past.wasWiped
  }

  /** @internal Decides chance for everything on the disk. */
  get random(): SimulationRandom {
    return this.#options.random
  }

  /** The snapshot store of a new incarnation of the node. */
  attachSnapshots(gate: ProcessGate): SnapshotStore {
    const { watch } = this.#options
    const onMisuse = (problem: string): void => {
      if (!gate.isDead) watch?.onMisuse?.(problem)
    }
    return new VirtualSnapshotStore({ disk: this, gate, onMisuse })
  }

  /** The store of a new incarnation of the node. */
  attach(gate: ProcessGate): LogStore {
    const { watch } = this.#options
    const onMisuse = (problem: string): void => {
      if (!gate.isDead) watch?.onMisuse?.(problem)
    }
    const contract = { isWriting: () => this.isWriting, sizeBytes: () => this.#held.log.sizeBytes, onMisuse }
    return new ContractedStore(this.#storeFor(gate, onMisuse), contract)
  }

  #storeFor(gate: ProcessGate, onMisuse: (problem: string) => void): LogStore {
    const medium = this.#medium
    if (medium === null) return new VirtualLogStore(this, this.#options.random, gate)
    return new ShippedStore({
      disk: this,
      medium,
      gate,
      later: (answer) => this.later(gate, answer),
      onMisuse,
      onDamageFound: (place) => this.damageFound(place),
    })
  }

  /** Fails the write under way, or else the next one. It may be on the disk all the same. */
  failNextWrite(): void {
    this.#failsNext = true
  }

  /** From now on the disk is healthy, and the write under way ends well. */
  calm(): void {
    this.speed = CALM_DISK
    this.free()
    if (this.#pending !== null) this.#finishInTime(this.#pending)
    this.snapshots.calm()
  }

  /** No write completes until the node is restarted (H87). */
  hang(): void {
    this.#isHung = true
  }

  /** Every write fails, also after a restart, until there is space again (H86). */
  fill(): void {
    this.#isFull = true
  }

  /** There is space again. */
  free(): void {
    this.#isFull = false
  }

  get isFull(): boolean {
    return this.#isFull
  }

  /**
   * Damages one durable entry. The store notices when it opens, or else when it reads the entry (H81). Returns false if there is
   * nothing to damage, or if something is damaged already.
   * @param after - entries up to this index are spared
   */
  rot(after: LogIndex = this.baseIndex): boolean {
    // One at a time: forgotten damage would look like a mistake of the library.
    if (this.isRotten) return false
    const { random } = this.#options
    if (this.snapshots.latestIndex > 0 && random.chance(0.5)) return this.snapshots.rot()
    if (this.lastIndex <= after) return false
    const index = random.integer(after + 1, this.lastIndex)
    if (this.#medium === null || this.#medium.rot(index)) this.#rottenFrom = index
    return this.isRotten
  }

  /** Something that was durable is damaged, until it is overwritten. */
  get isRotten(): boolean {
    return this.#rottenFrom !== null || this.snapshots.isRotten || this.#medium?.isRotten === true
  }

  /** @internal A store noticed the damage. */
  damageFound(place: 'open' | 'read'): void {
    this.callFailed(place === 'open' ? 'damageAtOpen' : 'damageAtRead')
  }

  /** @internal */
  wasHit(hit: DiskHit): void {
    this.#options.watch?.onHit?.(hit)
  }

  /** @internal A call of a store rejected because of a fault. */
  callFailed(hit: DiskHit): void {
    this.wasHit(hit)
    this.#options.watch?.onFailed?.()
  }

  /** @internal Why `first..last` can't be read; null when it can. */
  damageIn(first: LogIndex, last: LogIndex): RaftError | null {
    const at = this.#rottenFrom
    if (at === null || at < first || at > last) return null
    return new RaftError('RAFT_CORRUPTION', `the simulated disk has a damaged entry at index ${at}`, {
      outcome: 'unknown',
    })
  }

  /** The machine lost power or the process was killed: the write under way is lost or kept, whole. */
  crash(): void {
    const pending = this.#pending
    this.#pending = null
    if (this.#compactTo > 0 && this.#options.random.chance(0.5)) this.forget(this.#compactTo)
    this.#compactTo = 0
    this.snapshots.crash()
    this.#isHung = false
    this.#failsNext = false
    this.#medium?.crash(this.#options.random)
    if (pending === null) return
    if (this.#options.random.chance(0.5)) this.#commit(pending)
    else pending.onLost?.()
  }

  /** @internal Completes one write after the time that it takes; `settle` gets the error, if any. */
  begin(batch: LogWrite, settle: (error: Error | null) => void, writeWatch: WriteWatch = {}): void {
    const { watch } = this.#options
    if (this.#pending !== null) watch?.onMisuse?.('a write began while another was under way')
    this.#pending = { ...writeWatch, batch: copyBatch(batch), settle }
    this.#finishInTime(this.#pending)
  }

  #finishInTime(pending: PendingWrite): void {
    const { timeline, random } = this.#options
    timeline.after(random.between(...this.speed.writeMs), () => this.#finish(pending))
  }

  /** @internal Entries up to `index` are forgotten: at once, or lazily and then maybe never. */
  compact(index: LogIndex, isLazy: boolean): void {
    this.willForget(index)
    if (!isLazy) return this.forget(index)
    const { timeline, random } = this.#options
    this.#compactTo = Math.max(this.#compactTo, index)
    timeline.after(LAZY_WRITES * random.between(...this.speed.writeMs), () => {
      if (this.#compactTo === index) this.forget(index)
    })
  }

  /** @internal Somebody is about to forget entries up to `index`. */
  willForget(index: LogIndex): void {
    if (index > this.baseIndex) this.#options.watch?.onForget?.(index, false)
  }

  /** @internal Entries up to `index` are gone. */
  forget(index: LogIndex): void {
    if (this.#compactTo <= index) this.#compactTo = 0
    this.#held.log.compact(index)
    if (this.#rottenFrom !== null && this.#rottenFrom <= this.baseIndex) this.#rottenFrom = null
  }

  /** @internal What survived. */
  restored(): RestoredLog {
    return { hardState: this.hardState, identity: this.identity, ...this.#held.log.restored() }
  }

  /** @internal Answers in the time that a read takes, through the gate. */
  later<T>(gate: ProcessGate, answer: () => T | Promise<T>): Promise<T> {
    const { timeline, random } = this.#options
    return new Promise((resolve, reject) => {
      timeline.after(random.between(...this.speed.readMs), () => {
        gate.enter('disk', () => {
          try {
            resolve(answer())
          } catch (error) {
            reject(error as Error)
          }
        })
      })
    })
  }

  /** @internal How a write that ends now ends. Uses up a failure that was asked for. */
  fateOfWrite(): 'done' | 'hung' | 'failed' | 'full' {
    if (this.#isHung) return 'hung'
    const fails = this.#failsNext
    this.#failsNext = false
    if (this.#isFull) return 'full'
    return fails ? 'failed' : 'done'
  }

  #finish(pending: PendingWrite): void {
    // The write ended already, or a crash took it.
    if (this.#pending !== pending) return
    const { random, watch } = this.#options
    const fate = this.fateOfWrite()
    if (fate === 'hung') return watch?.onHit?.('hungWrite')
    this.#pending = null
    const { settle } = pending
    if (fate === 'done') {
      this.#commit(pending)
      settle(null)
      return
    }
    const isFull = fate === 'full'
    const problem = isFull ? 'has no space left (ENOSPC)' : 'failed an fsync (EIO)'
    // A write may be on the disk although its fsync failed, but not if there was no space.
    if (!isFull && random.chance(0.5)) this.#commit(pending)
    else pending.onLost?.()
    watch?.onHit?.(isFull ? 'noSpace' : 'failedWrite')
    watch?.onFailed?.()
    settle(new RaftError('RAFT_STORAGE', `the simulated disk ${problem}; restart the node`, { outcome: 'unknown' }))
  }

  #commit({ batch, onCommit }: PendingWrite): void {
    onCommit?.()
    const { entries } = batch
    const misuse = this.#held.log.problemOf(batch, this.hardState)
    if (misuse !== null) this.#options.watch?.onMisuse?.(misuse)
    if (batch.resetTo !== undefined) this.#options.watch?.onForget?.(batch.resetTo.index, true)
    const first = entries?.[0]
    const isReplaced = first !== undefined && this.#rottenFrom !== null && this.#rottenFrom >= first.index
    if (isReplaced || batch.resetTo !== undefined) this.#rottenFrom = null
    this.#held.apply(batch)
    this.#options.watch?.onDurable?.(batch)
  }
}

/** The caller keeps its buffers and may overwrite them (H96). */
function copyBatch(batch: LogWrite): LogWrite {
  const { entries } = batch
  if (entries === undefined) return { ...batch }
  return { ...batch, entries: entries.map((entry) => ({ ...entry, data: entry.data.slice() })) }
}
