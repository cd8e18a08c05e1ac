// What the node tells the library's own LevelDB log beyond the public contract. Other stores ignore it.
import type { LogOpenOptions } from './log-store.js'

export interface NodeLogOpenOptions extends LogOpenOptions {
  /** Set if the node has a `LevelState`. `reserveBytes` is `limits.diskReserveBytes`, or undefined for the default. */
  readonly levelState?: { readonly reserveBytes: number | undefined }
}
