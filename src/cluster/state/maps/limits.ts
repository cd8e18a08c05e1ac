// The limits of replicated maps. All nodes must enforce them identically, so changing one needs a new version of the
// state machine.

export interface MapLimits {
  /** Maximum number of the application's maps that have keys. Before state version 5, every map ever written counts. */
  readonly maps: number
  /** Maximum number of keys across all maps. From state version 4, sessions and cache entries don't count. */
  readonly keys: number
  /**
   * Maximum total size of the keys and values of all maps. From state version 4, the `mapBytes` limit also applies, and
   * may be lower.
   */
  readonly bytes: number
  /** Maximum number of `whileAlive` keys per process. */
  readonly keysOfProcess: number
  /** Maximum size of one value, chosen so that its command fits the default `limits.commandBytes`. */
  readonly valueBytes: number
}

export const MAP_LIMITS: MapLimits = {
  maps: 1_000,
  keys: 1_000_000,
  bytes: 256 * 1024 * 1024,
  keysOfProcess: 10_000,
  valueBytes: 1_000_000,
}

/**
 * Maximum number of keys that are expired, or evicted to meet a lowered budget, while one log entry is applied. Later
 * entries handle the rest, so that a million simultaneous expiries don't block the node.
 */
export const MAX_EXPIRIES_PER_ENTRY: number = 1_000
