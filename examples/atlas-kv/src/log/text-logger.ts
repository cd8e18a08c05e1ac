// A logger that writes to standard output in the configured format. It never throws or blocks.
import type { Logger } from 'helios-raft'
import { formatLine, LOG_LEVELS, type LogFormat, type LogLevel } from './line-format.js'
import { type LineWriter, lineWriter, makeNonBlocking } from './line-writer.js'

interface TextLoggerOptions {
  /**
   * Minimum level to log. A function is called for every line, so that the level can change at runtime.
   * @defaultValue 'info'
   */
  readonly level?: LogLevel | (() => LogLevel) | undefined
  /** Returns the log format. Called for every line. @defaultValue text */
  readonly format?: (() => LogFormat) | undefined
  /** Printed before each message. @defaultValue 'raft' */
  readonly source?: string | undefined
  /** @defaultValue standard output */
  readonly write?: LineWriter | undefined
  /** @defaultValue the wall clock */
  readonly now?: (() => Date) | undefined
}

/** Creates a Logger for RaftNode and for the server itself. */
export function textLogger(options: TextLoggerOptions = {}): Logger {
  const { level = 'info', format = () => 'text', source = 'raft', now = () => new Date() } = options
  const write = options.write ?? standardOutput(format)
  const threshold = (): number => LOG_LEVELS.indexOf(typeof level === 'function' ? level() : level)
  const log = (lineLevel: LogLevel) => {
    const weight = LOG_LEVELS.indexOf(lineLevel)
    return (fields: object, message: string): void => {
      if (weight < threshold()) return
      const event = { at: now(), level: lineLevel, source, message, fields }
      write(formatLine(format(), event), weight >= LOG_LEVELS.indexOf('warn'))
    }
  }
  return { debug: log('debug'), info: log('info'), warn: log('warn'), error: log('error') }
}

/** Shared by all loggers of the process, so that they share one buffer. */
let standard: LineWriter | null = null

function standardOutput(format: () => LogFormat): LineWriter {
  const message = 'Dropped log lines: the terminal or pipe was blocked for too long'
  standard ??= lineWriter(makeNonBlocking(process.stdout), (fields) =>
    formatLine(format(), { at: new Date(), level: 'warn', source: 'log', message, fields }),
  )
  return standard
}
