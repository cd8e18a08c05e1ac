// Helpers for the snapshot store suite: a store under test that can be restarted or crashed, and factories for metadata
// and content. The fixture closes every store that it opened.
import { sha256 } from '../../codec/sha256.js'
import type { Configuration, LogIndex, Member, TermStart } from '../../core/types.js'
import type { SnapshotSink, SnapshotStore, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { canonical, expectEqual, expectThat, type StoreFactory } from './conformance.js'
import { joined } from '../../base/values.js'
import { warnOnce } from '../states/warn-once.js'

// These are `Required`, so that a new field doesn't compile until the suites cover it.
const MEMBER: Required<Member> = {
  id: 'a',
  address: '10.0.0.1:7000',
  suffrage: 'voter',
  metadata: { zone: 'nörd', __proto: 'x', '': '' },
  storeId: 'store-a',
  addedAt: 2,
}

/** A configuration with every possible field set. */
export const CONFIGURATION: Required<Configuration> = {
  members: [MEMBER, { id: 'b', address: '[::1]:7000', suffrage: 'learner' }],
  votersOutgoing: [{ ...MEMBER, id: 'c', address: 'c.example:1', storeId: 'store-c' }],
  stateVersion: 3,
}

const TERM_HISTORY: readonly Required<TermStart>[] = [
  { first: 1, term: 4, timestamp: 1_600_000_000_000.25 },
  { first: 3, term: 7, timestamp: 1_700_000_000_000.5 },
]

/** Manages the SnapshotStore under test in one conformance case: opens, restarts, crashes and closes it. */
export class SnapshotFixture {
  readonly #factory: StoreFactory<SnapshotStore>
  #store: SnapshotStore | null = null

  constructor(factory: StoreFactory<SnapshotStore>) {
    this.#factory = factory
  }

  /** The store currently in use. */
  get store(): SnapshotStore {
    if (this.#store === null) throw new Error('the case has no store: call open() or restart() first')
    return this.#store
  }

  async open(): Promise<SnapshotStore> {
    this.#store = await this.#factory.create()
    return this.#store
  }

  /** Closes the store and opens it again. */
  async restart(): Promise<SnapshotStore> {
    await this.store.close()
    return await this.#reopen()
  }

  /** Simulates a power loss if the factory supports it, and otherwise restarts the store. */
  async crash(): Promise<SnapshotStore> {
    if (this.#factory.crash === undefined) return await this.restart()
    await this.#factory.crash()
    return await this.#reopen()
  }

  /** Writes a snapshot as a local node does, in chunks of uneven size. */
  async commit(index: LogIndex, content: Uint8Array): Promise<StoredSnapshot> {
    const sink = await this.store.create(metaAt(index))
    await writeAll(sink, content)
    return await sink.commit()
  }

  /** Checks that the latest snapshot has this index and the complete content. */
  async expectLatest(index: LogIndex, content: Uint8Array, what: string): Promise<StoredSnapshot> {
    const latest = await this.store.latest()
    if (latest === null) throw new Error(`${what}: expected the snapshot of index ${index}, latest() is null`)
    await expectSnapshot(latest, { index, content, what })
    return latest
  }

  async finish(): Promise<void> {
    try {
      await this.#store?.close()
    } finally {
      await this.#factory.destroy?.()
    }
  }

  async #reopen(): Promise<SnapshotStore> {
    this.#store = null
    this.#store = await this.#factory.reopen()
    return this.#store
  }
}

/** Checks the metadata, size, digest and full content of a stored snapshot. */
export async function expectSnapshot(
  snapshot: StoredSnapshot,
  expected: { readonly index: LogIndex; readonly content: Uint8Array; readonly what: string },
): Promise<void> {
  const { index, content, what } = expected
  // Losing the term history only warns, because a store may have been written before that field existed.
  expectEqual(
    { ...withStateVersion(snapshot.meta, 'snapshot store'), termHistory: TERM_HISTORY },
    metaAt(index),
    `${what}: meta`,
  )
  if (canonical(snapshot.meta.termHistory) !== canonical(TERM_HISTORY)) {
    warnOnce([
      "the snapshot store loses meta.termHistory, so after a disk is rolled back, a snapshot can overwrite a member's committed entries unnoticed: store the whole meta, for example as JSON",
    ])
  }
  expectEqual(snapshot.sizeBytes, content.byteLength, `${what}: sizeBytes`)
  expectEqual(snapshot.digest, sha256(content), `${what}: digest, which must be the SHA-256 of the content`)
  expectSame(await collect(snapshot.read()), content, what)
}

/** Compares content byte by byte. The error reports the first difference. */
export function expectSame(found: Uint8Array, wanted: Uint8Array, what: string): void {
  const { byteLength } = found
  expectThat(byteLength === wanted.byteLength, `${what}: expected ${wanted.byteLength} bytes, read ${byteLength}`)
  const at = found.findIndex((byte, i) => byte !== wanted[i])
  expectThat(at === -1, `${what}: byte ${at} is ${found[at]}, expected ${wanted[at]}`)
}

/** Concatenates all chunks of a read. */
export async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const found: Uint8Array[] = []
  for await (const chunk of chunks) found.push(chunk)
  return joined(found)
}

/**
 * Writes the content from offset `from` in chunks that double from 1 byte to 64 KiB, from a buffer that is reused
 * immediately (H96).
 */
export async function writeAll(sink: SnapshotSink, content: Uint8Array, from: number = 0): Promise<void> {
  const slab = new Uint8Array(64 * 1024)
  let size = 1
  for (let offset = from; offset < content.byteLength;) {
    const piece = content.subarray(offset, offset + size)
    slab.set(piece)
    await sink.write(slab.subarray(0, piece.byteLength))
    slab.fill(0xee)
    offset += piece.byteLength
    size = Math.min(size * 2, slab.byteLength)
  }
}

/** Returns content whose bytes depend on their position and on `salt`. */
export function contentOf(sizeBytes: number, salt: number): Uint8Array {
  const content = new Uint8Array(sizeBytes)
  for (let at = 0; at < sizeBytes; at++) content[at] = (at ^ (at >>> 8) ^ (at >>> 16) ^ salt) & 0xff
  return content
}

/** Warns of a lost state version, and puts it back, because a part may have been written before that field existed. */
export function withStateVersion(meta: SnapshotMeta, part: string): SnapshotMeta {
  const { stateVersion } = CONFIGURATION
  if (meta.configuration.stateVersion === stateVersion) return meta
  warnOnce([
    `the ${part} loses meta.configuration.stateVersion, so a node that restores a snapshot applies commands by the rules of version 1, and replicas differ: keep the whole meta, for example as JSON`,
  ])
  return { ...meta, configuration: { ...meta.configuration, stateVersion } }
}

/** Returns snapshot metadata with every possible field set, in joint consensus. */
export function metaAt(index: LogIndex): Required<SnapshotMeta> {
  return {
    lastIncludedIndex: index,
    lastIncludedTerm: 7,
    lastIncludedTimestamp: 1_700_000_000_000.5,
    configurationIndex: Math.max(0, index - 1),
    configuration: CONFIGURATION,
    termHistory: TERM_HISTORY,
  }
}
