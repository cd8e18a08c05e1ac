// The seed for a node's randomized election timeouts. The same seed and id reproduce the same timeouts.
import type { NodeId } from '../../core/types.js'
import { refuse, show } from '../../base/option-checks.js'

/** Validates the `seed` option, or returns a random seed if none is given. @throws RaftError RAFT_INVALID_OPTION */
export function resolveSeed(seed: number | undefined): number {
  if (seed === undefined) return globalThis.crypto.getRandomValues(new Uint32Array(1))[0] ?? 0
  if (Number.isSafeInteger(seed)) return seed
  refuse(`seed is ${show(seed)}: use a whole number`)
}

/** Mixes in the id: if nodes with the same seed drew the same timeouts, their elections would tie forever (H8). */
export function jitterSeed(id: NodeId, seed: number): number {
  let hash = 0x811c9dc5
  for (const character of id) hash = Math.imul(hash ^ character.charCodeAt(0), 0x01000193)
  return (Math.imul(hash ^ (hash >>> 15), 0x9e3779b1) + (seed % 0x1_0000_0000)) >>> 0
}
