// Log line formats: text for people, logfmt and JSON for programs. In every format an event is one line, and no value
// can inject a line, a field or a terminal command. Never throws, whatever a field contains.
import { oneLine, visibleJson } from './one-line.js'

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

export const LOG_FORMATS = ['text', 'logfmt', 'json'] as const
export type LogFormat = (typeof LOG_FORMATS)[number]

interface LogEvent {
  readonly at: Date
  readonly level: LogLevel
  /** The component that logged the event. */
  readonly source: string
  readonly message: string
  readonly fields: object
}

/** Formats an event as one line, including the trailing newline. */
export function formatLine(format: LogFormat, event: LogEvent): string {
  if (format === 'text') return textLine(event)
  const record = recordOf(event)
  return `${format === 'json' ? jsonOf(record) : Object.entries(record).map(exactPair).join(' ')}\n`
}

/** Formats an event as `2026/01/15 10:00:00 [INFO] raft: message key=value`. */
function textLine({ at, level, source, message, fields }: LogEvent): string {
  const head = `${dayOf(at, '/')} ${timeOf(at)} [${level.toUpperCase()}] ${source}: ${oneLine(message)}`
  return `${[head, ...Object.entries(fields).filter(isDefined).map(pair)].join(' ')}\n`
}

/** Flattens an event into one record. A field never overrides the time, level, source or message. */
function recordOf({ at, level, source, message, fields }: LogEvent): object {
  const head = { time: isoTime(at), level, source, msg: message }
  return { ...head, ...Object.fromEntries(Object.entries(fields).filter(isDefined)), ...head }
}

function isDefined([, value]: readonly [string, unknown]): boolean {
  return value !== undefined
}

/** Formats `key=value`, quoting the value if it is empty or contains a delimiter. */
function pair([key, value]: readonly [string, unknown]): string {
  const text = textOf(value)
  return `${nameOf(key)}=${/^[^\s"=]+$/.test(text) ? oneLine(text) : quoted(text)}`
}

/**
 * Formats `key=value` so that a logfmt parser recovers the exact text. Escapes only work inside quotes, so a value that
 * needs them is quoted.
 */
function exactPair([key, value]: readonly [string, unknown]): string {
  const text = textOf(value)
  return `${nameOf(key)}=${/^[^\s"=]+$/.test(text) && oneLine(text) === text ? text : quoted(text)}`
}

function nameOf(key: string): string {
  return oneLine(key).replace(/[\s"=]/g, '_')
}

function quoted(text: string): string {
  return visibleJson(JSON.stringify(text))
}

function textOf(value: unknown): string {
  if (value instanceof Error) return value.message
  if (typeof value !== 'object' || value === null) return String(value)
  try {
    return JSON.stringify(value, plain)
  } catch {
    // Circular reference: log the line anyway, with a placeholder.
    return '[object]'
  }
}

function jsonOf(record: object): string {
  try {
    return visibleJson(JSON.stringify(record, plain))
  } catch {
    return visibleJson(
      JSON.stringify(Object.fromEntries(Object.entries(record).map(([key, each]) => [key, textOf(each)]))),
    )
  }
}

/** JSON replacer that converts values JSON can't represent to strings. */
function plain(_: string, value: unknown): unknown {
  if (value instanceof Error) return value.message
  const isText = typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))
  return isText ? String(value) : value
}

/** Formats a local time with its UTC offset, as in `2026-01-15T10:00:00.123+01:00`. */
function isoTime(at: Date): string {
  const minutes = -at.getTimezoneOffset()
  const hours = Math.floor(Math.abs(minutes) / 60)
  const rest = Math.abs(minutes) % 60
  const offset = `${minutes < 0 ? '-' : '+'}${digits(hours)}:${digits(rest)}`
  return `${dayOf(at, '-')}T${timeOf(at)}.${digits(at.getMilliseconds(), 3)}${offset}`
}

function dayOf(at: Date, between: string): string {
  return [at.getFullYear(), digits(at.getMonth() + 1), digits(at.getDate())].join(between)
}

function timeOf(at: Date): string {
  return [at.getHours(), at.getMinutes(), at.getSeconds()].map((value) => digits(value)).join(':')
}

function digits(value: number, count = 2): string {
  return String(value).padStart(count, '0')
}
