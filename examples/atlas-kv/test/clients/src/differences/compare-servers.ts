// `npm run clients -- --differences`: sends the commands that Atlas KV and Redis share to a real node and a real
// redis-server, and compares the replies.
import { once } from 'node:events'
import { createConnection } from 'node:net'
import * as fc from 'fast-check'
import { ARGUMENTS, arbCommand, arbInTransactions, NOT_COMPARED } from './arguments.js'
import { Comparison } from './compare.js'
import { isX86, RedisConnection, RedisServer } from './redis-server.js'
import { SCRIPTS, SCRIPTS_OF_X86 } from './scripts.js'

/** Fixed, so that every run sends the same commands. */
const SEED = 1
const SEQUENCES = 150
const LONGEST = 40
const PROTOCOLS = ['2', '3']

interface Differences {
  /** Table rows: command, number of replies, number of differing replies, reasons. */
  readonly rows: readonly (readonly string[])[]
  readonly count: number
  readonly unexplained: readonly string[]
}

interface Tally {
  tried: number
  different: number
  readonly reasons: Set<string>
}

/** @param port - the RESP port of an Atlas KV node */
export async function compareServers(port: number): Promise<Differences> {
  const tallies = new Map<string, Tally>()
  const unexplained: string[] = []
  const scripts: (readonly string[])[] = []
  const server = await RedisServer.start()
  const socket = createConnection(port, '127.0.0.1')
  try {
    await once(socket, 'connect')
    const atlas = new RedisConnection(socket)
    const redis = await server.connect()
    const comparison = new Comparison(
      (args) => atlas.send(args),
      (args) => redis.send(args),
    )
    for (const sequence of await sequences()) {
      await comparison.begin()
      for (const command of sequence) {
        const { replies, reason } = await comparison.send(command)
        const name = command[0]?.toLowerCase() ?? ''
        const tally = tallies.get(name) ?? { tried: 0, different: 0, reasons: new Set() }
        tallies.set(name, tally)
        if (reason !== null) tally.reasons.add(reason)
        if (replies === null) continue
        tally.tried += 1
        if (replies.atlas === replies.redis) continue
        tally.different += 1
        if (reason === null) unexplained.push(JSON.stringify({ command, ...replies }))
      }
    }
    for (const [about, text] of [...SCRIPTS, ...(isX86 ? SCRIPTS_OF_X86 : [])]) {
      const different = await differencesOf(text, comparison)
      unexplained.push(...different)
      scripts.push([`eval: ${about}`, String(PROTOCOLS.length), String(different.length), ''])
    }
  } finally {
    socket.destroy()
    await server.stop()
  }
  const compared = Object.keys(ARGUMENTS).map((name) => rowOf(name, tallies.get(name)))
  const others = Object.entries(NOT_COMPARED).map(([name, reason]) => [name, '-', '-', reason])
  const count = [...tallies.values()].reduce((sum, { tried }) => sum + tried, PROTOCOLS.length * scripts.length)
  return { rows: [...compared, ...scripts, ...others], count, unexplained }
}

/** Runs the script over each protocol version and returns a line for each one where the replies differ. */
async function differencesOf(script: string, comparison: Comparison): Promise<readonly string[]> {
  const lines: string[] = []
  for (const protocol of PROTOCOLS) {
    await comparison.begin()
    // The HELLO replies aren't checked, because they contain server-specific versions and IDs.
    await comparison.send(['HELLO', protocol])
    const { replies } = await comparison.send(['EVAL', script, '0'])
    if (replies?.atlas !== replies?.redis) lines.push(JSON.stringify({ protocol, script, ...replies }))
  }
  return lines
}

async function sequences(): Promise<readonly (readonly string[][])[]> {
  const samples = [arbCommand, arbInTransactions].map((command) =>
    fc.sample(fc.array(command, { minLength: LONGEST / 2, maxLength: LONGEST }), {
      seed: SEED,
      numRuns: SEQUENCES / 2,
    }),
  )
  return (await Promise.all(samples)).flat()
}

function rowOf(
  name: string,
  { tried, different, reasons }: Tally = { tried: 0, different: 0, reasons: new Set() },
): string[] {
  return [name, String(tried), String(different), [...reasons].join('; ')]
}
