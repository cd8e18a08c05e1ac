// Describes and clones graphs of plain data, without the code under test.

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

export function isLeaf(value: unknown): value is Date | Uint8Array {
  return value instanceof Date || value instanceof Uint8Array
}

/** Gives an object a field, even one named `__proto__`. */
export function put<Target extends object>(object: Target, key: string, value: unknown): Target {
  return Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true })
}

/** Two descriptions are equal only if the values, their kinds, the order of keys and the shared references are. */
export function describeGraph(value: unknown, seen = new Map<object, number>()): string {
  if (!isObject(value)) return Object.is(value, -0) ? '-0' : `${typeof value}:${JSON.stringify(String(value))}`
  if (seen.has(value)) return `#${seen.get(value)}`
  seen.set(value, seen.size)
  if (value instanceof Date) return `Date(${value.getTime()})`
  if (value instanceof Uint8Array) return `${value.constructor.name}(${value.join()})`
  const entries = value instanceof Map || value instanceof Set ? [...value.entries()] : Object.entries(value)
  const texts = entries.map(([key, each]) => `${describeGraph(key, seen)}=${describeGraph(each, seen)}`)
  const kind = Array.isArray(value) ? `Array(${value.length})` : Object.getPrototypeOf(value)?.constructor.name
  return `${kind}{${texts.join()}}`
}

/** Unlike `structuredClone`, it keeps Buffers and null prototypes. */
export function cloneGraph<Value>(value: Value, seen = new Map<object, object>()): Value {
  if (!isObject(value)) return value
  if (seen.has(value)) return seen.get(value) as Value
  const clone = startClone(value)
  seen.set(value, clone)
  if (value instanceof Map && clone instanceof Map) {
    for (const [key, each] of value) clone.set(key, cloneGraph(each, seen))
  } else if (!isLeaf(value)) {
    for (const [key, each] of Object.entries(value)) put(clone, key, cloneGraph(each, seen))
  }
  return clone as Value
}

function startClone(value: object): object {
  if (value instanceof Date) return new Date(value)
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value)
  if (value instanceof Set) return new Set(value)
  if (value instanceof Map) return new Map()
  return Array.isArray(value) ? [] : Object.create(Object.getPrototypeOf(value))
}
