// How much data a node accepts: in total, and in one command.
import { type Setting, setting } from './setting.js'
import { UsageError } from './usage-error.js'
import { sizeOf } from './values.js'

export interface DataLimits {
  /** For all keys and values, bytes; 0 for no limit, null for as much as the process has room for. */
  readonly maxMemoryBytes: number | null
  /** Largest command of the log, and so the largest value, bytes. */
  readonly maxValueBytes: number
}

const LEAST_VALUE_BYTES: number = 64 * 1024
/** The largest message that every release accepts from another node, minus room for headers. */
export const MOST_VALUE_BYTES: number = 7 * 1024 * 1024

export const DATA_LIMIT_SETTINGS: readonly Setting[] = [
  setting('maxmemory', 'SIZE', 'for all keys and values, such as 100mb; 0: no limit; auto: what there is room for', {
    default: 'auto',
    isLive: true,
  }),
  setting('max-value', 'SIZE', 'largest value, from 64kb to 7mb', { default: '7mb' }),
]

/** Throws UsageError. */
export function maxMemoryOf(text: string, where: string): number | null {
  return text === 'auto' ? null : sizeOf(text, where)
}

/** Throws UsageError. */
export function maxValueOf(text: string, where: string): number {
  const bytes = sizeOf(text, where)
  if (bytes >= LEAST_VALUE_BYTES && bytes <= MOST_VALUE_BYTES) return bytes
  throw new UsageError(`${where} is ${text}, but it must be from 64kb to 7mb: larger values don't fit the log`)
}
