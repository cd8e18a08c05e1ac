// The seeded random source from which `twins.test.ts` generates commands. It also exposes the replica's state, so that
// commands can refer to things that exist.
import type { ClusterState } from '../../../../../src/cluster/state/cluster-state.js'
import { SimulationRandom } from '../../../../../src/testing/base/prng.js'

/** Names that could expose bugs in object keys, sorting or text decoding. */
const ODD_NAMES = ['__proto__', 'length', '10', '2', '\u00e9', 'e\u0301', '\u{1f600}'.repeat(20), '\u0000', 'a:b']

export class Draw {
  readonly state: ClusterState
  /** The timestamp of the next entry. */
  time = 1_700_000_000_000
  readonly random: SimulationRandom
  readonly #oddRatio: number

  constructor(seed: number, state: ClusterState) {
    this.state = state
    this.random = new SimulationRandom(BigInt(seed))
    this.#oddRatio = this.of(0, 0.1)
  }

  of<const T>(...values: readonly T[]): T {
    return this.random.pick(values)
  }

  among<T>(values: Iterable<T> = []): T | undefined {
    const all = [...values]
    return all.length === 0 ? undefined : this.random.pick(all)
  }

  chance(probability: number): boolean {
    return this.random.chance(probability)
  }

  flag(): boolean {
    return this.chance(0.5)
  }

  maybe<const T>(value: T): T | undefined {
    return this.flag() ? value : undefined
  }

  /** Returns a list of between 1 and `most` values from `make`. */
  list<T>(most: number, make: (at: number) => T): T[] {
    return Array.from({ length: this.random.integer(1, most) }, (_, at) => make(at))
  }

  name(...usual: readonly string[]): string {
    return this.chance(this.#oddRatio) ? this.of(...ODD_NAMES) : this.of(...usual)
  }

  /**
   * Returns a random string of either one-byte or two-byte characters, because they have different memory estimates.
   */
  text(): string {
    return this.of('x', 'x', '\u20ac').repeat(this.of(1, 1, 20, 300))
  }

  /** Returns random bytes of varying length, because short and long values are stored in different forms. */
  bytes(): Uint8Array {
    return new Uint8Array(this.of(0, 1, 5, 40, 40, 300)).fill(this.random.integer(0, 255))
  }
}
