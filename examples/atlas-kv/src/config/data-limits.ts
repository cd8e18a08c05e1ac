// Limits on the data that a node accepts: in memory, on disk, and per command.
import { type Setting, setting } from './setting.js'
import { UsageError } from './usage-error.js'
import { sizeOf } from './values.js'

export interface DataLimits {
  /**
   * Limit on the total size of keys and values in bytes; 0 for no limit, null to derive it from the available memory.
   */
  readonly maxMemoryBytes: number | null
  /** Disk space that the node leaves free, in bytes; 0 for none, null to derive it from the volume's size. */
  readonly diskReserveBytes: number | null
  /** Maximum size of a log command, and therefore of a value, in bytes. */
  readonly maxValueBytes: number
}

const VALUE_LIMIT_MIN_BYTES: number = 64 * 1024
/** The largest peer message that every release accepts, minus space for headers. */
export const VALUE_LIMIT_MAX_BYTES: number = 7 * 1024 * 1024

export const DATA_LIMIT_SETTINGS: readonly Setting[] = [
  setting('maxmemory', 'SIZE', 'for all keys and values, such as 100mb; 0: no limit; auto: based on available memory', {
    default: 'auto',
    isLive: true,
  }),
  setting('disk-reserve', 'SIZE', 'disk space to leave free; 0: none; auto: based on the size of the volume', {
    default: 'auto',
    isLive: true,
  }),
  setting('max-value', 'SIZE', 'largest value, from 64kb to 7mb', { default: '7mb' }),
]

/** Parses a size; returns null for `auto`. Throws UsageError. */
export function sizeOrAutoOf(text: string, where: string): number | null {
  return text === 'auto' ? null : sizeOf(text, where)
}

/** Parses `max-value` and checks its range. Throws UsageError. */
export function maxValueOf(text: string, where: string): number {
  const bytes = sizeOf(text, where)
  if (bytes >= VALUE_LIMIT_MIN_BYTES && bytes <= VALUE_LIMIT_MAX_BYTES) return bytes
  throw new UsageError(`${where} is ${text}, but it must be from 64kb to 7mb: larger values don't fit the log`)
}
