// One number for each recent second, in a ring buffer.

/** Number of seconds of history that the page's charts show. */
export const SECONDS = 120

export class Series {
  readonly #values = new Float64Array(SECONDS).fill(Number.NaN)
  #newest = Number.NEGATIVE_INFINITY

  add(nowMs: number, value: number): void {
    const second = this.#advance(nowMs)
    const held = this.#values[second % SECONDS] ?? Number.NaN
    this.#values[second % SECONDS] = (Number.isNaN(held) ? 0 : held) + value
  }

  set(nowMs: number, value: number): void {
    const second = this.#advance(nowMs)
    this.#values[second % SECONDS] = value
  }

  /** Returns the values oldest first, excluding the current second; null where nothing was recorded. */
  last(nowMs: number): readonly (number | null)[] {
    const second = this.#advance(nowMs)
    return Array.from({ length: SECONDS - 1 }, (_, at) => {
      const value = this.#values[(second + 1 + at) % SECONDS] ?? Number.NaN
      return Number.isNaN(value) ? null : value
    })
  }

  /** Clears the values that are too old for the ring buffer, and returns `nowMs` in whole seconds. */
  #advance(nowMs: number): number {
    const second = Math.floor(nowMs / 1_000)
    for (let each = Math.max(this.#newest + 1, second - SECONDS + 1); each <= second; each += 1) {
      this.#values[each % SECONDS] = Number.NaN
    }
    this.#newest = Math.max(this.#newest, second)
    return second
  }
}
