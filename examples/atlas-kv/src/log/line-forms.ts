// The forms of a log line: text for people, logfmt and JSON for programs. In each of them an event is one line, and no value can forge
// a line, a field or a command to the terminal. Never throws, whatever a field holds.
import { oneLine, visibleJson } from './one-line.js'

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

export const LOG_FORMATS = ['text', 'logfmt', 'json'] as const
export type LogFormat = (typeof LOG_FORMATS)[number]

interface LogEvent {
  readonly at: Date
  readonly level: LogLevel
  /** Which part of the program logged it. */
  readonly source: string
  readonly message: string
  readonly fields: object
}

/** One line, with its line end. */
export function formatLine(format: LogFormat, event: LogEvent): string {
  if (format === 'text') return textLine(event)
  const record = recordOf(event)
  return `${format === 'json' ? jsonOf(record) : Object.entries(record).map(exactPair).join(' ')}\n`
}

/** `2026/01/15 10:00:00 [INFO] raft: message key=value`. */
function textLine({ at, level, source, message, fields }: LogEvent): string {
  const head = `${dayOf(at, '/')} ${timeOf(at)} [${level.toUpperCase()}] ${source}: ${oneLine(message)}`
  return `${[head, ...Object.entries(fields).filter(isThere).map(pair)].join(' ')}\n`
}

/** A field never overrides the time, the level, the source or the message. */
function recordOf({ at, level, source, message, fields }: LogEvent): object {
  const head = { time: isoTime(at), level, source, msg: message }
  return { ...head, ...Object.fromEntries(Object.entries(fields).filter(isThere)), ...head }
}

function isThere([, value]: readonly [string, unknown]): boolean {
  return value !== undefined
}

/** In quotes where the value would end early. */
function pair([key, value]: readonly [string, unknown]): string {
  const text = textOf(value)
  return `${nameOf(key)}=${/^[^\s"=]+$/.test(text) ? oneLine(text) : quoted(text)}`
}

/** A parser gets back exactly the same text: outside quotes, what looks like an escape isn't one. */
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
    // A cycle: the line still appears.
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

/** Values that JSON can't represent, as text. */
function plain(_: string, value: unknown): unknown {
  if (value instanceof Error) return value.message
  const isText = typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))
  return isText ? String(value) : value
}

/** With the offset from UTC, as `2026-01-15T10:00:00.123+01:00`. */
function isoTime(at: Date): string {
  const minutes = -at.getTimezoneOffset()
  const [hours, rest] = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60]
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
