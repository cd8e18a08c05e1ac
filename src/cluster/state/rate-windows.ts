// The windows of one rate limiter, by key and length. A key has a window for each length that it is counted with, so
// that a rule for bursts and a daily rule don't share a count.

/**
 * Maximum number of a key's windows that have their own length. Further lengths share one more window; otherwise a
 * caller that computes the length for each request would never be limited. Changing it needs a new state version.
 */
export const MAX_LENGTHS = 8

export interface RateWindow {
  readonly key: string
  /** The length that the window counts requests for. If undefined, it counts every length that has no window. */
  readonly windowMs: number | undefined
}

export class RateWindows<Window extends RateWindow> {
  /** Most keys have one window, which is stored without an array to save memory. Several are sorted by `lengthOf`. */
  readonly #byKey = new Map<string, Window | readonly Window[]>()
  #size = 0

  /** The number of windows. */
  get size(): number {
    return this.#size
  }

  all(): Window[] {
    return [...this.#byKey.keys()].flatMap((key) => this.of(key))
  }

  of(key: string): readonly Window[] {
    const found = this.#byKey.get(key) ?? []
    return 'key' in found ? [found] : found
  }

  /** Returns the window that counts requests of this length. Without a length, that is the key's longest. */
  find(key: string, windowMs: number | undefined): Window | undefined {
    const windows = this.of(key)
    if (windowMs === undefined) return windows.at(-1)
    return windows.find((window) => window.windowMs === windowMs || window.windowMs === undefined)
  }

  /** Returns the `windowMs` of a window that is about to be added for requests of this length. */
  lengthFor(key: string, windowMs: number | undefined): number | undefined {
    return this.of(key)[MAX_LENGTHS - 1]?.windowMs === undefined ? windowMs : undefined
  }

  add(window: Window): void {
    const windows = [...this.of(window.key), window].sort((one, other) => lengthOf(one) - lengthOf(other))
    this.#store(window.key, windows)
    this.#size += 1
  }

  /** @param window - one that has been added */
  delete(window: Window): void {
    const others = this.of(window.key).filter((other) => other !== window)
    this.#store(window.key, others)
    this.#size -= 1
  }

  #store(key: string, windows: readonly Window[]): void {
    const [first] = windows
    if (first === undefined) this.#byKey.delete(key)
    else this.#byKey.set(key, windows.length === 1 ? first : windows)
  }
}

/** A shared window comes last, so that `find` prefers one with the exact length. */
function lengthOf({ windowMs }: RateWindow): number {
  return windowMs ?? Number.POSITIVE_INFINITY
}
