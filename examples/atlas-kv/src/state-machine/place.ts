// Where a command runs.
import type { Database } from './database.js'
import type { KvState } from './kv-state.js'
import type { KnownScripts } from './known-scripts.js'
import type { Steps } from './work.js'

/** Ms since 1970. */
interface Present {
  /** As it would be now, for the time that keys have left. */
  readonly logTime: number
  /** For TIME. */
  readonly wallTime: number
}

export interface Place {
  readonly state: KvState
  /** Number of the database. */
  readonly number: number
  readonly database: Database
  /** Of the entry. */
  readonly index: number
  /** Of the state machine, in force at the entry. */
  readonly version: number
  /** For a script that runs outside the log, where log time hasn't advanced since the last entry. */
  readonly present?: Present
  readonly steps: Steps
  /** Of this node. */
  readonly scripts: KnownScripts
}
