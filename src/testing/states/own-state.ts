// What a state machine holds, as far as it can be compared from outside: its own fields, including #private ones, and
// the plain data in them. The text of a value is the same for values that mean the same: the order of maps, sets and
// lists doesn't count, because a snapshot may sort them, and missing, null and empty are treated alike. Class instances
// aren't compared: a tree or a heap that was restored may have a different shape.
import { isBytes, isDate, isMap, isPlainObject, isSet } from '../../values.js'
import { privateFieldsOf } from './private-fields.js'

/** Maximum number of values of a field that are looked at. */
const MAX_VALUES = 50_000

/** The text for a missing or empty value. */
const NOTHING = 'nothing'

/** Text of what can't be compared: it has an instance of a class in it, or too many values. */
const UNKNOWN = 'unknown'

/** Names of what a correct state machine may lose: it is refilled, or only counts what this process did. */
const NOT_STATE = /cache|memo|metric|statistic|stats|logger/i

const CONTEXT_NAMES = ['index', 'term', 'timestamp', 'version']

/** Classes without private fields, by their prototypes. */
const OPEN_CLASSES = new WeakSet<object>()

/** The fields by name, without functions. */
export function ownStateOf(machine: object): ReadonlyMap<string, unknown> {
  const fields = [...fieldsOf(machine), ...hiddenFieldsOf(machine)]
  return new Map(
    fields.filter(([name, value]) => !NOT_STATE.test(name) && typeof value !== 'function' && !isPlace(value)),
  )
}

/** Whether it is the context of an `apply`: a restored state machine learns its place in the log in another way. */
function isPlace(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const names = Object.keys(value)
  return names.includes('index') && names.every((name) => CONTEXT_NAMES.includes(name))
}

/** The parts of a map or an object by their names; null for anything else. */
export function partsOf(value: unknown): ReadonlyMap<unknown, unknown> | null {
  if (isMap(value)) return value
  const isRecord = typeof value === 'object' && value !== null && isPlainObject(value)
  return isRecord ? new Map(fieldsOf(value)) : null
}

export function isNothing(value: unknown): boolean {
  return textOfState(value) === NOTHING
}

/** Whether they mean the same, as far as one can tell. */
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
  readonly #ancestors = new Set<object>()

  of(value: unknown): string {
    this.#left -= 1
    if (this.#left < 0) throw new Incomparable()
    if (typeof value === 'string') return JSON.stringify(value)
    if (typeof value === 'bigint') return `${value}n`
    if (typeof value === 'number' || typeof value === 'boolean') return String(value)
    if (typeof value !== 'object' || value === null) return NOTHING
    if (isBytes(value))
      return `bytes ${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')}`
    if (isDate(value)) return `date ${value.getTime()}`
    if (this.#ancestors.has(value)) return 'itself'
    this.#ancestors.add(value)
    const items =
      isSet(value) || Array.isArray(value) ? this.#ofItems(value as Iterable<unknown>) : this.#ofParts(value)
    this.#ancestors.delete(value)
    return items.length === 0 ? NOTHING : `{${items.sort().join()}}`
  }

  #ofItems(items: Iterable<unknown>): string[] {
    return Array.from(items, (item) => this.of(item))
  }

  #ofParts(value: object): string[] {
    const parts = partsOf(value)
    if (parts === null) throw new Incomparable()
    const texts = Array.from(parts, ([name, part]) => [this.of(name), this.of(part)] as const)
    return texts.filter(([, part]) => part !== NOTHING).map(([name, part]) => `${name}:${part}`)
  }
}

/** Own fields that hold a value, without asking accessors. */
function fieldsOf(value: object): readonly (readonly [string, unknown])[] {
  const descriptors = Object.entries(Object.getOwnPropertyDescriptors(value))
  return descriptors.flatMap(([name, { enumerable, value: held }]) =>
    enumerable === true ? [[name, held] as const] : [],
  )
}

function hiddenFieldsOf(machine: object): readonly (readonly [string, unknown])[] {
  const prototype = Object.getPrototypeOf(machine) as object | null
  if (prototype === null || isPlainObject(machine) || OPEN_CLASSES.has(prototype)) return []
  const hidden = privateFieldsOf(machine)
  if (hidden.length === 0) OPEN_CLASSES.add(prototype)
  return hidden
}
