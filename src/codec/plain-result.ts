// What a session keeps of a result. The command has run, so nothing can be refused any more: what has no plain form
// becomes what `JSON.stringify` would make of it, or more. The same on every node, because the answers travel in
// snapshots.
import { isBytes, isError, isMap, isSet } from '../values.js'
import { MAX_DEPTH, type PlainValueRules, toWellFormed } from './plain-value.js'

/** Returns a plain value, whatever it is given. Dates become text; maps, sets and typed arrays become arrays; errors, objects. */
export function plainResult(value: unknown, rules: PlainValueRules): unknown {
  return converted(value, rules, []) ?? null
}

/** @param parents - the values that contain it, to detect cycles. */
function converted(value: unknown, rules: PlainValueRules, parents: readonly unknown[]): unknown {
  switch (typeof value) {
    case 'string':
      return toWellFormed(value)
    case 'number':
      return rules.nonFinite || Number.isFinite(value) ? value : null
    case 'bigint':
      return String(value)
    case 'object':
      if (value === null || parents.length >= MAX_DEPTH || parents.includes(value)) return null
      return convertedObject(value, rules, [...parents, value])
    default:
      return typeof value === 'boolean' ? value : undefined
  }
}

function convertedObject(value: object, rules: PlainValueRules, parents: readonly unknown[]): unknown {
  if (isBytes(value) && rules.bytes) return new Uint8Array(value)
  if (Array.isArray(value) || isMap(value) || isSet(value) || ArrayBuffer.isView(value)) {
    const items = Symbol.iterator in value ? [...(value as Iterable<unknown>)] : []
    return items.map((item) => converted(item, rules, parents) ?? null)
  }
  const { toJSON } = value as { toJSON?: unknown }
  if (typeof toJSON === 'function') return converted(toJSON.call(value), rules, parents)
  const own = Object.entries(value).filter(([key]) => key !== '__proto__')
  const all = isError(value) ? [['name', value.name], ['message', value.message], ...own] : own
  const fields = all.map(([key, field]) => [converted(key, rules, parents), converted(field, rules, parents)] as const)
  return Object.fromEntries(fields.filter(([, field]) => field !== undefined)) as unknown
}
