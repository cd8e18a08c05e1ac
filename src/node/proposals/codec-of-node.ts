// How `helios-raft/abstract-level` learns a node's codec, which is not part of the node's public API.
import type { Codec } from '../../interfaces/codec.js'

/** Keyed by RaftNode. */
export const codecOfNode: WeakMap<object, Codec<unknown>> = new WeakMap()
