// A logger for programs that have none: one line of text per event, on the console.
import type { Logger } from '../../interfaces/logger.js'
import { oneLine } from '../../base/values.js'
import { systemClock } from './system-clock.js'

/** Severity of a log line. */
type Level = 'debug' | 'info' | 'warn' | 'error'
const LEVELS: readonly (Level | 'silent')[] = ['debug', 'info', 'warn', 'error', 'silent']

/**
 * Writes lines like `2026/01/15 10:00:00 [INFO] raft: message key=value`, in UTC. Warnings and errors go to stderr. `silent` writes
 * nothing; an unknown level writes everything, after a warning.
 * @param level - the lowest level that is written: `debug`, `info`, `warn` or `error`. Defaults to `info`
 */
export function consoleLogger(level: Level | 'silent' = 'info'): Logger {
  const lowest = LEVELS.indexOf(level)
  const writer = (at: Level) => (fields: object, message: string) => {
    if (LEVELS.indexOf(at) >= lowest) writeLine(at, fields, message)
  }
  if (lowest < 0) writeLine('warn', { level, levels: LEVELS.join(',') }, 'Unknown log level, writing every line')
  return { debug: writer('debug'), info: writer('info'), warn: writer('warn'), error: writer('error') }
}

/** Writes one log line without filtering by level. A `stack` field follows on indented lines. */
export function writeLine(level: Level, all: object, message: string): void {
  const { stack, ...fields } = all as { readonly stack?: unknown }
  const time = new Date(systemClock.wallTime()).toISOString().slice(0, 19).replaceAll('-', '/').replace('T', ' ')
  const line = `${time} [${level.toUpperCase()}] raft: ${oneLine(message)}${fieldsText(fields)}`
  const write = (text: string) => (level === 'warn' || level === 'error' ? console.error(text) : console.log(text))
  write(line)
  // Indent the stack, because it begins with the error's message, whose lines could otherwise pass for log lines.
  if (typeof stack === 'string') write(`  ${stack.split('\n').map(oneLine).join('\n  ')}`)
}

function fieldsText(fields: object): string {
  let text = ''
  for (const [key, value] of Object.entries(fields)) {
    const shown = oneLine(typeof value === 'object' && value !== null ? JSON.stringify(value) : String(value))
    text += ` ${key}=${/[\s"=]/.test(shown) ? JSON.stringify(shown) : shown}`
  }
  return text
}
