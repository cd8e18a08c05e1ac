// Parses and validates the arguments of `atlasctl get`, `put`, `del` and `bench`. Does no I/O.
import type { CommandUsage, Flags } from './flags.js'
import { quote, valueFlag } from './flags.js'
import { LOGIN_FLAGS, type Login } from './login-options.js'
import { OUTPUT_FLAG, type OutputFormat, outputFormatOf } from './output-format.js'
import { UsageError } from './usage-error.js'
import type { Address } from './values.js'
import { addressOf, durationOf } from './values.js'

interface Asked {
  readonly node: Address
  readonly login?: Login | undefined
}

export type DataCommand = Asked &
  (
    | { readonly command: 'get' | 'del'; readonly key: string }
    /** `ttl` is the unparsed text that the user gave. */
    | { readonly command: 'put'; readonly key: string; readonly value: string; readonly ttl: string | null }
  )

/** `node` is a RESP address. */
export interface BenchCommand extends Asked {
  readonly command: 'bench'
  readonly clients: number
  readonly durationMs: number
  readonly valueBytes: number
  readonly output: OutputFormat
}

const ADDR = valueFlag('addr', 'HOST:PORT', 'HTTP address of any node (default 127.0.0.1:8080)')
const FLAGS = [ADDR, ...LOGIN_FLAGS]
const BENCH = { clients: '16', seconds: '5', size: '100' } as const
const LIMITS = { clients: 1_000, seconds: 3_600, size: 1_000_000 } as const

export const DATA_COMMANDS = {
  get: { usage: 'get KEY          prints its value; exit 1 when there is no such key', flags: FLAGS },
  put: {
    usage: 'put KEY VALUE    after --, a value may begin with a dash',
    flags: [...FLAGS, valueFlag('ttl', 'TIME', 'time until the key expires, such as 5m')],
  },
  del: { usage: 'del KEY          exit 1 when there is no such key', flags: FLAGS },
  bench: {
    usage: 'bench            writes, then reads, over RESP: operations a second and latencies',
    flags: [
      valueFlag('addr', 'HOST:PORT', 'RESP address of a node (default 127.0.0.1:6379)'),
      ...LOGIN_FLAGS,
      valueFlag('clients', 'N', `connections, each with one request at a time (default ${BENCH.clients})`),
      valueFlag('seconds', 'N', `duration of the writes, and then of the reads (default ${BENCH.seconds})`),
      valueFlag('size', 'BYTES', `size of a value (default ${BENCH.size})`),
      OUTPUT_FLAG,
    ],
  },
} as const satisfies Record<string, CommandUsage>

/**
 * Parses a get, put, del or bench command. Throws UsageError.
 * @param words - the command and its arguments
 */
export function resolveDataCommand(
  name: keyof typeof DATA_COMMANDS,
  words: readonly string[],
  flags: Flags,
): DataCommand | BenchCommand {
  const [, key = '', value, extra] = words
  const wanted = name === 'bench' ? 1 : name === 'put' ? 3 : 2
  const unexpected = words[wanted] ?? extra
  if (unexpected !== undefined) throw new UsageError(`unexpected argument ${quote(unexpected)}: ${usageOf(name)}`)
  if (name === 'bench') {
    return {
      command: name,
      node: addressOf(flags.get('addr') ?? '127.0.0.1:6379', '--addr'),
      clients: countOf(flags, 'clients'),
      durationMs: countOf(flags, 'seconds') * 1_000,
      valueBytes: countOf(flags, 'size'),
      output: outputFormatOf(flags),
    }
  }
  if (key === '') throw new UsageError(`${name} needs a key: ${usageOf(name)}`)
  const node = addressOf(flags.get('addr') ?? '127.0.0.1:8080', '--addr')
  if (name !== 'put') return { command: name, node, key }
  if (value === undefined) throw new UsageError(`put needs a value: ${usageOf(name)}`)
  const ttl = flags.get('ttl') ?? null
  if (ttl !== null) durationOf(ttl, '--ttl')
  return { command: name, node, key, value, ttl }
}

function usageOf(name: keyof typeof DATA_COMMANDS): string {
  return `atlasctl ${name}${name === 'bench' ? '' : ' KEY'}${name === 'put' ? ' VALUE [--ttl TIME]' : ''}`
}

function countOf(flags: Flags, name: keyof typeof BENCH): number {
  const text = flags.get(name) ?? BENCH[name]
  const count = /^\d{1,9}$/.test(text) ? Number(text) : 0
  if (count >= 1 && count <= LIMITS[name]) return count
  throw new UsageError(`--${name} is ${quote(text)}, but a number from 1 to ${LIMITS[name]} is needed`)
}
