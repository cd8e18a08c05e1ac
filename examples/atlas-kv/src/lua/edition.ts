// The rules that a script runs by. A log entry runs by the rules of the state machine version in force at its position, on every node and
// at every replay, so the first edition stays as it is, wrong numbers included.

/**
 * 1: versions up to 3. Integers of Lua's own library have 32 bits, as in WebAssembly.
 * 2: from version 4. They have 64 bits, answers may be of the types of RESP3, and `cjson` has settings.
 */
export type Edition = 1 | 2

/** @param version - of the state machine */
export function editionOf(version: number): Edition {
  return version >= 4 ? 2 : 1
}
