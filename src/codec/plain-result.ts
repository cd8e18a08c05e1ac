// Converts a command's result to a plain value that a session can cache. The command has already been applied, so the
// result can't be rejected: a non-plain value is converted much as `JSON.stringify` would, losing no more information.
// The conversion is identical on every node, because cached results are stored in snapshots.
import { isBytes, isError, isMap, isSet } from '../values.js'
import { MAX_DEPTH, type PlainValueRules, toWellFormed } from './plain-value.js'

export interface ResultRules extends PlainValueRules {
  /** Called for each bigint that becomes a string. */
  readonly onBigint?: (() => void) | undefined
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
      return toWellFormed(value)
    case 'number':
      return rules.nonFinite || Number.isFinite(value) ? value : null
    case 'bigint':
      rules.onBigint?.()
      return String(value)
    case 'object':
      if (value === null || parents.length >= MAX_DEPTH || parents.includes(value)) return null
      return convertedObject(value, rules, [...parents, value])
    default:
      return typeof value === 'boolean' ? value : undefined
  }
}

function convertedObject(value: object, rules: ResultRules, parents: readonly unknown[]): unknown {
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
