// How `helios-raft/abstract-level` learns a node's codec and clock, which are not part of the node's public API.
import type { Clock } from '../../interfaces/clock.js'
import type { Codec } from '../../interfaces/codec.js'

/** Keyed by RaftNode. */
export const optionsOfNode: WeakMap<object, { readonly codec: Codec<unknown>; readonly clock: Clock }> = new WeakMap()
