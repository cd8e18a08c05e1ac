// A map of strings: `get`, `set`, `del`, `cas` and `add`, each on one key; keys are independent. Initially empty.
import type { LinearizabilityModel } from '../model.js'

/** Input of `models.kv`. */
export type KvInput =
  | { readonly op: 'get' | 'del'; readonly key: string }
  | { readonly op: 'set'; readonly key: string; readonly value: string }
  | { readonly op: 'cas'; readonly key: string; readonly from: string | null; readonly to: string }
  | { readonly op: 'add'; readonly key: string; readonly by: number }

/** Output of an operation on `models.kv`. */
export type KvOutput = string | number | boolean | null

/** The value of one key; undefined when there is none. */
type Value = string | undefined

/**
 * | operation | checked outputs | other outputs |
 * |---|---|---|
 * | `get` | the value as a string or, if it is an integer, as a number; null: no such key | impossible |
 * | `set` | none | ignored |
 * | `del` | true or a number above 0: the key existed; false or 0: it did not | ignored |
 * | `cas` | true or 1: the value was `from` (null: no such key) and is now `to`; false or 0: it differed | ignored |
 * | `add` | the sum, as a number or string (missing key: 0); null or false: not an integer, unchanged | impossible |
 *
 * An operation with an unknown outcome or an ignored output had its normal effect on the value that it found. A `cas`
 * may have found another value, and an `add` a non-integer; in those cases nothing changed.
 */
export function kv(): LinearizabilityModel<unknown, KvInput, KvOutput> {
  const model: LinearizabilityModel<Value, KvInput, KvOutput> = {
    init: () => undefined,
    key: ({ key }) => key,
    step(value, input, output) {
      switch (input.op) {
        case 'get':
          return output === undefined || isValue(value, output) ? value : null
        case 'set':
          return input.value
        case 'del': {
          const existed = asBoolean(output)
          return existed === undefined || existed === (value !== undefined) ? undefined : null
        }
        case 'cas': {
          const isEqual = input.from === null ? value === undefined : value === input.from
          const swapped = asBoolean(output)
          if (swapped !== undefined && swapped !== isEqual) return null
          return isEqual ? input.to : value
        }
        case 'add':
          return stepAdd(value, input.by, output)
      }
    },
    effect(input, output) {
      switch (input.op) {
        case 'get':
          return 'none'
        case 'set':
          return 'overwrites'
        case 'del': {
          const existed = asBoolean(output)
          return existed === undefined ? 'overwrites' : existed ? 'depends' : 'none'
        }
        case 'cas':
          return asBoolean(output) === false ? 'none' : 'depends'
        case 'add':
          return output === null || output === false ? 'none' : 'depends'
      }
    },
    describe: (input, output) => `${describeInput(input)} -> ${JSON.stringify(output)}`,
  }
  return model
}

function isValue(value: Value, output: KvOutput): boolean {
  if (typeof output === 'number') return value !== undefined && numberIn(value) === output
  return output === null ? value === undefined : output === value
}

function stepAdd(value: Value, by: number, output: KvOutput | undefined): Value | null {
  const before = value === undefined ? 0 : numberIn(value)
  if (before === undefined) return output === undefined || output === null || output === false ? value : null
  const sum = String(before + by)
  return output === undefined || (output !== null && String(output) === sum) ? sum : null
}

/** Parses a value as an integer, as `add` does. Returns undefined if it is not one. */
function numberIn(value: string): number | undefined {
  const number = Number(value)
  return Number.isSafeInteger(number) && String(number) === value ? number : undefined
}

function asBoolean(output: KvOutput | undefined): boolean | undefined {
  if (typeof output === 'number') return output > 0
  return typeof output === 'boolean' ? output : undefined
}

function describeInput(input: KvInput): string {
  switch (input.op) {
    case 'get':
    case 'del':
      return `${input.op} ${input.key}`
    case 'set':
      return `set ${input.key} ${JSON.stringify(input.value)}`
    case 'cas':
      return `cas ${input.key} ${JSON.stringify(input.from)} to ${JSON.stringify(input.to)}`
    case 'add':
      return `add ${input.key} ${input.by}`
  }
}
