// An in-memory SnapshotStore. Partially received snapshots survive `close`, as they would on a disk. Shares no memory
// with its caller. Source: H61 (content stays in chunks and is never duplicated).
import { Sha256 } from '../../codec/sha256.js'
import type { SnapshotSink, SnapshotStore, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import {
  canonicalMeta,
  type SnapshotSource,
  checkMeta,
  checkOffset,
  checkSource,
  sourceMismatchError,
  excessBytesError,
  sinkOpenError,
  sinkEndedError,
} from '../snapshot-rules.js'
import { equalBytes } from '../../base/values.js'
import { builtInReads, newMemoryStores } from '../../base/store-traits.js'

interface Content {
  readonly chunks: Uint8Array[]
  sizeBytes: number
}

/** A partially received, uncommitted snapshot. There is at most one. */
interface Partial extends Content {
  readonly metaKey: string
  readonly digest: Uint8Array
  readonly expectedBytes: number
}

/**
 * Snapshots in memory, for tests, examples and browsers. Holds the latest one; older ones live as long as their readers.
 * A node refuses it beside a durable log.
 */
export class MemorySnapshotStore implements SnapshotStore {
  #latest: StoredSnapshot | null = null
  #partial: Partial | null = null
  readonly #openSinks: Map<'local' | 'received', MemorySink> = new Map()

  constructor() {
    // A subclass may persist its snapshots.
    if (new.target === MemorySnapshotStore) newMemoryStores.add(this)
  }

  /**
   * Creates a sink. Rejects with RAFT_INVARIANT if another sink of that kind is open, or `meta` or `source` is invalid.
   */
  async create(meta: SnapshotMeta, source?: SnapshotSource): Promise<SnapshotSink> {
    checkMeta(meta)
    if (source !== undefined) checkSource(source)
    const kind = source === undefined ? 'local' : 'received'
    if (this.#openSinks.has(kind)) throw sinkOpenError(kind)
    const ownMeta = structuredClone(meta)
    const content = source === undefined ? { chunks: [], sizeBytes: 0 } : this.#resume(ownMeta, source)
    const sink = new MemorySink(content, source, {
      committed: (digest) => this.#commit(ownMeta, content, digest),
      ended: (keepPartial) => {
        if (this.#openSinks.get(kind) === sink) this.#openSinks.delete(kind)
        if (kind === 'received' && !keepPartial && this.#partial === content) this.#partial = null
      },
    })
    this.#openSinks.set(kind, sink)
    return sink
  }

  async latest(): Promise<StoredSnapshot | null> {
    return this.#latest
  }

  /**
   * Ends the open sinks, keeping a partially received snapshot for the next `create`. The store can be used again
   * afterwards.
   */
  async close(): Promise<void> {
    for (const sink of this.#openSinks.values()) sink.end()
    this.#openSinks.clear()
  }

  #resume(meta: SnapshotMeta, source: SnapshotSource): Content {
    const metaKey = canonicalMeta(meta)
    const partial = this.#partial
    const same =
      partial !== null &&
      partial.metaKey === metaKey &&
      partial.expectedBytes === source.sizeBytes &&
      equalBytes(partial.digest, source.digest)
    if (same) return partial
    const digest = new Uint8Array(source.digest)
    this.#partial = { chunks: [], sizeBytes: 0, metaKey, digest, expectedBytes: source.sizeBytes }
    return this.#partial
  }

  #commit(meta: SnapshotMeta, content: Content, digest: Uint8Array): StoredSnapshot {
    const stored = new MemorySnapshot(meta, content, digest)
    // An older snapshot may be committed after a newer one (H119). At the same index, the later commit wins.
    const newest = this.#latest?.meta.lastIncludedIndex ?? 0
    if (this.#latest === null || meta.lastIncludedIndex >= newest) this.#latest = stored
    return stored
  }
}

interface SinkOwner {
  committed(digest: Uint8Array): StoredSnapshot
  ended(keepPartial: boolean): void
}

class MemorySink implements SnapshotSink {
  readonly #content: Content
  readonly #source: SnapshotSource | undefined
  readonly #owner: SinkOwner
  readonly #hash: Sha256 = new Sha256()
  #ended = false

  constructor(content: Content, source: SnapshotSource | undefined, owner: SinkOwner) {
    this.#content = content
    this.#source = source
    this.#owner = owner
    for (const chunk of content.chunks) this.#hash.update(chunk)
  }

  get writtenBytes(): number {
    return this.#content.sizeBytes
  }

  async write(chunk: Uint8Array): Promise<void> {
    if (this.#ended) throw sinkEndedError('write')
    const sizeBytes = this.#content.sizeBytes + chunk.byteLength
    if (this.#source !== undefined && sizeBytes > this.#source.sizeBytes) {
      throw excessBytesError(sizeBytes, this.#source)
    }
    this.#content.chunks.push(new Uint8Array(chunk))
    this.#content.sizeBytes = sizeBytes
    this.#hash.update(chunk)
  }

  async commit(): Promise<StoredSnapshot> {
    if (this.#ended) throw sinkEndedError('commit')
    this.#ended = true
    this.#owner.ended(false)
    const digest = this.#hash.digest()
    const { sizeBytes } = this.#content
    if (this.#source !== undefined) {
      const damage = sourceMismatchError({ sizeBytes, digest }, this.#source)
      if (damage !== null) throw damage
    }
    return this.#owner.committed(digest)
  }

  async abort(): Promise<void> {
    if (this.#ended) return
    this.#ended = true
    this.#owner.ended(false)
  }

  /** Called when the store closes. The sink rejects further writes, and the received data is kept. */
  end(): void {
    this.#ended = true
    this.#owner.ended(true)
  }
}

class MemorySnapshot implements StoredSnapshot {
  static {
    builtInReads.set(MemorySnapshot.prototype.read, 'synchronous')
  }

  readonly meta: SnapshotMeta
  readonly sizeBytes: number
  readonly #chunks: readonly Uint8Array[]
  readonly #digest: Uint8Array

  constructor(meta: SnapshotMeta, content: Content, digest: Uint8Array) {
    this.meta = meta
    this.sizeBytes = content.sizeBytes
    this.#chunks = content.chunks
    this.#digest = digest
  }

  get digest(): Uint8Array {
    return new Uint8Array(this.#digest)
  }

  read(fromOffset: number = 0): AsyncIterable<Uint8Array> {
    checkOffset(fromOffset, this.sizeBytes)
    return chunksFrom(this.#chunks, fromOffset)
  }
}

async function* chunksFrom(chunks: readonly Uint8Array[], fromOffset: number): AsyncGenerator<Uint8Array> {
  let position = 0
  for (const chunk of chunks) {
    const skipped = Math.max(0, fromOffset - position)
    position += chunk.byteLength
    if (skipped < chunk.byteLength) yield new Uint8Array(chunk.subarray(skipped))
  }
}
