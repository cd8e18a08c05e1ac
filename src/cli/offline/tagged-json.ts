// Converts plain data to what JSON can hold, with the tags of `plain-json.ts`. Unlike there, a value stays whole and
// keeps its order. An object that occurs again becomes `{"$ref":PATH}`, with the keys that lead to its first occurrence.
// Pure.
import { collectionOf, entriesOf, leafText } from './plain-json.js'

/** Well below the depth at which this or `JSON.stringify` would overflow the stack. */
const MAX_DEPTH = 200

type Path = readonly unknown[]

/**
 * @param value - its Maps and Sets have only primitives as keys
 * @throws RangeError if it is nested too deeply
 */
export function taggedJson(value: unknown): unknown {
  return convert(value, [], new Map())
}

function convert(value: unknown, path: Path, firstPaths: Map<unknown, Path>): unknown {
  const type = collectionOf(value)
  if (type === null) return leafOf(value)
  if (firstPaths.has(value)) return { $ref: firstPaths.get(value) }
  if (path.length > MAX_DEPTH) throw new RangeError(`a value is nested more than ${MAX_DEPTH} levels deep`)
  firstPaths.set(value, path)
  const entries = Array.from(entriesOf(value as object, type), ([storedKey, item]) => {
    const key = leafOf(storedKey)
    return [key, convert(item, [...path, key], firstPaths)] as const
  })
  if (type === 'Array') return entries.map(([, item]) => item)
  if (type === 'Set') return { $Set: entries.map(([member]) => member) }
  if (type !== 'Object') return { [`$${type}`]: entries }
  const object: unknown = Object.fromEntries(entries)
  const looksLikeTag = entries.length === 1 && String(entries[0]?.[0]).startsWith('$')
  return looksLikeTag ? { $Object: object } : object
}

function leafOf(value: unknown): unknown {
  return typeof value === 'string' ? value : JSON.parse(leafText(value))
}
