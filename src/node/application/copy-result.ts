// Copies the plain data in the result of `apply` or of a query, so that later commands can't change what a caller gets,
// and a caller can't change a replica.
import { isObject, unguardedMethodsOf } from '../../base/values.js'
import { hasHiddenKey, kindOfObject, setField } from './plain-data.js'

/** Completes a shallow copy, given the function that returns the copy of a nested value. */
type Link = (copyOf: (value: unknown, isFromGetter?: boolean) => unknown) => void

/**
 * Returns a deep copy of plain data, with the same shared references and cycles, and nothing frozen. Any other object
 * is kept as it is, and so is one that can't be read, such as a revoked proxy.
 */
export function copyResult<Result>(result: Result): Result {
  if (!isObject(result)) return result
  try {
    // Most results are flat object literals, and this path takes two thirds of the time of the general one.
    const clone = Object.getPrototypeOf(result) === Object.prototype ? cloneObject(result) : null
    if (clone !== null && isFlat(clone)) return clone as Result
    const links: Link[] = []
    const root = clone === null ? shallowCopy(result, links) : linkFields({ source: result, target: clone }, links)
    if (links.length > 0) copyNested(links, new Map([[result, root]]))
    return root as Result
  } catch {
    // The result can't be read, or has more objects than a Map can hold, which is 2^24 in V8.
    return result
  }
}

function isFlat(object: Record<string, unknown>): boolean {
  for (const key in object) if (isObject(object[key])) return false
  return true
}

/** Follows getters only one level deep, because each may create an object with another getter, without end. */
function copyNested(links: Link[], copies: Map<object, object>, followsGetters = true): void {
  const getterLinks: Link[] = []
  const copyOf = (value: unknown, isFromGetter = false): unknown => {
    if (!isObject(value)) return value
    if (isFromGetter && !followsGetters) return copies.get(value) ?? value
    const copy = copies.get(value) ?? tryShallowCopy(value, isFromGetter ? getterLinks : links)
    copies.set(value, copy)
    return copy
  }
  // The list grows during the loop. Unlike recursion, this can't overflow the stack on a long chain of objects.
  for (let link = links.pop(); link !== undefined; link = links.pop()) link(copyOf)
  if (getterLinks.length > 0) copyNested(getterLinks, copies, false)
}

/** Never throws, because the command has been applied, and an error would stop the node. */
function tryShallowCopy(value: object, links: Link[]): object {
  try {
    return shallowCopy(value, links)
  } catch {
    return value
  }
}

/** Reads all that `value` holds, so that the links, which it adds for the nested values, touch only the copy. */
function shallowCopy(value: object, links: Link[]): object {
  switch (kindOfObject(value)) {
    case 'Object':
      return copyObject(value, links)
    case 'NullPrototype':
      return isRawJson(value) ? value : copyFields(value, Object.create(null) as object, links)
    case 'Array':
      return copyArray(value as unknown[], links)
    case 'KeyedArray':
      return copyFields(value, [], links)
    case 'Map':
      return copyVisibleFields(value, copyMap(value as Map<unknown, unknown>, links), links)
    case 'Set':
      return copyVisibleFields(value, copySet(value as Set<unknown>, links), links)
    case 'Date':
      return copyVisibleFields(value, new Date((value as Date).getTime()), links)
    case 'Uint8Array':
      return new Uint8Array(value as Uint8Array)
    case 'Buffer':
      return globalThis.Buffer.from(value as Uint8Array)
    case null:
      return value
  }
}

/** A result of `JSON.rawJSON` can't change, and `JSON.stringify` would write a copy as an object. */
function isRawJson(value: object): boolean {
  return (JSON as JSON & { isRawJSON(value: unknown): boolean }).isRawJSON(value)
}

function copyObject(object: object, links: Link[]): object {
  const clone = cloneObject(object)
  return clone === null ? copyFields(object, {}, links) : linkFields({ source: object, target: clone }, links)
}

/** V8 clones an object in one step, which is several times faster than adding its fields. Null if it has a hidden key. */
function cloneObject(object: object): Record<string, unknown> | null {
  return hasHiddenKey(object, Object.keys(object)) ? null : { ...object }
}

function linkFields({ source, target }: { source: object; target: Record<string, unknown> }, links: Link[]): object {
  for (const key in target) {
    if (isObject(target[key]) && Object.hasOwn(target, key)) linkField({ source, target, key }, links)
  }
  return target
}

function copyArray(array: readonly unknown[], links: Link[]): unknown[] {
  const copy = [...array]
  links.push((copyOf) => {
    for (let at = 0; at < copy.length; at++) copy[at] = copyOf(copy[at])
  })
  return copy
}

function copyMap(map: Map<unknown, unknown>, links: Link[]): Map<unknown, unknown> {
  const copy = new Map<unknown, unknown>()
  const entries: (readonly [unknown, unknown])[] = []
  // A loop over a guarded Map would make a concurrent snapshot save records that are only read.
  unguardedMethodsOf(map).forEach.call(map, (item, key) => entries.push([key, item]))
  links.push((copyOf) => {
    for (const [key, item] of entries) copy.set(copyOf(key), copyOf(item))
  })
  return copy
}

function copySet(set: ReadonlySet<unknown>, links: Link[]): Set<unknown> {
  const copy = new Set<unknown>()
  const items = [...set]
  links.push((copyOf) => {
    for (const item of items) copy.add(copyOf(item))
  })
  return copy
}

function copyFields(source: object, target: object, links: Link[]): object {
  // V8 caches the names of an object's shape, but not the result of `Reflect.ownKeys`.
  for (const key of Object.getOwnPropertyNames(source)) copyField({ source, target, key }, links)
  for (const key of Object.getOwnPropertySymbols(source)) copyField({ source, target, key }, links)
  return target
}

/** Omits hidden properties, which are the guards of a Map, or the `constructor` that fake timers give a date. */
function copyVisibleFields(source: object, target: object, links: Link[]): object {
  for (const key of Object.keys(source)) copyField({ source, target, key }, links)
  return target
}

interface Field {
  readonly source: object
  readonly target: object
  readonly key: string | symbol
}

function copyField({ source, target, key }: Field, links: Link[]): void {
  const field = Object.getOwnPropertyDescriptor(source, key) as PropertyDescriptor
  // An enumerable getter is read now, as a spread does. Later, it could see what other commands have done.
  const value: unknown = field.enumerable === true ? Reflect.get(source, key) : field.value
  if (field.enumerable === true) setField(target, key, value)
  else if (!('value' in field)) Object.defineProperty(target, key, { ...field, configurable: true })
  // The `length` of an array is the only property that exists already, and it can't become configurable.
  else Object.defineProperty(target, key, { value, writable: true, configurable: !Object.hasOwn(target, key) })
  if (isObject(value)) linkField({ source, target, key }, links)
}

/** A separate function, because a closure in `copyField` would make V8 allocate a context for every field. */
function linkField({ source, target, key }: Field, links: Link[]): void {
  const isGetter = Object.getOwnPropertyDescriptor(source, key)?.get !== undefined
  links.push((copyOf) => Reflect.set(target, key, copyOf(Reflect.get(target, key), isGetter)))
}
