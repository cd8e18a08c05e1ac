// Converts a command's result to a plain value that a session can cache. The command has already been applied, so the
// result can't be rejected: a non-plain value is converted much as `JSON.stringify` would, losing no more information.
// The conversion is identical on every node, because cached results are stored in snapshots.
import { isBytes, isError, isMap, isPlainObject, isSet } from '../base/values.js'
import { MAX_DEPTH, nameOf, type PlainValueRules } from './plain-value.js'

export interface ResultRules extends PlainValueRules {
  /** Called with the type of each value that is changed or dropped, such as `Date`, but not for an `undefined` field. */
  readonly onConverted?: ((type: string) => void) | undefined
}

/**
 * Converts any value to a plain value. Dates become strings; maps, sets and typed arrays become arrays; errors become
 * objects.
 */
export function plainResult(value: unknown, rules: ResultRules): unknown {
  return converted(value, rules, []) ?? null
}

/**
 * Recursively converts `value` to a plain value.
 * @param parents - the ancestors of `value`, used to detect cycles.
 */
function converted(value: unknown, rules: ResultRules, parents: readonly unknown[]): unknown {
  switch (typeof value) {
    case 'string':
      if (!value.isWellFormed()) rules.onConverted?.('string with half of a surrogate pair')
      return value.toWellFormed()
    case 'number':
      if (rules.nonFinite || Number.isFinite(value)) return value
      rules.onConverted?.('non-finite number')
      return null
    case 'object':
      if (value === null) return null
      if (parents.length < MAX_DEPTH && !parents.includes(value)) {
        return convertedObject(value, rules, [...parents, value])
      }
      rules.onConverted?.('cycle or too deeply nested value')
      return null
    case 'boolean':
    case 'undefined':
      return value
    default:
      rules.onConverted?.(typeof value)
      return typeof value === 'bigint' ? String(value) : undefined
  }
}

function convertedObject(value: object, rules: ResultRules, parents: readonly unknown[]): unknown {
  if (isBytes(value) && rules.bytes) return new Uint8Array(value)
  if (!Array.isArray(value) && !isPlainObject(value)) rules.onConverted?.(nameOf(value))
  if (Array.isArray(value) || isMap(value) || isSet(value) || ArrayBuffer.isView(value)) {
    const items = Symbol.iterator in value ? [...(value as Iterable<unknown>)] : []
    if (items.includes(undefined)) rules.onConverted?.('undefined item')
    return items.map((item) => converted(item, rules, parents) ?? null)
  }
  const { toJSON } = value as { toJSON?: unknown }
  if (Object.hasOwn(value, 'toJSON') && typeof toJSON === 'function') rules.onConverted?.('object with toJSON')
  if (typeof toJSON === 'function') return converted(toJSON.call(value), rules, parents)
  const own = Object.entries(value).filter(([key]) => key !== '__proto__')
  if (Object.hasOwn(value, '__proto__')) rules.onConverted?.("object with the key '__proto__'")
  if (isPlainObject(value) && Object.getOwnPropertySymbols(value).length > 0) rules.onConverted?.('symbol key')
  const all = isError(value) ? [['name', value.name], ['message', value.message], ...own] : own
  const fields = all.map(([key, field]) => [converted(key, rules, parents), converted(field, rules, parents)] as const)
  return Object.fromEntries(fields.filter(([, field]) => field !== undefined)) as unknown
}
