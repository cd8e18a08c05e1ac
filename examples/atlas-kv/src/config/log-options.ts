// Parses and validates the arguments of `atlasctl log`: the directory and the range of entries. Does no I/O.
import type { CommandUsage, Flags } from './flags.js'
import { booleanFlag, quote, valueFlag } from './flags.js'
import { UsageError } from './usage-error.js'

export interface VerifyCommand {
  readonly command: 'log verify'
  /** A node's data directory or its log directory. */
  readonly directory: string
}

export interface DumpCommand {
  readonly command: 'log dump'
  readonly directory: string
  /** First index to print, or null for the start of the log. */
  readonly from: number | null
  /** Last index to print, or null for the end of the log. */
  readonly to: number | null
  /** Whether to print the values in addition to their sizes. */
  readonly values: boolean
}

export const LOG_COMMAND: CommandUsage = {
  usage: 'log verify DIR | log dump DIR   read the log of a stopped node; verify: exit 1 for damage',
  flags: [
    valueFlag('from', 'INDEX', 'dump: the first entry (default the oldest)'),
    valueFlag('to', 'INDEX', 'dump: the last entry (default the newest)'),
    booleanFlag('values', 'dump: print values, not only their sizes (default false)'),
  ],
}

const USAGE = 'atlasctl log verify DIR, or atlasctl log dump DIR [--from INDEX] [--to INDEX] [--values]'

/**
 * Parses a `log verify` or `log dump` command. Throws UsageError.
 * @param words - the command and its arguments
 */
export function resolveLogCommand(words: readonly string[], flags: Flags): VerifyCommand | DumpCommand {
  const [, action, directory, extra] = words
  if (action !== 'verify' && action !== 'dump') {
    throw new UsageError(
      `${action === undefined ? 'log needs an action' : `unknown action ${quote(action)}`}: ${USAGE}`,
    )
  }
  if (directory === undefined || directory === '') {
    throw new UsageError(`log ${action} needs the data directory of a node: ${USAGE}`)
  }
  if (extra !== undefined) throw new UsageError(`unexpected argument ${quote(extra)}: ${USAGE}`)
  if (action === 'verify') {
    const [given] = flags.keys()
    if (given !== undefined) throw new UsageError(`--${given} belongs to log dump: verify reads everything`)
    return { command: 'log verify', directory }
  }
  const from = indexOf(flags, 'from')
  const to = indexOf(flags, 'to')
  if (from !== null && to !== null && from > to) {
    throw new UsageError(`--from ${from} is greater than --to ${to}: swap them`)
  }
  return { command: 'log dump', directory, from, to, values: flags.get('values') === 'true' }
}

function indexOf(flags: Flags, name: string): number | null {
  const text = flags.get(name)
  if (text === undefined) return null
  const index = /^\d+$/.test(text) ? Number(text) : 0
  if (index >= 1 && Number.isSafeInteger(index)) return index
  throw new UsageError(`--${name} is ${quote(text)}, but the index of an entry is needed, 1 or more`)
}
