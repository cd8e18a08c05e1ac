// Reports each key and record that a Map hands out. The guard consists of non-enumerable methods on the Map itself: a
// proxy would have another identity, and another prototype would make `isDeepStrictEqual` false.

/** Called with a key or a record, before the Map's caller gets it. */
type OnHandOut = (value: unknown) => void
type AnyMap = Map<unknown, unknown>
type Method = (this: AnyMap, ...args: unknown[]) => unknown

/** These hand out nothing. Every other method is guarded, including those that a newer runtime adds. */
const HARMLESS: readonly PropertyKey[] = ['constructor', 'has', 'set', 'delete', 'clear']

/** Each guarded Map has one listener for each snapshot in progress. A list is replaced, because loops hold on to it. */
const listenersOf = new WeakMap<object, readonly OnHandOut[]>()
/** The guard of each method of a prototype. All Maps share it. */
const guardOf = new WeakMap<Method, Method>()
const guards = new WeakSet<object>()

/** Guards an extensible Map, and returns the function that ends that. An iterator keeps reporting afterwards. */
export function guardMap(map: object, onHandOut: OnHandOut): () => void {
  const listeners = listenersOf.get(map) ?? []
  if (listeners.length === 0) addGuards(map)
  listenersOf.set(map, [...listeners, onHandOut])
  return () => {
    const others = listenersOf.get(map)?.filter((each) => each !== onHandOut) ?? []
    if (others.length > 0) return void listenersOf.set(map, others)
    listenersOf.delete(map)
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
    const method = Object.getOwnPropertyDescriptor(prototype, name)?.value as Method | undefined
    if (typeof method !== 'function' || HARMLESS.includes(name)) continue
    const value = guardOf.get(method) ?? createGuard(name, method)
    Object.defineProperty(map, name, { value, configurable: true, writable: true })
  }
}

function createGuard(name: PropertyKey, method: Method): Method {
  const guard: Method = function (...args) {
    const listeners = listenersOf.get(this) ?? []
    const report: OnHandOut = (value) => {
      for (const onHandOut of listeners) onHandOut(value)
    }
    return callAndReport({ map: this, name, method, args }, report)
  }
  guardOf.set(method, guard)
  guards.add(guard)
  return guard
}

interface Call {
  readonly map: AnyMap
  readonly name: PropertyKey
  readonly method: Method
  readonly args: unknown[]
}

function callAndReport({ map, name, method, args }: Call, report: OnHandOut): unknown {
  const reportEntry = (record: unknown, key: unknown): void => {
    report(key)
    report(record)
  }
  switch (name) {
    case 'get':
    case 'getOrInsert':
    case 'getOrInsertComputed': {
      const record = method.apply(map, args)
      report(record)
      return record
    }
    case 'keys':
    case 'values':
      return new ReportingIterator(method.call(map) as Iterator<unknown>, report)
    case 'entries':
    case Symbol.iterator:
      return new ReportingIterator(method.call(map) as Iterator<[unknown, unknown]>, ([key, record]) =>
        reportEntry(record, key),
      )
    case 'forEach': {
      const [visit, thisArg] = args
      if (typeof visit !== 'function') return method.apply(map, args)
      return method.call(map, (record: unknown, key: unknown) => {
        reportEntry(record, key)
        visit.call(thisArg, record, key, map)
      })
    }
    default:
      // An unknown method may hand out anything.
      Map.prototype.forEach.call(map, reportEntry)
      return method.apply(map, args)
  }
}

/** Like a Map's own iterator, it has the iterator helpers, and no `return`: it continues after a loop has left it. */
class ReportingIterator<Item> extends Iterator<Item> {
  readonly #inner: Iterator<Item>
  readonly #report: (item: Item) => void

  constructor(inner: Iterator<Item>, report: (item: Item) => void) {
    super()
    this.#inner = inner
    this.#report = report
  }

  next(): IteratorResult<Item, undefined> {
    const result = this.#inner.next()
    if (result.done !== true) this.#report(result.value)
    return result
  }
}
