// The snapshot store of one incarnation on a simulated disk. Each call takes time and is subject to disk faults, and
// never settles for a dead process. The store itself holds no data.
import { isRaftError } from '../../base/errors.js'
import type { SnapshotSink, SnapshotStore, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { SnapshotSource } from '../../stores/snapshot-rules.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { SimulationRandom } from '../base/prng.js'
import { omittedBy, ORIGINS, type SnapshotOrigin, type StatesOnDisk } from './states-on-disk.js'
import type { VirtualSnapshots } from './virtual-snapshots.js'
import { builtInReads } from '../../base/store-traits.js'

/** What the simulated snapshot store needs to reach the disk on behalf of its process. */
interface Access {
  readonly disk: {
    readonly snapshots: VirtualSnapshots
    readonly states: StatesOnDisk | null
    readonly random: SimulationRandom
    later<T>(gate: ProcessGate, answer: () => T | Promise<T>): Promise<T>
  }
  readonly gate: ProcessGate
  readonly onMisuse: (problem: string) => void
}

export class VirtualSnapshotStore implements SnapshotStore {
  readonly space?: NonNullable<SnapshotStore['space']>
  readonly #access: Access

  constructor(access: Access) {
    this.#access = access
    if (access.disk.states?.space !== undefined) this.space = access.disk.states.space
  }

  async create(meta: SnapshotMeta, source?: SnapshotSource): Promise<SnapshotSink> {
    const { disk, gate, onMisuse } = this.#access
    const origin = { meta, isReceived: source !== undefined, hasChunks: false, omitted: [] }
    if (!gate.isDead) disk.states?.onSnapshot?.('begun', origin)
    try {
      const sink = await disk.later(gate, () => disk.snapshots.medium.create(meta, source))
      return new VirtualSink(this.#access, sink, origin)
    } catch (error) {
      if (isRaftError(error, 'RAFT_INVARIANT')) onMisuse(`create: ${error.message}`)
      throw error
    }
  }

  async latest(): Promise<StoredSnapshot | null> {
    const { disk, gate } = this.#access
    // If there is no snapshot, return immediately, without simulated read latency.
    if (disk.snapshots.latestIndex === 0) return null
    const latest = await disk.later(gate, () => disk.snapshots.medium.latest())
    if (latest === null) return null
    // Report a corrupt snapshot now half of the time, as if its header were damaged. Otherwise the error surfaces when
    // its body is read.
    const damage = disk.random.chance(0.5) ? disk.snapshots.damageOf(latest) : null
    if (damage !== null) throw damage
    return new VirtualStoredSnapshot(this.#access, latest)
  }

  async close(): Promise<void> {
    const { disk, gate } = this.#access
    if (!gate.isDead) await disk.snapshots.medium.close()
  }
}

class VirtualSink implements SnapshotSink {
  readonly #access: Access
  readonly #inner: SnapshotSink
  readonly #origin: SnapshotOrigin

  constructor(access: Access, inner: SnapshotSink, origin: SnapshotOrigin) {
    this.#origin = origin
    this.#access = access
    this.#inner = inner
  }

  get writtenBytes(): number {
    return this.#inner.writtenBytes
  }

  write(chunk: Uint8Array): Promise<void> {
    const { disk, gate } = this.#access
    if (this.writtenBytes === 0) this.#origin.omitted = omittedBy(chunk)
    this.#origin.hasChunks = true
    // The chunk belongs to the caller, who reuses it as soon as this resolves (H96).
    return disk.snapshots.change(gate, () => this.#inner.write(chunk), false)
  }

  async commit(): Promise<StoredSnapshot> {
    const { disk, gate } = this.#access
    const { medium } = disk.snapshots
    const act = async (): Promise<StoredSnapshot> => {
      const stored = await this.#inner.commit()
      // If the disk was wiped in the meantime, the snapshot was lost with it.
      if (medium !== disk.snapshots.medium) return stored
      ORIGINS.set(stored, this.#origin)
      disk.snapshots.committed(stored)
      disk.states?.onSnapshot?.('stored', this.#origin)
      return stored
    }
    return new VirtualStoredSnapshot(this.#access, await disk.snapshots.change(gate, act, true))
  }

  abort(): Promise<void> {
    const { disk, gate } = this.#access
    if (!gate.isDead) disk.states?.onSnapshot?.('aborted', this.#origin)
    return disk.later(gate, () => this.#inner.abort())
  }
}

class VirtualStoredSnapshot implements StoredSnapshot {
  static {
    builtInReads.set(VirtualStoredSnapshot.prototype.read, 'asynchronous')
  }

  readonly meta: SnapshotMeta
  readonly sizeBytes: number
  readonly #access: Access
  readonly #inner: StoredSnapshot

  constructor(access: Access, inner: StoredSnapshot) {
    this.meta = inner.meta
    this.sizeBytes = inner.sizeBytes
    this.#access = access
    this.#inner = inner
  }

  get digest(): Uint8Array {
    return this.#inner.digest
  }

  read(fromOffset?: number): AsyncIterable<Uint8Array> {
    return this.#chunks(this.#inner.read(fromOffset))
  }

  /** Yields the chunks. Corruption is detected only at the end, when the digest does not match. */
  async *#chunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { disk, gate } = this.#access
    const damage = disk.snapshots.damageOf(this.#inner)
    for await (const chunk of chunks) {
      if (damage !== null && chunk.length > 0) chunk[0] = (chunk[0] as number) ^ 0x10
      yield await disk.later(gate, () => chunk)
    }
    if (damage !== null) throw damage
  }
}
