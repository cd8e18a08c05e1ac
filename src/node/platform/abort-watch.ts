// One listener for each AbortSignal, however many calls share it: with more than ten, Node warns about a leak.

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
    if (this.#waiting.delete(onAbort) && this.#waiting.size === 0)
      this.#signal.removeEventListener('abort', this.#notify)
  }
}
