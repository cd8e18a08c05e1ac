// Draws the keys, values and batches of one client.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Edit } from './level-model.js'
import { type LevelSettings, LONG_TTL_MS, SMALL_COMMAND_BYTES } from './level-settings.js'

/** Its length is prime, so that a chunk in the wrong position changes a value. */
const FILLER = '-abcdefghijklmnopqrstuvwxyz0123456789'
/** An expiring value of this length gets a chunk even if it fits in a log entry. */
const CHUNKED_LENGTH = 17_000

export type Put = readonly [key: string, value: string, ttlMs?: number | undefined]

interface RandomEditsOptions {
  /** The client's number, which is unique in the run. */
  readonly number: number
  readonly keys: readonly string[]
  readonly random: SimulationRandom
}

export class RandomEdits {
  readonly #settings: LevelSettings
  readonly #options: RandomEditsOptions
  #valueCount = 0

  constructor(settings: LevelSettings, options: RandomEditsOptions) {
    this.#settings = settings
    this.#options = options
  }

  key(): string {
    return this.#options.random.pick(this.#options.keys)
  }

  keys(): string[] {
    return Array.from({ length: this.#options.random.pick([1, 1, 3]) }, () => this.key())
  }

  /** Returns a value that is unique in the run. Some are long, because a condition compares those by their hash. */
  value(largeRatio: number = this.#settings.largeRatio): string {
    const { random, number } = this.#options
    const { commandBytes } = this.#settings
    // A value of about the limit is refused only once the command is encoded.
    const largeLength = commandBytes > CHUNKED_LENGTH ? CHUNKED_LENGTH : commandBytes * random.between(0.8, 2)
    this.#valueCount += 1
    return `${number}.${this.#valueCount}`.padEnd(
      random.chance(largeRatio) ? largeLength : random.pick([0, 0, 40]),
      FILLER,
    )
  }

  ttlMs(): number | undefined {
    const { random } = this.#options
    const { expiryRatio, unitMs } = this.#settings
    if (!random.chance(expiryRatio)) return undefined
    const ttlMs = Math.ceil(unitMs * random.between(0, 4))
    return random.pick([1, ttlMs, ttlMs, ttlMs, unitMs, LONG_TTL_MS, Infinity])
  }

  put(largeRatio?: number): Put {
    return [this.key(), this.value(largeRatio), this.ttlMs()]
  }

  /** Returns a batch, which may repeat keys. It begins with a put, whose unique value identifies the batch. */
  batch(): readonly Edit[] {
    const { random, keys } = this.#options
    const { largeRatio, limits } = this.#settings
    // A large batch has few enough keys for its upload to end within a run, and a large value now and then.
    const isLarge = random.chance(largeRatio)
    const length = isLarge ? Math.min(3 * limits.stepKeys, 15) : random.integer(0, Math.ceil(keys.length / 3))
    const put = (): Edit => {
      const [key, value, ttlMs] = this.put(largeRatio / (length + 1))
      return [key, value.padEnd(isLarge ? (1.5 * SMALL_COMMAND_BYTES) / length : 0, FILLER), ttlMs]
    }
    return [put(), ...Array.from({ length }, (): Edit => (random.chance(0.25) ? [this.key(), null] : put()))]
  }
}
