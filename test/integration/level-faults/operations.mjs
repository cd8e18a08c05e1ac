// Generates the clients' random operations. Every written value is unique, so that a read identifies the write that it
// saw.
import { EXPIRING_KEY, KEYS } from './model.mjs'

/**
 * Clients move to a new group of keys after this many operations, which bounds the linearizability checker's search.
 */
const OPERATIONS_PER_GROUP = 120
/**
 * The operation types to pick from; a repeated type is more likely. Each `snapshot` is followed by a `conditional`
 * write.
 */
const MIX = [
  'get',
  'get',
  'put',
  'put',
  'del',
  'batch',
  'snapshot',
  'snapshot',
  'update',
  'range',
  'reverseRange',
  'expiringPut',
  'expiringGet',
]
const LARGE_CHANCE = 0.03
/** About the time between two operations on a key. */
const MAX_SHORT_TTL_MS = 200
const LONG_TTL_MS = 1e9

export class Operations {
  #random
  #count = 0

  /** @param {import('../../../dist/testing/base/prng.js').SimulationRandom} random */
  constructor(random) {
    this.#random = random
  }

  /** The older of the two key groups that clients are currently using. */
  get currentGroup() {
    return Math.floor(this.#count / OPERATIONS_PER_GROUP)
  }

  /** @returns {import('./model.mjs').Input} */
  next() {
    const random = this.#random
    this.#count += 1
    const type = random.chance(LARGE_CHANCE) ? 'largeBatch' : random.pick(MIX)
    const common = { type, group: `${this.currentGroup + random.integer(0, 1)}/` }
    if (type === 'get' || type === 'del') return { ...common, key: random.pick(KEYS) }
    const value = `v${this.#count}`
    if (type === 'expiringGet') return { ...common, key: EXPIRING_KEY }
    if (type === 'expiringPut') {
      return { ...common, type: 'put', key: EXPIRING_KEY, value, ttlMs: random.integer(1, MAX_SHORT_TTL_MS) }
    }
    if (type === 'put' && random.chance(0.5)) return { ...common, key: random.pick(KEYS), value, ttlMs: LONG_TTL_MS }
    if (type === 'put' || type === 'update') return { ...common, key: random.pick(KEYS), value }
    if (type === 'batch' || type === 'largeBatch') return { ...common, writes: this.#writes() }
    if (type === 'snapshot') return { ...common, keys: this.#keys() }
    const low = random.pick(KEYS.slice(0, 2))
    const high = random.pick(KEYS.slice(2))
    const bounds = { [random.pick(['gt', 'gte'])]: low, [random.pick(['lt', 'lte'])]: high }
    return { ...common, range: { ...bounds, limit: random.integer(1, KEYS.length) } }
  }

  /** Returns a write that succeeds only if the keys still have the values that a `snapshot` operation read. */
  conditionalOn({ group, keys }, values) {
    this.#count += 1
    const expected = Object.fromEntries(keys.map((key, at) => [key, values[at]]))
    return { type: 'conditional', group, expected, writes: this.#writes() }
  }

  /** Returns a range read for each key group, from `first` to the newest. */
  scansFrom(first) {
    const range = { gte: KEYS[0], lte: KEYS.at(-1), limit: KEYS.length }
    const length = this.currentGroup + 2 - first
    return Array.from({ length }, (_, at) => ({ type: 'range', group: `${first + at}/`, range }))
  }

  #keys() {
    return this.#random.shuffle(KEYS).slice(0, this.#random.integer(1, 3))
  }

  #writes() {
    return Object.fromEntries(this.#keys().map((key) => [key, this.#random.chance(0.2) ? null : `v${this.#count}`]))
  }
}
