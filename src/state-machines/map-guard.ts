// Reports each call that may hand out a record of a Map. The guard consists of non-enumerable methods on the Map
// itself: a proxy would have another identity, and another prototype would make `isDeepStrictEqual` false.

/** Called before the Map's method runs, with the method's first argument. */
type OnAccess = (method: string | symbol, key: unknown) => void
type Method = (this: object, ...args: unknown[]) => unknown

/** These hand out no record. Every other method is guarded, including those that a newer runtime adds. */
const HARMLESS: readonly PropertyKey[] = ['constructor', 'has', 'set', 'delete', 'clear']

/** Each guarded Map has one listener for each snapshot in progress. */
const listenersOf = new WeakMap<object, Set<OnAccess>>()
const guards = new WeakSet<object>()

/** Guards an extensible Map, and returns the function that ends that. */
export function guardMap(map: object, onAccess: OnAccess): () => void {
  const listeners = listenersOf.get(map) ?? new Set()
  if (listeners.size === 0) addGuards(map)
  listenersOf.set(map, listeners.add(onAccess))
  return () => {
    listeners.delete(onAccess)
    if (listeners.size > 0) return
    for (const name of Reflect.ownKeys(map)) if (isGuard(map, name)) Reflect.deleteProperty(map, name)
  }
}

/** Whether an own property belongs to the guard. A Map that was frozen meanwhile keeps these, without any effect. */
export function isGuard(object: object, name: PropertyKey): boolean {
  return guards.has(Object.getOwnPropertyDescriptor(object, name)?.value)
}

function addGuards(map: object): void {
  // The Map may come from another realm.
  const prototype = Object.getPrototypeOf(map) as object
  for (const name of Reflect.ownKeys(prototype)) {
    const method: unknown = Object.getOwnPropertyDescriptor(prototype, name)?.value
    if (typeof method !== 'function' || HARMLESS.includes(name)) continue
    const guard: Method = function (...args) {
      for (const onAccess of listenersOf.get(this) ?? []) onAccess(name, args[0])
      return (method as Method).apply(this, args)
    }
    guards.add(guard)
    Object.defineProperty(map, name, { value: guard, configurable: true, writable: true })
  }
}
