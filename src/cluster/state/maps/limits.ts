// The bounds of replicated maps. All nodes must enforce them identically, so changing one needs a new version of the
// state machine.

export interface MapLimits {
  /** Maps that were ever written to. */
  readonly maps: number
  /** Across all maps. */
  readonly keys: number
  /** Keys and values of all maps together. */
  readonly bytes: number
  /** Keys that one process holds by `whileAlive`. */
  readonly keysOfProcess: number
  /** Of one value, so that its command fits the default `limits.commandBytes`. */
  readonly valueBytes: number
}

export const MAP_LIMITS: MapLimits = {
  maps: 1_000,
  keys: 1_000_000,
  bytes: 256 * 1024 * 1024,
  keysOfProcess: 10_000,
  valueBytes: 1_000_000,
}

/** Keys that expire per log entry. The rest expire at later entries, so that a million at once block nobody. */
export const MAX_ENDS_AT_ONCE: number = 1_000
