// What the node passes to `StateDisk.open` beyond the public contract. Only the library's own states use it.
import type { StateOpenContext } from '../../interfaces/state-disk.js'
import type { FormatConsent, FormatNeed } from './format-consents.js'

/** Writes a line to the node's log about work that delays the start, or that runs in the background. */
export type ProgressLog = (fields: object, message: string) => void

/** Returns the value of a key for the current caller. @param fetch - reads the key's current value */
export type KeyReader = (key: string, fetch: () => Uint8Array | undefined) => Uint8Array | undefined

export interface ReserveOptions {
  /** The node's `limits.diskReserveBytes` at startup; undefined for the default. */
  readonly reserveBytes?: number | undefined
  /** Returns the space that the node leaves free now, with the headroom; 0 or undefined if it has no figure. */
  readonly keptBytes?: (() => number | undefined) | undefined
}

export interface NodeOpenContext extends StateOpenContext, ReserveOptions {
  /**
   * Returns the function through which the state must pass each read that other parts can make. While such a part
   * replays a command, the function returns the value of that time.
   */
  readonly recordReads?: () => KeyReader
  readonly logProgress?: ProgressLog
  /** Declares whether the state has commands of its own. Returns a check that throws while a member lacks them. */
  readonly declareCommands?: ((hasCommands: boolean) => () => void) | undefined
  /** Declares that the state has a new format, which needs every member's consent. Returns undefined without a node. */
  readonly declareFormat?: ((need: () => FormatNeed) => FormatConsent | undefined) | undefined
  /** Called by a state at the start of each `apply`, so that the node notices a call from another part. */
  readonly reportApply?: () => void
  /** Reports that a command has buffered far more than its own size, so that the node commits in time and keeps its disk reserve. */
  readonly reportBuffered?: (sizeBytes: number) => void
}
