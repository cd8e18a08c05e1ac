// Hashes values for the checksum of effects, equally on every engine and processor. The log stores the result, so
// nothing here ever changes. It finds accidents, and is no defence against an attacker.
//
// A value is a sequence of 32-bit words: its type, and then its contents. Each step is a bijection of the state, so two
// sequences that differ in one word never have the same hash.
import { HOLE } from '../values/storable.js'
import type { Leaf, Shape } from '../views/tables.js'

/** The first word of a value. That of an object is `object` plus its shape. */
const TYPES = {
  absent: 0,
  undefined: 1,
  null: 2,
  false: 3,
  true: 4,
  number: 5,
  nan: 6,
  string: 7,
  bigint: 8,
  other: 9,
  object: 10,
} as const

const FLOAT = new DataView(new ArrayBuffer(8))

export class Hash {
  #state = 0x1b873593

  /** A 32-bit unsigned integer. */
  get value(): number {
    return this.#state >>> 0
  }

  addWord(word: number): void {
    this.#state = mix(this.#state, word)
  }

  /** Adds a primitive, or `HOLE` for an absent value. All objects count as the same. */
  addPrimitive(value: unknown): void {
    if (typeof value === 'number') this.#addNumber(value)
    else if (typeof value === 'string') this.#addText(TYPES.string, value)
    else if (typeof value === 'bigint') this.#addText(TYPES.bigint, value.toString(16))
    else if (typeof value === 'boolean') this.addWord(value ? TYPES.true : TYPES.false)
    else if (value === undefined) this.addWord(TYPES.undefined)
    else if (value === null) this.addWord(TYPES.null)
    else this.addWord(value === HOLE ? TYPES.absent : TYPES.other)
  }

  /** @param shape - null for an object that isn't plain data */
  addShape(shape: Shape | null): void {
    this.addWord(shape === null ? TYPES.other : TYPES.object + shape)
  }

  addLeaf(leaf: Leaf): void {
    if (!ArrayBuffer.isView(leaf)) return this.#addNumber(leaf.getTime())
    let state = mix(this.#state, leaf.length)
    for (let at = 0; at < leaf.length; at++) state = mix(state, leaf[at] as number)
    this.#state = state
  }

  #addNumber(value: number): void {
    // The bits of NaN depend on how it was computed.
    if (Number.isNaN(value)) return this.addWord(TYPES.nan)
    FLOAT.setFloat64(0, value)
    this.#state = mix(mix(mix(this.#state, TYPES.number), FLOAT.getInt32(0)), FLOAT.getInt32(4))
  }

  #addText(type: number, text: string): void {
    let state = mix(mix(this.#state, type), text.length)
    for (let at = 0; at < text.length; at++) state = mix(state, text.charCodeAt(at))
    this.#state = state
  }
}

function mix(state: number, word: number): number {
  const product = Math.imul(state ^ word, 0x9e3779b1)
  return product ^ (product >>> 15)
}
