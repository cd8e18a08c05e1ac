// What the node passes to `StateDisk.open` beyond the public contract. Only the library's own states use it.
import type { StateOpenContext } from '../../interfaces/state-disk.js'

/** Writes a line to the node's log about work that delays the start, or that runs in the background. */
export type ProgressLog = (fields: object, message: string) => void

export interface NodeOpenContext extends StateOpenContext {
  readonly logProgress?: ProgressLog
  /** The node's `limits.diskReserveBytes` at startup; undefined for the default. */
  readonly reserveBytes?: number | undefined
  /** Declares whether the state has commands of its own. Returns a check that throws while a member lacks them. */
  readonly declareCommands?: ((hasCommands: boolean) => () => void) | undefined
}
