// Editions are versions of the script semantics. A log entry runs under the edition of the state machine version in
// effect at its index, on every node and on every replay, so the first edition must never change, even where it
// computes wrong numbers.

/**
 * 1: state machine versions up to 3. Integers in Lua's standard library are 32-bit, as in WebAssembly.
 * 2: version 4 and later. Those integers are 64-bit, replies may use RESP3 types, and `cjson` has settings.
 */
export type Edition = 1 | 2

/**
 * Returns the edition that scripts run under.
 * @param version - the state machine version
 */
export function editionOf(version: number): Edition {
  return version >= 4 ? 2 : 1
}
