// Runs a seed and returns its trace, for a test whose situation has no coverage bucket.
import type { Message } from '../../src/core/messages.js'
import { runSeed, type SeedOptions, type SeedResult } from '../tools/src/sim/run-seed.js'

/** The fields of a trace line that the tests read. See test/tools/trace-format.md. */
interface Step {
  readonly atMs: number
  readonly node: string
  readonly step: string
  readonly state?: { readonly voters: readonly string[] } | null
  readonly to?: string
  readonly message?: Message
  readonly event?: { readonly from?: string; readonly message?: Message }
}

/** Returns the result of `runSeed`, with the lines of its trace after the header. */
export async function traceSeed(seed: bigint, options: SeedOptions): Promise<SeedResult & { steps: readonly Step[] }> {
  const lines: string[] = []
  const result = await runSeed(seed, { ...options, onTrace: (line) => lines.push(line) })
  return { ...result, steps: lines.slice(1).map((line) => JSON.parse(line) as Step) }
}
