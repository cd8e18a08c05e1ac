// What the node may assume about the built-in stores. It can't import them, and a property would become part
// of the public interface.
import { buildWide, processWide } from './process-wide.js'

/**
 * The `read` methods of built-in snapshots, which need no further verification. A `synchronous` one never waits for I/O.
 * The key is the function, so that the trust doesn't extend to a user's override or wrapper.
 */
export const builtInReads: WeakMap<object, 'synchronous' | 'asynchronous'> = buildWide(
  'built-in-reads',
  () => new WeakMap(),
)

/** The digests that snapshot files have reported. Their store verifies the stored bytes, also under a wrapper that encrypts. */
export const fileDigests: WeakSet<Uint8Array> = processWide('file-digests', () => new WeakSet())

/** Each `MemoryLogStore` that has been opened. */
export const memoryLogs: WeakSet<object> = processWide('memory-logs', () => new WeakSet())

/** Each `MemorySnapshotStore`, until a node has accepted it beside its log. */
export const newMemoryStores: WeakSet<object> = processWide('new-memory-stores', () => new WeakSet())
