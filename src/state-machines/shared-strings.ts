// Lets equal long strings share their memory again in a restored state. A snapshot writes a string once for each
// reference, so without this a state could need far more memory after a restore than it did before.
//
// A Map of all long strings would double the time to restore distinct ones. So a string is first looked up by a
// fingerprint of a few characters, and is hashed in full only if another string has the same fingerprint.
import { ShardedMap } from './sharded-map.js'

/** A shorter string isn't shared, because even its fingerprint would add much to the time of decoding it. */
export const MIN_SHARED_LENGTH = 512
/** A fingerprint covers this many characters at each end of a string, and as many in between. */
const SAMPLE_COUNT = 12
/** After this many occupied slots a string is hashed in full, so that no choice of strings makes the table quadratic. */
const MAX_PROBES = 16
const FNV_PRIME = 0x0100_0193
/** V8 hashes a longer string by its length alone, so many such keys of one length make a Map quadratic. */
const MAX_HASHED_LENGTH = 16_383

/** Refers only to strings that the state holds too. Its table takes at most a sixteenth of the snapshot's size. */
export class SharedStrings {
  readonly #slotBits: number
  /** A hash table with linear probing. A slot has a fingerprint and a position in `#firsts`, plus 1; 0 if it is empty. */
  #slots: Int32Array | null = null
  /** The first string with each fingerprint. */
  readonly #firsts: string[] = []
  /** The other strings, if V8 can hash them. */
  readonly #others = new ShardedMap<string, string>()
  /** The longer ones, by the numbers of their slices. */
  readonly #longOthers = new ShardedMap<string, string>()
  readonly #sliceNumbers = new ShardedMap<string, number>()

  /** @param snapshotBytes - bounds the number of long strings, so that the table is never more than half full */
  constructor(snapshotBytes: number) {
    this.#slotBits = Math.ceil(Math.log2(1 + snapshotBytes / MIN_SHARED_LENGTH)) + 1
  }

  /** Returns the first string that was equal to `text`, if that is long. */
  share(text: string): string {
    if (text.length < MIN_SHARED_LENGTH) return text
    const first = this.#firstLike(text)
    return first === text ? first : this.#shareByContent(text)
  }

  /** Returns the first string with the same fingerprint; null if there is no slot for it. */
  #firstLike(text: string): string | null {
    const slots = (this.#slots ??= new Int32Array(2 * 2 ** this.#slotBits))
    const fingerprint = fingerprintOf(text)
    let at = 2 * (fingerprint >>> (32 - this.#slotBits))
    for (let probeCount = 1; slots[at + 1] !== 0; probeCount++) {
      if (slots[at] === fingerprint) return this.#firsts[(slots[at + 1] as number) - 1] as string
      if (probeCount === MAX_PROBES) return null
      at = (at + 2) % slots.length
    }
    slots[at] = fingerprint
    slots[at + 1] = this.#firsts.push(text)
    return text
  }

  #shareByContent(text: string): string {
    if (text.length <= MAX_HASHED_LENGTH) return firstOf(this.#others, text, text)
    const numbers: number[] = []
    for (let at = 0; at < text.length; at += MAX_HASHED_LENGTH) {
      numbers.push(firstOf(this.#sliceNumbers, text.slice(at, at + MAX_HASHED_LENGTH), this.#sliceNumbers.size))
    }
    return firstOf(this.#longOthers, numbers.join(), text)
  }
}

function fingerprintOf(text: string): number {
  const { length } = text
  const stride = Math.floor(length / (SAMPLE_COUNT + 1))
  let hash = length
  for (let at = 1; at <= SAMPLE_COUNT; at++) {
    const sample = text.charCodeAt(at - 1) ^ (text.charCodeAt(length - at) << 8) ^ (text.charCodeAt(at * stride) << 16)
    hash = Math.imul(hash ^ (hash >>> 15) ^ sample, FNV_PRIME)
  }
  // The high bits select the slot.
  return Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b)
}

/** Returns the value of `key`, which becomes `value` if the key is new. */
function firstOf<Value>(map: ShardedMap<string, Value>, key: string, value: Value): Value {
  const first = map.get(key)
  if (first !== undefined) return first
  map.add(key, value)
  return value
}
