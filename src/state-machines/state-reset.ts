// Brings the state of `createStateMachine` back to an earlier moment. Unlike a restore, it refills the same objects, so
// references that the application took before its first start stay valid. Only a large state is held encoded,
// and gets new objects.
import type { Reset } from '../node/application/machine-tree.js'
import { type Kind, kindOfObject } from '../node/application/plain-data.js'
import { finish } from '../node/application/steps.js'
import { isBytes, isMap, isSet, joined } from '../base/values.js'
import { decodeTable } from './decode-table.js'
import { MsgpackReader } from './msgpack-reader.js'
import { contentsOf, encodeTable, fill, findLostProperty, replaceFields } from './state-table.js'

/**
 * A state with more objects is held encoded, because the copy of a small object takes twice its memory. Strings, numbers
 * and bytes don't count, because encoding them saves little or nothing.
 */
const MAX_COPIED_OBJECTS = 20_000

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
export function captureState(state: object): Reset | null {
  const copies: Copy[] = []
  // The set grows during the loop.
  const objects = new Set([state])
  for (const value of objects) {
    const encodedReset = copies.length === MAX_COPIED_OBJECTS ? captureEncoded(state) : null
    if (encodedReset !== null) return encodedReset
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

/**
 * Captures a large state by encoding it. Returns null if it can't be encoded, or its fields can't be replaced; the
 * caller then continues to copy it.
 */
function captureEncoded(state: object): Reset | null {
  if (!Object.isExtensible(state)) return null
  try {
    const pieces = finish(encodeTable(state))
    return (onReplaced) => {
      if (!Object.isExtensible(state)) return false
      replaceFromTable(state, pieces)
      onReplaced()
      return true
    }
  } catch {
    // The state holds a value that can't be encoded. Its first snapshot reports that.
    return null
  }
}

/** Gives the state new objects, from the result of `encodeTable`. */
export function replaceFromTable(state: object, pieces: readonly Uint8Array[]): void {
  replaceFields(state, finish(decodeTable(new MsgpackReader(joined(pieces)), state)))
}

/**
 * An extensible object counts as changed, and is refilled. A sealed or frozen one can't be refilled, so it is compared:
 * an unchanged one, such as a constant, must not fail the reset.
 */
function mayHaveChanged({ value, kind, contents }: Copy): boolean {
  if (Object.isExtensible(value)) return true
  const current = contentsOf(value, kind)
  return current.length !== contents.length || current.some((each, at) => !Object.is(each, contents[at]))
}

function refill({ value, kind, contents }: Copy): void {
  if (isBytes(contents)) return (value as Uint8Array).set(contents)
  if (isMap(value) || isSet(value)) value.clear()
  if (Array.isArray(value)) value.length = 0
  for (const key of Reflect.ownKeys(value)) Reflect.deleteProperty(value, key)
  fill(value, kind, contents)
}
