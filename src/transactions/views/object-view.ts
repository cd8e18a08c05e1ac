// The view of a plain object: a proxy whose target is its handle.
import { setField } from '../../node/application/plain-data.js'
import { SHALLOW_COPY } from '../values/storable.js'
import { HANDLE, Handle, INSPECT, WRITE_VISITS } from './handle.js'
import { checkDescriptor, descriptorOf, refuseFreezing, refuseNewPrototype, refuseOperation } from './proxy-traps.js'

/** The engine checks the keys that a proxy lists, which takes several times as long as a read. */
const LISTED_KEY_VISITS = 3

export function createObjectView(handle: Handle): object {
  return new Proxy(handle, TRAPS)
}

// Without this, `console.log` would print the target, and with it the whole state.
Object.defineProperty(Handle.prototype, INSPECT, {
  value(this: Handle & { [HANDLE]?: Handle }): object {
    return copyOf(this[HANDLE] ?? this)
  },
})

const TRAPS: ProxyHandler<Handle> = {
  get(handle, key, receiver) {
    if (key === HANDLE) return handle
    if (typeof key === 'symbol') return key === SHALLOW_COPY && receiver === handle.view ? copyOf(handle) : undefined
    const { scope, base } = handle
    if (handle.overlay === null && Object.hasOwn(base, key) && !scope.shadows.has(base)) {
      scope.visit(1)
      return handle.wrap((base as Record<string, unknown>)[key], key)
    }
    const fields = handle.keyed()
    const value = fields.get(key, handle)
    // With the key `__proto__` from an input, a transaction could otherwise change the leader's `Object.prototype`.
    if (value !== undefined || key === '__proto__' || fields.has(key)) return value
    const prototype = Object.getPrototypeOf(base) as object | null
    return prototype === null ? undefined : Reflect.get(prototype, key, handle.view)
  },

  set(handle, key, value, receiver) {
    // The receiver is another object if that inherits from the view.
    if (receiver !== handle.view) return Reflect.defineProperty(receiver, key, descriptorOf(value))
    return writeField(handle, key, value)
  },

  defineProperty(handle, key, descriptor) {
    checkDescriptor(descriptor, handle.keyed().has(key))
    return writeField(handle, key, descriptor.value)
  },

  deleteProperty(handle, key) {
    handle.keyed(WRITE_VISITS).delete(key)
    return true
  },

  has(handle, key) {
    if (handle.keyed().has(key)) return true
    const prototype = Object.getPrototypeOf(handle.base) as object | null
    return prototype !== null && key in prototype
  },

  ownKeys: keysOf,

  getOwnPropertyDescriptor(handle, key) {
    const fields = handle.keyed()
    return fields.has(key) ? descriptorOf(fields.get(key, handle)) : undefined
  },

  getPrototypeOf: (handle) => Object.getPrototypeOf(handle.base),
  setPrototypeOf: refuseNewPrototype,
  preventExtensions: refuseFreezing,
}

function keysOf(handle: Handle): string[] {
  const keys: string[] = []
  const cursor = handle.keyed().cursor()
  while (cursor.advance()) keys.push(cursor.key as string)
  handle.scope.visit(keys.length * LISTED_KEY_VISITS)
  return keys
}

function copyOf(handle: Handle): object {
  const copy: object = Object.getPrototypeOf(handle.base) === null ? Object.create(null) : {}
  for (const key of keysOf(handle)) setField(copy, key, handle.keyed().get(key, handle))
  return copy
}

function writeField(handle: Handle, key: string | symbol, value: unknown): true {
  if (typeof key === 'symbol') refuseOperation('use a symbol as a key in the state', 'use a string')
  handle.keyed(WRITE_VISITS).set(key, value)
  return true
}
