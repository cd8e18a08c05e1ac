// A small seeded random number generator for tests that generate their own commands.

export class SeededRandom {
  #state: number

  constructor(seed: number) {
    this.#state = Math.imul(seed, 0x9e3779b1)
  }

  below(count: number): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((this.#state / 2 ** 32) * count)
  }

  of<const T>(...values: readonly T[]): T {
    return values[this.below(values.length)]!
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0
  }

  get flag(): boolean {
    return this.oneIn(2)
  }
}
