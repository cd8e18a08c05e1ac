// The view of an array: a proxy whose target is an array, so that `Array.isArray` accepts it.
import { HOLE, refuseValue, SHALLOW_COPY, storableKindOf } from '../values/storable.js'
import { ARRAY_METHODS, itemAt, spliceList } from './array-methods.js'
import { HANDLE, type Handle, INSPECT, WRITE_VISITS } from './handle.js'
import { checkDescriptor, descriptorOf, refuseFreezing, refuseNewPrototype, refuseOperation } from './proxy-traps.js'

const MAX_LENGTH = 2 ** 32 - 1
const ZERO = '0'.charCodeAt(0)

type Target = [Handle] & { [INSPECT]?: () => unknown[] }

export function createArrayView(handle: Handle): object {
  const target: Target = [handle]
  target[INSPECT] = inspect
  return new Proxy(target, TRAPS)
}

/** Without this, `console.log` would print the target. */
function inspect(this: Target & { [HANDLE]?: Handle }): unknown[] {
  return ((this[HANDLE] ?? this[0]).view as unknown[]).map((item) => item)
}

const TRAPS: ProxyHandler<Target> = {
  get({ 0: handle }, key) {
    if (key === HANDLE) return handle
    if (key === SHALLOW_COPY) return copyOf(handle)
    if (key === 'length') return handle.list(0).length
    const index = indexOf(key)
    if (index !== -1) return itemAt(handle, index)
    checkNoProperty(handle, key)
    if (key === '__proto__') return undefined
    return ARRAY_METHODS.get(key) ?? Reflect.get(Array.prototype, key, handle.view)
  },

  set: ({ 0: handle }, key, value) => setProperty(handle, key, value),

  defineProperty({ 0: handle }, key, descriptor) {
    checkDescriptor(descriptor, key === 'length' || hasItem(handle, key))
    return setProperty(handle, key, descriptor.value)
  },

  deleteProperty({ 0: handle }, key) {
    if (key === 'length') return false
    // The built-in methods leave holes for a moment. One that remains is refused with the effects.
    if (hasItem(handle, key)) handle.list(WRITE_VISITS).set(indexOf(key), HOLE)
    return true
  },

  has: ({ 0: handle }, key) => key === 'length' || hasItem(handle, key) || key in Array.prototype,

  ownKeys({ 0: handle }) {
    const list = handle.list(handle.list(0).length)
    checkIsRegular(handle)
    const keys: string[] = []
    for (let index = 0; index < list.length; index++) if (list.get(index) !== HOLE) keys.push(String(index))
    keys.push('length')
    return keys
  },

  getOwnPropertyDescriptor({ 0: handle }, key) {
    if (key === 'length') {
      return { value: handle.list(0).length, writable: true, enumerable: false, configurable: false }
    }
    return hasItem(handle, key) ? descriptorOf(itemAt(handle, indexOf(key))) : undefined
  },

  setPrototypeOf: refuseNewPrototype,
  preventExtensions: refuseFreezing,
}

/** Returns -1 for a key that isn't an index. */
function indexOf(key: string | symbol): number {
  if (typeof key === 'symbol' || key === '' || (key.length > 1 && key[0] === '0')) return -1
  // A round trip through `Number` and `String` would take several times as long.
  let index = 0
  for (let at = 0; at < key.length; at++) {
    const digit = key.charCodeAt(at) - ZERO
    if (digit < 0 || digit > 9) return -1
    index = index * 10 + digit
  }
  return index < MAX_LENGTH ? index : -1
}

function hasItem(handle: Handle, key: string | symbol): boolean {
  const index = indexOf(key)
  if (index !== -1) return handle.list(1).get(index) !== HOLE
  checkNoProperty(handle, key)
  return false
}

/** `apply` may have given the array a named property, which must not seem to be absent. */
function checkNoProperty({ base }: Handle, key: string | symbol): void {
  if (Object.hasOwn(base, key)) refuseValue(base)
}

/** @throws TypeError if `apply` has left a hole or a named property. It counts a visit for each item. */
function checkIsRegular({ scope, base }: Handle): void {
  scope.visit((base as unknown[]).length)
  storableKindOf(base)
}

function copyOf(handle: Handle): unknown[] {
  checkIsRegular(handle)
  return (handle.view as unknown[]).map((item) => item)
}

function setProperty(handle: Handle, key: string | symbol, value: unknown): true {
  if (key === 'length') {
    setLength(handle, Number(value))
    return true
  }
  const index = indexOf(key)
  if (index === -1) refuseOperation(`give an array the property '${String(key)}'`, 'keep both in a plain object')
  const list = handle.list(WRITE_VISITS)
  if (index >= list.length) setLength(handle, index + 1)
  list.set(index, value)
  return true
}

function setLength(handle: Handle, newLength: number): void {
  if (newLength !== newLength >>> 0) throw new RangeError('Invalid array length')
  const { length } = handle.list(0)
  if (newLength <= length) return spliceList(handle, { start: newLength, deleteCount: length - newLength, items: [] })
  // The holes count before they take memory.
  handle.scope.visit(newLength - length - 1)
  spliceList(handle, { start: length, deleteCount: 0, items: new Array<unknown>(newLength - length).fill(HOLE) })
}
