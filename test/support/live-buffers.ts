// Finds out which buffers are still referenced, by weak references and a forced garbage collection. Unlike the memory
// usage of the process, this doesn't depend on timing or on other tests.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
setFlagsFromString('--allow-natives-syntax')
const gc = runInNewContext('gc') as () => void
/** Waits for V8's optimizing compiler, which keeps a closure's variables alive while it compiles in the background. */
const finishOptimizing = runInNewContext('() => %FinalizeOptimization()') as () => void

/**
 * Garbage-collects everything that is unreachable, except the targets of weak references that were used in this event
 * loop turn.
 */
export function collectGarbageNow(): void {
  finishOptimizing()
  gc()
}

async function collectGarbage(): Promise<void> {
  // A weak reference keeps its target alive until the end of the event loop turn in which it was created or read.
  await nextTurn()
  collectGarbageNow()
}

export class LiveBuffers {
  readonly #buffers: WeakRef<ArrayBufferLike>[] = []

  /** Starts tracking the chunk's underlying buffer, and returns the chunk. */
  track(chunk: Uint8Array): Uint8Array {
    this.#buffers.push(new WeakRef(chunk.buffer))
    return chunk
  }

  /** Resolves with the total size of the tracked buffers that survive a garbage collection. */
  async bytes(): Promise<number> {
    await collectGarbage()
    const live = new Set(this.#buffers.map((buffer) => buffer.deref()))
    return [...live].reduce((sum, buffer) => sum + (buffer?.byteLength ?? 0), 0)
  }
}
