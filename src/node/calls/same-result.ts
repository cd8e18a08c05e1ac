// Compares two copies of a query's result, so that a watch can skip a value that hasn't changed. In doubt they differ:
// a repeated value is harmless, and a missed one is not.
import { equalBytes, isObject } from '../../base/values.js'
import { kindOfObject } from '../application/plain-data.js'

type Pair = readonly [unknown, unknown]

/**
 * Whether two results of `copyResult` hold the same plain data, in the same order. An object that wasn't copied, such
 * as a class instance, never counts as the same: it may have changed in place, even in private fields.
 */
export function isSameResult(one: unknown, other: unknown): boolean {
  // Unlike recursion, a list can't overflow the stack on a long chain of objects.
  const pairs: Pair[] = [[one, other]]
  const compared = new Map<object, Set<object>>()
  for (let pair = pairs.pop(); pair !== undefined; pair = pairs.pop()) {
    const [left, right] = pair
    if (!isObject(left) || !isObject(right)) {
      if (Object.is(left, right)) continue
      return false
    }
    // Two copies share only what wasn't copied.
    if (left === right) return false
    const partners = compared.get(left) ?? new Set()
    if (partners.has(right)) continue
    compared.set(left, partners.add(right))
    if (!tryAddContents([left, right], pairs)) return false
  }
  return true
}

function tryAddContents(objects: readonly [object, object], pairs: Pair[]): boolean {
  try {
    return addContents(objects, pairs)
  } catch {
    // A copy keeps an object that can't be read, such as a revoked proxy.
    return false
  }
}

/** Adds what two objects hold to `pairs`. Returns false if they differ in anything else. */
function addContents([left, right]: readonly [object, object], pairs: Pair[]): boolean {
  const kind = kindOfObject(left)
  if (kind === null || kind !== kindOfObject(right)) return false
  if (kind === 'Uint8Array' || kind === 'Buffer') return equalBytes(left as Uint8Array, right as Uint8Array)
  if (kind === 'Array') return addItems([left as unknown[], right as unknown[]], pairs)
  if (kind === 'Date') pairs.push([(left as Date).getTime(), (right as Date).getTime()])
  if (kind === 'Map' || kind === 'Set') {
    pairs.push([[...(left as Iterable<unknown>)], [...(right as Iterable<unknown>)]])
  }
  return addFields([left, right], pairs)
}

function addItems([left, right]: readonly [unknown[], unknown[]], pairs: Pair[]): boolean {
  if (left.length !== right.length) return false
  for (const [at, item] of left.entries()) pairs.push([item, right[at]])
  return true
}

function addFields([left, right]: readonly [object, object], pairs: Pair[]): boolean {
  const keys = Reflect.ownKeys(left)
  const rightKeys = Reflect.ownKeys(right)
  if (keys.length !== rightKeys.length) return false
  for (const [at, key] of keys.entries()) {
    if (key !== rightKeys[at]) return false
    const leftField = Object.getOwnPropertyDescriptor(left, key) as PropertyDescriptor
    const rightField = Object.getOwnPropertyDescriptor(right, key) as PropertyDescriptor
    // A copy keeps a hidden getter, which may read the current state.
    if (!('value' in leftField && 'value' in rightField)) return false
    pairs.push([leftField.value, rightField.value])
  }
  return true
}
