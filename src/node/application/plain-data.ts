// Defines which of the application's objects are plain data: those that a snapshot of `createStateMachine` stores, and
// that are copied in a result.
import { isBytes, isDate, isMap, isPlainObject, isSet } from '../../base/values.js'

/** The kinds of plain objects. A `KeyedArray` has holes or named properties. */
export type Kind =
  'Object' | 'NullPrototype' | 'Array' | 'KeyedArray' | 'Map' | 'Set' | 'Date' | 'Uint8Array' | 'Buffer'

/** Returns the kind of a supported object; null for any other class, including a subclass of a supported one. */
export function kindOfObject(value: object): Kind | null {
  // Each lookup of a prototype is slow, so the most common ones are compared first.
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return 'Object'
  if (prototype === null) return 'NullPrototype'
  const isLocalArray = prototype === Array.prototype
  if (!isLocalArray && isPlainObject(value)) return 'Object'
  const name = isLocalArray ? 'Array' : classOf(value)
  if (name === 'Array' && Array.isArray(value)) return isDense(value) ? name : 'KeyedArray'
  if (name === 'Buffer' && globalThis.Buffer?.isBuffer(value)) return name
  if ((name === 'Map' && isMap(value)) || (name === 'Set' && isSet(value))) return name
  if (name === 'Uint8Array' && isBytes(value)) return name
  return isDate(value) && (name === 'Date' || isFakeDate(value)) ? 'Date' : null
}

/**
 * Returns whether a date's class is one that a test runner puts in place of `Date`: that of the fake timers of Jest and
 * Vitest, or that of Vitest's `setSystemTime`. The global `Date` can't tell, because the date outlives the fake.
 */
export function isFakeDate(date: object): boolean {
  const { constructor } = Object.getPrototypeOf(date) as object
  // A user's subclass of a fake only inherits these properties.
  return (
    typeof constructor === 'function' && Object.hasOwn(constructor, classOf(date) === 'MockDate' ? 'now' : 'isFake')
  )
}

function isDense(array: readonly unknown[]): boolean {
  // An array's own keys are its indexes, then `length`, then any named properties.
  const keys = Reflect.ownKeys(array)
  return keys.length === array.length + 1 && keys.at(-1) === 'length'
}

/** Whether an object has a symbol as a key, or a property that isn't among `keys`, which are its enumerable ones. */
export function hasHiddenKey(object: object, keys: readonly string[]): boolean {
  return Object.getOwnPropertyNames(object).length > keys.length || Object.getOwnPropertySymbols(object).length > 0
}

/** Returns the number of items in a `Map`, `Set` or array without reading them; 0 for any other value. */
export function sizeOf(value: unknown): number {
  if (isMap(value) || isSet(value)) return value.size
  return Array.isArray(value) ? value.length : 0
}

/** Names the class of an object that has a prototype. */
export function classOf(value: object): string {
  const name = (Object.getPrototypeOf(value) as { constructor?: { name?: unknown } }).constructor?.name
  if (name === 'Object') return 'object with inherited fields'
  return typeof name === 'string' && name !== '' ? name : 'class instance'
}

/** Gives an object an ordinary field, whatever its key. */
export function setField(target: object, key: string | symbol, value: unknown): void {
  // Assigning to `__proto__` would replace the prototype.
  if (key in target) Object.defineProperty(target, key, { value, enumerable: true, writable: true, configurable: true })
  else (target as Record<string | symbol, unknown>)[key] = value
}
