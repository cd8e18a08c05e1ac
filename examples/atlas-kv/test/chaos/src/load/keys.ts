// The keys of one round. Each round has new ones, so that the history of the one before can be judged and forgotten.

const REGISTERS = 12
const COUNTERS = 4
const GROUPS = 5

/** Keys that transactions change together: two with values, and a counter. */
export interface KeyGroup {
  readonly name: string
  readonly values: readonly [string, string]
  readonly counter: string
}

export interface RoundKeys {
  /** What all of these keys begin with. */
  readonly prefix: string
  /** Each value that is written to them is written once only. */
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
