// Extracts the comparable state of a state machine: its own fields, including #private ones, and the plain data in
// them. Equivalent values get the same canonical text: the order of maps, sets and arrays is ignored, because a
// snapshot may sort them, and missing, null and empty are treated alike. Class instances aren't compared, because a
// restored tree or heap may have a different shape.
import { isBytes, isDate, isMap, isPlainObject, isSet } from '../../base/values.js'
import { privateFieldsOf } from './private-fields.js'

/** Maximum number of values inspected per field. */
const MAX_VALUES = 50_000

/** The canonical text that represents a missing or empty value when states are compared. */
const NOTHING = 'nothing'

/**
 * The canonical text that represents a value that can't be compared, because it contains a class instance or too many
 * values.
 */
const UNKNOWN = 'unknown'

/** Field names that a correct state machine may lose on restore: caches that refill, and per-process counters. */
const NOT_STATE = /cache|memo|metric|statistic|stats|logger/i

const CONTEXT_NAMES = ['index', 'term', 'timestamp', 'version']

/** Prototypes of the classes known to have no private fields. */
const OPEN_CLASSES = new WeakSet<object>()

/** State machines with a custom `disk`. Their fields hold paths, handles and write buffers, which differ between nodes. */
export const withoutOwnState: WeakSet<object> = new WeakSet()

/** Returns the state machine's fields by name, excluding functions. */
export function ownStateOf(machine: object): ReadonlyMap<string, unknown> {
  if (withoutOwnState.has(machine)) return new Map()
  return new Map([...allFieldsOf(machine)].filter(([name]) => !NOT_STATE.test(name)))
}

/** Like `ownStateOf`, but includes the fields that are named like caches and counters. */
export function allFieldsOf(machine: object): ReadonlyMap<string, unknown> {
  const fields = [...fieldsOf(machine), ...hiddenFieldsOf(machine)]
  return new Map(fields.filter(([, value]) => typeof value !== 'function' && !isApplyContext(value)))
}

/**
 * Returns whether the value is an `ApplyContext` that the state machine saved in a field. Such a field isn't compared,
 * because after a restore the state machine gets its log position from elsewhere.
 */
function isApplyContext(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const names = Object.keys(value)
  return names.includes('index') && names.every((name) => CONTEXT_NAMES.includes(name))
}

/** Returns the entries of a map or plain object, or null for any other value. */
export function partsOf(value: unknown): ReadonlyMap<unknown, unknown> | null {
  if (isMap(value)) return value
  const isRecord = typeof value === 'object' && value !== null && isPlainObject(value)
  return isRecord ? new Map(fieldsOf(value)) : null
}

export function isNothing(value: unknown): boolean {
  return textOfState(value) === NOTHING
}

/** Returns whether two values are equivalent, as far as they can be compared. */
export function isAlike(one: unknown, other: unknown): boolean {
  const texts = [textOfState(one), textOfState(other)]
  return texts[0] === texts[1] || (texts.includes(UNKNOWN) && !texts.includes(NOTHING))
}

export function textOfState(value: unknown): string {
  try {
    return new StateText().of(value)
  } catch (error) {
    if (error instanceof Incomparable) return UNKNOWN
    throw error
  }
}

class Incomparable extends Error {}

class StateText {
  #left = MAX_VALUES
  /** A list is faster than a set at the usual depths. */
  readonly #ancestors: object[] = []

  of(value: unknown): string {
    this.#left -= 1
    if (this.#left < 0) throw new Incomparable()
    // The length delimits a string, which is faster than escaping it.
    if (typeof value === 'string') return `"${value.length}:${value}`
    if (typeof value === 'bigint') return `${value}n`
    if (typeof value === 'number' || typeof value === 'boolean') return String(value)
    if (typeof value !== 'object' || value === null) return NOTHING
    // Most objects are records, and each test of a class takes time.
    const isRecord = isPlainObject(value)
    if (!isRecord && isBytes(value)) {
      return `bytes ${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')}`
    }
    if (!isRecord && isDate(value)) return `date ${value.getTime()}`
    if (this.#ancestors.includes(value)) return 'itself'
    this.#ancestors.push(value)
    const isList = Array.isArray(value) || (!isRecord && isSet(value))
    const items = isList ? this.#ofItems(value as Iterable<unknown>) : this.#ofParts(value, isRecord)
    this.#ancestors.pop()
    return items.length === 0 ? NOTHING : `{${items.sort().join()}}`
  }

  #ofItems(items: Iterable<unknown>): string[] {
    return Array.from(items, (item) => this.of(item))
  }

  #ofParts(value: object, isRecord: boolean): string[] {
    const texts: string[] = []
    const addPart = (name: unknown, part: unknown): void => {
      const nameText = this.of(name)
      const text = this.of(part)
      if (text !== NOTHING) texts.push(`${nameText}:${text}`)
    }
    if (isRecord) for (const name of Object.keys(value)) addPart(name, fieldOf(value, name))
    else if (isMap(value)) for (const [name, part] of value) addPart(name, part)
    else throw new Incomparable()
    return texts
  }
}

/** Returns the own enumerable fields, without invoking getters. */
function fieldsOf(value: object): readonly (readonly [string, unknown])[] {
  return Object.keys(value).map((name) => [name, fieldOf(value, name)])
}

/** Returns the value of an own field; undefined for an accessor. */
function fieldOf(object: object, name: string): unknown {
  return Object.getOwnPropertyDescriptor(object, name)?.value
}

function hiddenFieldsOf(machine: object): readonly (readonly [string, unknown])[] {
  const prototype = Object.getPrototypeOf(machine) as object | null
  if (prototype === null || isPlainObject(machine) || OPEN_CLASSES.has(prototype)) return []
  const hidden = privateFieldsOf(machine)
  if (hidden.length === 0) OPEN_CLASSES.add(prototype)
  return hidden
}
