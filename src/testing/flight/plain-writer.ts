// Serializes plain data: numbers, strings, bytes, arrays, maps, sets and objects, preserving field order and
// `undefined`. Field names and short strings are interned, so a reader must start at the last `reset`. The writer keeps
// no reference to the data.
import {
  FIRST_SMALL,
  LARGEST_SMALL,
  LARGEST_VARINT,
  MAX_DEPTH,
  MAX_KNOWN,
  MAX_KNOWN_LENGTH,
  TAG,
} from './plain-tags.js'
import { isBytes, isMap, isSet, kindOf } from '../../base/values.js'

/** A trie of field names. Each node holds the id of the object shape (list of field names) that ends there, or -1. */
interface Shapes {
  readonly next: Map<string, Shapes>
  number: number
}

/** Maximum size of the buffer that is kept for reuse. */
const KEPT_BYTES = 256 * 1024
/** Bytes reserved in the buffer before each value is written, enough for its tag and a number or length. */
const SLACK_BYTES = 16

export class PlainWriter {
  readonly #isRedacting: boolean
  readonly #encoder = new TextEncoder()
  readonly #float = new DataView(new ArrayBuffer(8))
  readonly #floatBytes = new Uint8Array(this.#float.buffer)
  readonly #texts = new Map<string, number>()
  #shapes: Shapes = { next: new Map(), number: -1 }
  #shapeCount = 0
  #bytes = new Uint8Array(KEPT_BYTES / 4)
  #length = 0
  /**
   * Whether byte arrays are currently written in full. When redacting, this is true only inside digests and
   * configurations.
   */
  #isClear: boolean
  #depth = 0

  /**
   * @param isRedacting - record only the length of byte arrays, except in digests and configurations, which the core
   * reads
   */
  constructor(isRedacting: boolean) {
    this.#isRedacting = isRedacting
    this.#isClear = !isRedacting
  }

  get length(): number {
    return this.#length
  }

  /** Clears the interned strings and shapes, so that a reader can start here. */
  reset(): void {
    this.#texts.clear()
    this.#shapes = { next: new Map(), number: -1 }
    this.#shapeCount = 0
    this.#length = 0
  }

  /** Returns a copy of the bytes written since the previous `take`, and empties the buffer. */
  take(): Uint8Array<ArrayBuffer> {
    const taken = this.#bytes.slice(0, this.#length)
    this.#length = 0
    if (this.#bytes.length > KEPT_BYTES) this.#bytes = new Uint8Array(KEPT_BYTES / 4)
    return taken
  }

  byte(value: number): void {
    this.#reserve(1)
    this.#bytes[this.#length++] = value
  }

  uint32(value: number): void {
    this.#reserve(4)
    for (let shift = 24; shift >= 0; shift -= 8) this.#bytes[this.#length++] = value >>> shift
  }

  /**
   * Serializes a value into the buffer.
   * @throws TypeError if the value is not plain data
   */
  value(value: unknown): void {
    switch (typeof value) {
      case 'number':
        return this.#number(value)
      case 'string':
        return this.#text(value)
      case 'boolean':
        return this.byte(value ? TAG.true : TAG.false)
      case 'undefined':
        return this.byte(TAG.undefined)
      case 'object':
        return value === null ? this.byte(TAG.null) : this.#nested(value)
      default:
        throw new TypeError(`${kindOf(value)} is not plain data`)
    }
  }

  #number(value: number): void {
    this.#reserve(SLACK_BYTES)
    if (value === (value | 0) && value >= 0) {
      if (value <= LARGEST_SMALL) this.#bytes[this.#length++] = FIRST_SMALL + value
      else {
        this.#bytes[this.#length++] = TAG.integer
        this.#varint(value)
      }
      return
    }
    this.#bytes[this.#length++] = TAG.float
    this.#float.setFloat64(0, value)
    for (let at = 0; at < 8; at++) this.#bytes[this.#length++] = this.#floatBytes[at] as number
  }

  /** Writes a value from 0 to `LARGEST_VARINT`. The caller must have reserved the capacity. */
  #varint(value: number): void {
    let rest = value
    while (rest > 0x7f) {
      this.#bytes[this.#length++] = (rest & 0x7f) | 0x80
      rest >>>= 7
    }
    this.#bytes[this.#length++] = rest
  }

  #counted(tag: number, count: number): void {
    if (count > LARGEST_VARINT) throw new TypeError(`${count} are too many`)
    this.#reserve(SLACK_BYTES)
    this.#bytes[this.#length++] = tag
    this.#varint(count)
  }

  #text(text: string): void {
    if (text.length > MAX_KNOWN_LENGTH) return this.#writeString(TAG.longText, text)
    const known = this.#texts.get(text)
    if (known !== undefined) return this.#counted(TAG.knownText, known)
    if (this.#texts.size >= MAX_KNOWN) return this.#writeString(TAG.longText, text)
    this.#texts.set(text, this.#texts.size)
    this.#writeString(TAG.newText, text)
  }

  /** Writes a string in full. Non-ASCII text is written as UTF-16, so that every string is preserved exactly. */
  #writeString(tag: number, text: string): void {
    const isNarrow = !/[^\0-\x7f]/.test(text)
    this.#counted(tag, 2 * text.length + (isNarrow ? 1 : 0))
    this.#reserve(2 * text.length)
    if (isNarrow) {
      this.#length += this.#encoder.encodeInto(text, this.#bytes.subarray(this.#length)).written
      return
    }
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at)
      this.#bytes[this.#length++] = unit >>> 8
      this.#bytes[this.#length++] = unit
    }
  }

  #nested(value: object): void {
    if (isBytes(value)) return this.#blob(value)
    if (this.#depth >= MAX_DEPTH) throw new TypeError(`deeper than ${MAX_DEPTH}`)
    this.#depth += 1
    try {
      if (Array.isArray(value)) {
        this.#counted(TAG.list, value.length)
        for (const item of value) this.value(item)
      } else if (isMap(value)) {
        this.#counted(TAG.map, value.size)
        for (const [key, item] of value) {
          this.value(key)
          this.value(item)
        }
      } else if (isSet(value)) {
        this.#counted(TAG.set, value.size)
        for (const item of value) this.value(item)
      } else this.#object(value as Readonly<Record<string, unknown>>)
    } finally {
      this.#depth -= 1
    }
  }

  #blob(bytes: Uint8Array): void {
    if (!this.#isClear) return this.#counted(TAG.zeros, bytes.length)
    this.#counted(TAG.bytes, bytes.length)
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.#length)
    this.#length += bytes.length
  }

  #object(value: Readonly<Record<string, unknown>>): void {
    let shape = this.#shapes
    for (const name in value) shape = this.#nextOf(shape, name)
    if (shape.number >= 0) this.#counted(TAG.knownShape, shape.number)
    else this.#newShape(shape, value)
    const wasClear = this.#isClear
    const isConfiguration = value['type'] === 'configuration'
    for (const name in value) {
      this.#isClear = !this.#isRedacting || wasClear || isConfiguration || name === 'digest'
      this.value(value[name])
    }
    this.#isClear = wasClear
  }

  #nextOf(shape: Shapes, name: string): Shapes {
    const held = shape.next.get(name)
    if (held !== undefined) return held
    const next: Shapes = { next: new Map(), number: -1 }
    // Limit the size of the trie, because users control some field names, such as metadata keys.
    if (this.#shapeCount < MAX_KNOWN) shape.next.set(name, next)
    return next
  }

  #newShape(shape: Shapes, value: object): void {
    const names = Object.keys(value)
    const isKept = this.#shapeCount < MAX_KNOWN
    if (isKept) shape.number = this.#shapeCount++
    this.#counted(isKept ? TAG.newShape : TAG.looseObject, names.length)
    for (const name of names) this.#text(name)
  }

  #reserve(count: number): void {
    const needed = this.#length + count
    if (needed <= this.#bytes.length) return
    const grown = new Uint8Array(Math.max(needed, 2 * this.#bytes.length))
    grown.set(this.#bytes.subarray(0, this.#length))
    this.#bytes = grown
  }
}
