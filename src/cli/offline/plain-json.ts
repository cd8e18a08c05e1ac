// Writes plain data as canonical JSON: the text depends on neither insertion order nor sharing, and what JSON lacks is
// tagged, as in `{"$bigint":"1"}`. An object that is too large for one line gets a hash of its contents instead. Pure.
//
// The tags of values are `$undefined`, `$bigint`, `$number` (NaN, the infinities and -0), `$Date` and `$bytes` (base64).
// Those of collections are `$Map`, `$Set` and `$KeyedArray` (an array with holes or named properties), whose entries are
// sorted. `$Object` wraps a user's object that looks like a tag.
import { createHash } from 'node:crypto'
import { asBuffer } from '../../abstract-level/encodings.js'
import { isBytes, isDate } from '../../base/values.js'
import { kindOfObject } from '../../node/application/plain-data.js'

/** An object with a longer text is large. This bounds both the recursion, and what a shared object adds to a line. */
const MAX_TEXT_LENGTH = 1_000

type Entry = readonly [key: unknown, value: unknown]
export type Collection = 'Object' | 'Array' | 'KeyedArray' | 'Map' | 'Set'

interface Summary {
  /** Equal for equal contents. It leaves out the keys and values that are cyclic themselves. */
  readonly hash: string
  /** Whether the object is on a cycle, or leads to one. */
  readonly isCyclic: boolean
}

const CYCLIC: Summary = { hash: 'cyclic', isCyclic: true }

/** Remembers the large objects of one state, so that each is read a bounded number of times however often it is shared. */
export class PlainJson {
  /** Null until the object's summary is needed. */
  readonly #large = new Map<object, Summary | null>()

  /** Returns null for a large object, which every cyclic one is. */
  text(value: unknown): string | null {
    if (typeof value !== 'object' || value === null) return leafText(value)
    const text = this.#textWithin(value, MAX_TEXT_LENGTH)
    if (text === null && !this.#large.has(value)) this.#large.set(value, null)
    return text
  }

  /** Summarizes a large object. It doesn't recurse, because a long chain of objects would overflow the stack. */
  summary(large: object): Summary {
    const known = this.#large.get(large)
    if (known) return known
    const stack = [this.#summarize(large)]
    while (stack.length > 0) {
      const step = (stack.at(-1) as Generator<object, void>).next()
      if (step.done === true) stack.pop()
      else stack.push(this.#summarize(step.value))
    }
    return this.#large.get(large) as Summary
  }

  /** Yields each large object whose summary it needs first. */
  *#summarize(large: object): Generator<object, void> {
    // Whatever reaches this object before its summary is complete closes a cycle.
    this.#large.set(large, CYCLIC)
    const type = collectionOf(large)
    const texts = type === null ? [leafText(large)] : []
    let isCyclic = false
    for (const entry of type === null ? [] : entriesOf(large, type)) {
      const cells: string[] = []
      for (const cell of entry) {
        const text = this.text(cell)
        if (text === null && !this.#large.get(cell as object)) yield cell as object
        const inner = text === null ? this.summary(cell as object) : null
        isCyclic ||= inner?.isCyclic === true
        cells.push(text ?? `#${inner?.isCyclic ? CYCLIC.hash : inner?.hash}`)
      }
      texts.push(cells.join())
    }
    this.#large.set(large, { hash: hashOf([String(type), ...texts.sort()]), isCyclic })
  }

  #textWithin(value: unknown, maxLength: number): string | null {
    if (typeof value === 'object' && value !== null && this.#large.has(value)) return null
    const type = collectionOf(value)
    // Don't encode long text or bytes only to find that they are too long.
    if ((typeof value === 'string' || isBytes(value)) && value.length > maxLength) return null
    const text = type === null ? leafText(value) : this.#collectionText(value as object, type, maxLength)
    return text !== null && text.length <= maxLength ? text : null
  }

  #collectionText(collection: object, type: Collection, maxLength: number): string | null {
    const items: string[] = []
    let left = maxLength - '[]'.length
    if (left < 0) return null
    for (const [key, value] of entriesOf(collection, type)) {
      const keyText = type === 'Array' ? '' : this.#textWithin(key, left)
      if (keyText === null) return null
      const valueText = type === 'Set' ? '' : this.#textWithin(value, left - keyText.length)
      if (valueText === null) return null
      if (type === 'Array' || type === 'Set') items.push(keyText + valueText)
      else items.push(type === 'Object' ? `${keyText}:${valueText}` : `[${keyText},${valueText}]`)
      left -= keyText.length + valueText.length
    }
    if (type === 'Array') return `[${items.join()}]`
    if (type !== 'Object') return `{"$${type}":[${items.sort().join()}]}`
    const text = `{${items.sort().join()}}`
    // An object that looks like a tag gets one itself.
    return items.length === 1 && text.startsWith('{"$') ? `{"$Object":${text}}` : text
  }
}

/** Returns null for a value without entries. */
export function collectionOf(value: unknown): Collection | null {
  const kind = typeof value === 'object' && value !== null ? kindOfObject(value) : null
  if (kind === 'Date' || kind === 'Uint8Array' || kind === 'Buffer') return null
  return kind === 'NullPrototype' ? 'Object' : kind
}

/** A Set's members are its keys. An array with holes or named properties also lists its length. */
export function* entriesOf(collection: object, type: Collection): Generator<Entry, void> {
  if (type === 'Map' || type === 'Array') yield* (collection as Map<unknown, unknown> | unknown[]).entries()
  else if (type === 'Set') for (const member of collection as Set<unknown>) yield [member, true]
  else for (const key of Object.getOwnPropertyNames(collection)) yield [key, Reflect.get(collection, key)]
}

/** Returns the text of a value without entries, however long it is. */
export function leafText(value: unknown): string {
  if (value === undefined) return '{"$undefined":true}'
  if (typeof value === 'bigint') return `{"$bigint":"${value}"}`
  if (Object.is(value, -0)) return '{"$number":"-0"}'
  if (typeof value === 'number' && !Number.isFinite(value)) return `{"$number":"${value}"}`
  if (typeof value !== 'object') return JSON.stringify(value)
  if (isBytes(value)) return `{"$bytes":"${asBuffer(value).toString('base64')}"}`
  return isDate(value) ? `{"$Date":${JSON.stringify(value)}}` : 'null'
}

/** Returns 128 bits, in hex. */
export function hashOf(lines: readonly string[]): string {
  const hash = createHash('sha256')
  for (const line of lines) hash.update(`${line}\n`)
  return hash.digest().toString('hex', 0, 16)
}
