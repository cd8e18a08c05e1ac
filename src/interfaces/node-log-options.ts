// What the node and the library's own log stores exchange beyond the public contract. Other stores ignore it.
import type { LogIndex } from '../core/types.js'
import type { LogOpenOptions, StorePlace } from './log-store.js'

export interface NodeLogOpenOptions extends LogOpenOptions {
  /** Set if the node has a `LevelState`. `reserveBytes` is `limits.diskReserveBytes`, or undefined for the default. */
  readonly levelState?: { readonly reserveBytes: number | undefined }
}

export interface NodeStorePlace extends StorePlace {
  /**
   * Set by the node, if the store has this property. Called when another program has deleted, rotated or truncated the
   * log's current file. The log opens again only if a snapshot covers `lostIndex`; without one, the store saves the
   * entries itself.
   */
  onFileLost?: ((file: string, lostIndex?: LogIndex) => void) | undefined
}
