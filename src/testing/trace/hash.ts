// A running 64-bit hash over numbers and strings, for comparing two runs. It isn't cryptographic. Numbers are hashed by
// their bits, so the hash doesn't depend on formatting, locale or the Node version.
import { isBytes, isMap, isSet } from '../../base/values.js'

/** Limits of the hash cache for recurring strings, such as node names and message types. */
const MAX_KNOWN_TEXTS = 1_024
const MAX_KNOWN_LENGTH = 32
const knownTexts = new Map<string, number>()

export class RunningHash {
  readonly #float = new Float64Array(1)
  readonly #words = new Uint32Array(this.#float.buffer)
  #low = 0x811c9dc5
  #high = 0x9dc5811c

  /** The hash as 16 hexadecimal digits. The same input in the same order gives the same hash. */
  get hex(): string {
    const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, '0')
    return hex(this.#high) + hex(this.#low)
  }

  number(value: number): void {
    // Normalize -0, which equals 0 but has different bits.
    this.#float[0] = value + 0
    this.#word(this.#words[0] as number)
    this.#word(this.#words[1] as number)
  }

  /**
   * Hashes plain data from the core, including maps, sets and bytes, in field order. `undefined` fields are skipped.
   */
  value(value: unknown): void {
    if (typeof value === 'number') return this.number(value)
    if (typeof value !== 'object' || value === null) return this.text(String(value))
    if (isBytes(value)) {
      this.#word(0x20000 + value.length)
      for (const byte of value) this.#word(byte)
    } else if (Array.isArray(value) || isSet(value) || isMap(value)) {
      this.#word(0x30000)
      for (const item of value) this.value(item)
      this.#word(0x30001)
    } else {
      this.#word(0x40000)
      for (const name in value) this.#field(name, (value as Readonly<Record<string, unknown>>)[name])
      this.#word(0x40001)
    }
  }

  text(text: string): void {
    this.#word(wordOf(text))
    this.#word(0x10000 + text.length)
  }

  #field(name: string, value: unknown): void {
    if (value === undefined) return
    this.text(name)
    this.value(value)
  }

  #word(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x01000193)
    this.#low = low ^ (low >>> 15)
    const high = Math.imul(this.#high ^ (word + this.#low), 0x85ebca6b)
    this.#high = high ^ (high >>> 13)
  }
}

function wordOf(text: string): number {
  const known = knownTexts.get(text)
  if (known !== undefined) return known
  let word = 0x811c9dc5
  for (let at = 0; at < text.length; at++) word = Math.imul(word ^ text.charCodeAt(at), 0x01000193)
  if (text.length <= MAX_KNOWN_LENGTH && knownTexts.size < MAX_KNOWN_TEXTS) knownTexts.set(text, word)
  return word
}

/** Returns the combined hash of the values. */
export function hashOf(...values: readonly unknown[]): string {
  const hash = new RunningHash()
  for (const value of values) hash.value(value)
  return hash.hex
}
