// The context in which a command is executed.
import type { Database } from './database.js'
import type { KvState } from './kv-state.js'
import type { ScriptCache } from './script-cache.js'
import type { Steps } from './work.js'

/** The current time, in ms since the Unix epoch. */
interface Present {
  /** Log time extrapolated to the present, for computing remaining TTLs. */
  readonly logTime: number
  /** Wall-clock time, returned by TIME. */
  readonly wallTime: number
}

export interface ExecutionContext {
  readonly state: KvState
  /** Number of the selected database. */
  readonly number: number
  readonly database: Database
  /** Log index of the entry being applied. */
  readonly index: number
  /** State machine version in effect at the entry. */
  readonly version: number
  /** The current time, for a script that runs outside the log, where log time hasn't advanced since the last entry. */
  readonly present?: Present
  readonly steps: Steps
  /** This node's script cache. */
  readonly scripts: ScriptCache
}
