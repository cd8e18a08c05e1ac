// The command line of `npm run bench:store`.
import { join } from 'node:path'
import { parseNumberFlag, parseFlags } from '../base/command-line.js'

export const USAGE: string = `usage: npm run bench:store -- [--rounds N] [--seconds S] [--entries N] [--directory PATH] [--json FILE] [--strict]
  --rounds N        number of rounds, each of which measures every variant, at least 3 (default 15)
  --seconds S       duration of one measurement (default 0.25)
  --entries N       length of the log that is opened (default 1000000)
  --directory PATH  data directory, on the disk to measure; created if missing (default data/bench)
  --json FILE       output file (default DIRECTORY/store.json)
  --strict          has no effect: the stores alone have no targets`

export interface StoreOptions {
  readonly rounds: number
  readonly seconds: number
  readonly entries: number
  readonly directory: string
  readonly json: string
}

/** @throws UsageError naming the argument and the value */
export function parseStoreOptions(args: readonly string[]): StoreOptions {
  const text = { type: 'string' } as const
  const options = {
    rounds: text,
    seconds: text,
    entries: text,
    directory: text,
    json: text,
    strict: { type: 'boolean' } as const,
  }
  const { values } = parseFlags({ args: [...args], options })
  const directory = values.directory ?? 'data/bench'
  return {
    rounds: parseNumberFlag('rounds', values.rounds ?? '15', { least: 3, most: 1e9, isWhole: true }),
    seconds: parseNumberFlag('seconds', values.seconds ?? '0.25', { least: 0.1, most: 1e9, isWhole: false }),
    entries: parseNumberFlag('entries', values.entries ?? '1000000', { least: 1_000, most: 1e9, isWhole: true }),
    directory,
    json: values.json ?? join(directory, 'store.json'),
  }
}
