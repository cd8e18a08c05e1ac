// Frees and reuses large buffers without waiting for the garbage collector. V8 starts a full collection whenever a few
// MiB of buffers have been allocated, even if they are all garbage. During a snapshot transfer, those collections and
// the page faults of fresh memory cost more than the transfer itself. A freed buffer is detached, so a forgotten view
// of it is empty and never shows other data.

/** A smaller buffer costs more to free than to collect. */
const MIN_FREED_BYTES = 32 * 1024
/** Maximum number of buffers that wait for reuse. The oldest is left to the garbage collector. */
export const MAX_SPARE_BUFFERS = 8

/** Held weakly, so that the memory is released some time after a transfer. */
const spares: WeakRef<ArrayBuffer>[] = []
const reusable = new WeakSet<ArrayBufferLike>()
const nonRetaining = new WeakSet<object>()

/** Returns a buffer that `freeBuffer` keeps for reuse. It may hold old data, so the caller must overwrite all of it. */
export function reusableBuffer(sizeBytes: number): Uint8Array<ArrayBuffer> {
  if (sizeBytes < MIN_FREED_BYTES) return new Uint8Array(sizeBytes)
  const at = spares.findLastIndex((spare) => spare.deref()?.byteLength === sizeBytes)
  const buffer = (at === -1 ? undefined : spares.splice(at, 1)[0]?.deref()) ?? new ArrayBuffer(sizeBytes)
  reusable.add(buffer)
  return new Uint8Array(buffer)
}

/**
 * Frees the memory of `bytes`, after which every view of it is empty. The caller must be its only user. Does nothing if
 * `bytes` is small, or is only a part of its buffer.
 */
export function freeBuffer({ buffer, byteLength }: Uint8Array): void {
  if (byteLength === buffer.byteLength) free(buffer as ArrayBuffer)
}

/** Frees the whole buffer that `part` belongs to, if it is from `reusableBuffer`. The caller must be its only user. */
export function freeEnclosingBuffer({ buffer }: Uint8Array): void {
  if (reusable.has(buffer)) free(buffer as ArrayBuffer)
}

/**
 * Declares that a method keeps no reference to the snapshot chunks that it takes or passes on. The mark is on the
 * function, not on its object, so that it doesn't extend to a user's override or wrapper.
 */
export function markNonRetaining<Name extends string>(prototype: Record<Name, object>, name: Name): void {
  nonRetaining.add(prototype[name])
}

/** Whether the object's method is one that `markNonRetaining` has marked. */
export function isNonRetaining<Name extends string>(object: Record<Name, object>, name: Name): boolean {
  return nonRetaining.has(object[name])
}

function free(buffer: ArrayBuffer): void {
  if (buffer.byteLength < MIN_FREED_BYTES) return
  try {
    if (reusable.has(buffer)) keep(buffer)
    else buffer.transfer(0)
  } catch {
    // Leave a buffer that can't be transferred to the garbage collector.
  }
}

function keep(buffer: ArrayBuffer): void {
  spares.push(new WeakRef(buffer.transfer()))
  if (spares.length > MAX_SPARE_BUFFERS) spares.shift()
}
