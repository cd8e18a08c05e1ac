// Frees large buffers without waiting for the garbage collector. V8 starts a full collection whenever a few MiB of
// buffers have been allocated, even if they are all garbage. During a snapshot transfer, those collections and the page
// faults of fresh memory cost more than the transfer itself.
import { MessageChannel, type MessagePort } from 'node:worker_threads'

/** A smaller buffer costs more to free than to collect. */
const MIN_FREED_BYTES = 32 * 1024

let closedPort: MessagePort | undefined

/**
 * Frees the memory of `bytes`, after which every view of it is empty. The caller must be its only user. Does nothing if
 * `bytes` is small, or is only a part of its buffer.
 */
export function freeBuffer({ buffer, byteLength }: Uint8Array): void {
  if (byteLength < MIN_FREED_BYTES || byteLength !== buffer.byteLength) return
  // Node 20 lacks `ArrayBuffer.prototype.transfer`. A transfer to a closed port also detaches the buffer and drops it.
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1
    closedPort.close()
  }
  try {
    closedPort.postMessage(null, [buffer as ArrayBuffer])
  } catch {
    // Leave a buffer that can't be transferred to the garbage collector.
  }
}
