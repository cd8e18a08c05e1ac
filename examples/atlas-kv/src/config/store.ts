// Resolves the log's directory and store type from flags and environment variables.
import { join } from 'node:path'
import type { LogKind } from 'helios-raft/files'
import { nearest } from '../log/nearest.js'
import type { Flags, FlagSpec } from './flags.js'
import { quote, valueFlag } from './flags.js'
import { UsageError } from './usage-error.js'

const STORES: readonly LogKind[] = ['wal', 'level']
/** Default store for a directory that has no log yet. */
export const DEFAULT_STORE: LogKind = 'wal'
const STORE_VARIABLE = 'ATLAS_STORE'

export const STORE_FLAG: FlagSpec = valueFlag(
  'store',
  'STORE',
  `wal (append-only files) or level (LevelDB), for a new directory (or ${STORE_VARIABLE}; default ${DEFAULT_STORE})`,
)

/** Returns the default log directory within a data directory. */
export function raftDirectoryIn(dataDirectory: string): string {
  return join(dataDirectory, 'raft')
}

/**
 * Returns the store named by the flag or the environment, or null if neither is set and the existing log decides.
 * Throws UsageError.
 */
export function storeOf(flags: Flags, environment: Readonly<Record<string, string | undefined>> = {}): LogKind | null {
  const flag = flags.get(STORE_FLAG.name)
  const text = flag ?? environment[STORE_VARIABLE] ?? ''
  return text === '' ? null : storeNamed(text, flag === undefined ? STORE_VARIABLE : `--${STORE_FLAG.name}`)
}

/**
 * Parses a store name. Throws UsageError.
 * @param where - the source of the text, for the error message
 */
export function storeNamed(text: string, where: string): LogKind {
  const store = STORES.find((candidate) => candidate === text)
  if (store !== undefined) return store
  const meant = nearest(text, STORES)
  const hint = meant === null ? '' : `: did you mean ${meant}?`
  throw new UsageError(`${where} is ${quote(text)}, but it must be one of ${STORES.join(', ')}${hint}`)
}
