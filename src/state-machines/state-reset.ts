// Brings the state of `createStateMachine` back to an earlier moment. Unlike a restore, it refills the same objects, so
// references that the application took before its first start stay valid.
import { isBytes, isDate, isMap, isSet } from '../values.js'
import { contentsOf, fill, findLostProperty, type Kind, kindOfObject } from './state-table.js'

/** A shallow copy of one object. */
interface Copy {
  readonly value: object
  readonly kind: Kind
  readonly contents: readonly unknown[] | Uint8Array
}

/**
 * Returns a function that brings back the current state; null if that isn't plain data. The function returns false, and
 * changes nothing, if an object that has changed is sealed or frozen.
 */
export function captureState(state: object): (() => boolean) | null {
  const copies: Copy[] = []
  // The set grows during the loop.
  const objects = new Set([state])
  for (const value of objects) {
    const kind = kindOfObject(value)
    if (kind === null || findLostProperty(value, kind) !== null) return null
    const contents = isBytes(value) ? new Uint8Array(value) : contentsOf(value, kind)
    copies.push({ value, kind, contents })
    if (isBytes(contents)) continue
    for (const each of contents) if (Object(each) === each) objects.add(each as object)
  }
  return () => {
    const changed = copies.filter(mayHaveChanged)
    if (!changed.every(({ value }) => Object.isExtensible(value))) return false
    changed.forEach(refill)
    return true
  }
}

/** Only an object that can't be refilled is compared, because a frozen constant is no obstacle. */
function mayHaveChanged({ value, kind, contents }: Copy): boolean {
  if (Object.isExtensible(value)) return true
  const current = contentsOf(value, kind)
  return current.length !== contents.length || current.some((each, at) => !Object.is(each, contents[at]))
}

function refill({ value, kind, contents }: Copy): void {
  if (isBytes(contents)) return (value as Uint8Array).set(contents)
  if (isDate(value)) value.setTime(contents[0] as number)
  if (isMap(value) || isSet(value)) value.clear()
  if (Array.isArray(value)) value.length = 0
  for (const key of Reflect.ownKeys(value)) Reflect.deleteProperty(value, key)
  fill(value, kind, contents)
}
