// Watches long-lived AbortSignals without leaving anything attached to them afterwards. Keeps one listener for each
// signal, however many calls share it, because Node.js warns of a leak above ten listeners.

type OnAbort = (reason: unknown) => void

const watches = new WeakMap<AbortSignal, AbortWatch>()

/** Calls `onAbort` with the signal's reason when it is aborted, until `unwatchAbort` is called with the same arguments. */
export function watchAbort(signal: AbortSignal, onAbort: OnAbort): void {
  let watch = watches.get(signal)
  if (watch === undefined) {
    watch = new AbortWatch(signal)
    watches.set(signal, watch)
  }
  watch.add(onAbort)
}

export function unwatchAbort(signal: AbortSignal, onAbort: OnAbort): void {
  watches.get(signal)?.remove(onAbort)
}

/**
 * Settles like `promise`, or rejects with the signal's reason as soon as it is aborted. Use it instead of
 * `Promise.race` against a long-lived promise: while pending, that promise would keep the result of every race in
 * memory (H61).
 */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const unwatch = (): void => unwatchAbort(signal, onAbort)
    const onAbort = (reason: unknown): void => {
      unwatch()
      reject(reason)
    }
    promise.then(unwatch, unwatch)
    promise.then(resolve, reject)
    if (signal.aborted) reject(signal.reason)
    else watchAbort(signal, onAbort)
  })
}

class AbortWatch {
  readonly #signal: AbortSignal
  readonly #waiting = new Set<OnAbort>()
  /** Runs the callbacks. Each one unregisters itself, and may unregister others. */
  readonly #notify = (): void => {
    for (const onAbort of this.#waiting) onAbort(this.#signal.reason)
  }

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  add(onAbort: OnAbort): void {
    if (this.#waiting.size === 0) this.#signal.addEventListener('abort', this.#notify, { once: true })
    this.#waiting.add(onAbort)
  }

  remove(onAbort: OnAbort): void {
    if (this.#waiting.delete(onAbort) && this.#waiting.size === 0) {
      this.#signal.removeEventListener('abort', this.#notify)
    }
  }
}
