// Describes how two values differ, by naming the smallest differing part as it is written in the user's program.
import { inspect } from 'node:util'
import { isMap } from '../../values.js'
import { isAlike, isNothing, partsOf } from './own-state.js'

/** Maximum length of a printed value. */
const MAX_PRINTED = 120

/** Maximum depth to which nested values are searched for the part that differs. */
const MAX_DEPTH = 3

/** Formats two values as a phrase, such as `was 7 and is 0`. */
export type Contrast = (one: string, other: string) => string

/** Describes the difference, or returns null if the values are equivalent or can't be compared. */
export function differenceOf(
  name: string,
  [one, other]: readonly [unknown, unknown],
  contrast: Contrast,
  depth = 0,
): string | null {
  if (isAlike(one, other)) return null
  const [parts, others] = [partsOf(one), partsOf(other)]
  if (depth < MAX_DEPTH && parts !== null && others !== null && !isNothing(one) && !isNothing(other)) {
    for (const key of new Set([...parts.keys(), ...others.keys()])) {
      const part = isMap(one) ? `${name}.get(${print(key)})` : `${name}.${String(key)}`
      const found = differenceOf(part, [parts.get(key), others.get(key)], contrast, depth + 1)
      if (found !== null) return found
    }
  }
  return `\`${name}\` ${contrast(print(one), print(other))}`
}

/** Formats a value on one line. */
export function print(value: unknown): string {
  if (typeof value === 'object' && value !== null && isNothing(value)) return 'empty'
  const text = inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 3, maxArrayLength: 8 })
  return text.length <= MAX_PRINTED ? text : `${text.slice(0, MAX_PRINTED)}…`
}
