// Equality and hashing of plain data. Equality is exact. The hash reads only a bounded part of the value, because it
// only has to match for equal values.
import { isDeepStrictEqual } from 'node:util'
import { isMap, isSet } from '../../base/values.js'

/** Maximum number of items that a hash reads from each end of an array or object. */
const HASHED_ITEMS = 8
/** Maximum nesting depth that a hash reads. */
const HASHED_DEPTH = 3

/** Returns whether two values are deeply equal. -0 differs from 0, and NaN equals NaN. */
export function structurallyEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  return isDeepStrictEqual(a, b)
}

/** Returns a 32-bit hash that is the same for structurally equal values. */
export function structuralHash(value: unknown, depth = 0): number {
  switch (typeof value) {
    case 'string':
      return hashText(value)
    case 'number':
      return mix32(Number.isInteger(value) ? value | 0 : Math.trunc(value * 1_000_003) | 0)
    case 'boolean':
      return value ? 0x5bd1e995 : 0x1b873593
    case 'object':
      return value === null || depth >= HASHED_DEPTH ? 1 : hashObject(value, depth)
    default:
      return 2
  }
}

/** Scrambles a 32-bit integer for hashing. Different inputs give different outputs. */
export function mix32(value: number): number {
  let mixed = Math.imul(value ^ (value >>> 16), 0x21f0aaad)
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97)
  return mixed ^ (mixed >>> 15)
}

function hashText(text: string): number {
  let hash = text.length
  const tail = Math.max(0, text.length - HASHED_ITEMS)
  for (let at = Math.min(HASHED_ITEMS, tail) - 1; at >= 0; at--) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  }
  for (let at = tail; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return mix32(hash)
}

function hashObject(value: object, depth: number): number {
  if (Array.isArray(value)) return hashArray(value, depth)
  if (isMap(value) || isSet(value)) return mix32(value.size)
  // Add up the hashes of the fields, so that equal objects get the same hash whatever their field order.
  const names = Object.keys(value)
  let hash = names.length
  if (names.length > 2 * HASHED_ITEMS) return mix32(hash)
  for (const name of names) {
    hash = (hash + mix32(hashText(name) ^ structuralHash((value as Record<string, unknown>)[name], depth + 1))) | 0
  }
  return hash
}

function hashArray(list: readonly unknown[], depth: number): number {
  let hash = list.length
  const tail = Math.max(0, list.length - HASHED_ITEMS)
  for (let at = Math.min(HASHED_ITEMS, tail) - 1; at >= 0; at--) {
    hash = mix32(hash ^ structuralHash(list[at], depth + 1))
  }
  for (let at = tail; at < list.length; at++) hash = mix32(hash ^ structuralHash(list[at], depth + 1))
  return hash
}
