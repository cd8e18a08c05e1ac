// The keys of one round. Each round uses fresh keys, so that the previous round's history can be checked and then
// discarded.

const REGISTERS = 12
const COUNTERS = 4
const GROUPS = 5

/** Keys that transactions update together: two registers and a counter. */
export interface KeyGroup {
  readonly name: string
  readonly values: readonly [string, string]
  readonly counter: string
}

export interface RoundKeys {
  /** Common prefix of the round's keys. */
  readonly prefix: string
  /** Register keys. No value is written to them twice. */
  readonly registers: readonly string[]
  readonly counters: readonly string[]
  readonly groups: readonly KeyGroup[]
}

export function keysOf(round: number): RoundKeys {
  const prefix = `round-${round}.`
  const names = (kind: string, count: number): string[] =>
    Array.from({ length: count }, (_, at) => `${prefix}${kind}${at}`)
  return {
    prefix,
    registers: names('value', REGISTERS),
    counters: names('count', COUNTERS),
    groups: names('group', GROUPS).map((name) => ({
      name,
      values: [`${name}.a`, `${name}.b`],
      counter: `${name}.n`,
    })),
  }
}
