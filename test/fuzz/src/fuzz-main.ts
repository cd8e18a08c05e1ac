// `npm run fuzz`: feeds mutated inputs to every parser in the project, prints each failure with a command that
// reproduces it, and ends with one key=value summary line on stdout. Exits with 0 on success, 1 on a failure, and 2 on
// a usage error.
import { randomBytes } from 'node:crypto'
import { UsageError } from '../../tools/dist/base/command-line.js'
import { FUZZ_USAGE, parseFuzzArguments } from './fuzz-arguments.js'
import { fuzzOnThread } from './fuzz-thread.js'
import type { FoundFault, FuzzResult } from './harness/fuzz-target.js'

/** Longer inputs are not printed; reproduce them from their seed. */
const MAX_PRINTED_BYTES = 512

async function main(argv: readonly string[]): Promise<number> {
  const { targets, lists, firstSeed: given, inputs, forMs, wantsHelp } = await parseFuzzArguments(argv)
  if (wantsHelp) {
    console.log(`${FUZZ_USAGE}\ntargets: ${targets.join(', ')}`)
    return 0
  }
  const firstSeed = given ?? BigInt(randomBytes(4).readUInt32BE()) << 20n
  const results: FuzzResult[] = []
  for (const [at, target] of targets.entries()) {
    const leftMs = forMs - performance.now()
    const result = await fuzzOnThread(target, lists, { firstSeed, inputs, forMs: leftMs / (targets.length - at) })
    results.push(result)
    console.log(lineOf(result))
    for (const fault of result.faults) console.log(textOf(fault))
  }
  const faults = results.flatMap((result) => result.faults)
  const rejections = faults.filter(({ what }) => what.startsWith('unhandled rejection'))
  const total = results.reduce((sum, result) => sum + result.inputs, 0)
  const counts = `targets=${results.length} inputs=${total} seed=${firstSeed} crashes=${faults.length - rejections.length}`
  const peakMb = Math.round(process.resourceUsage().maxRSS / 1024)
  console.log(`${counts} unhandledRejections=${rejections.length} peakMemoryMb=${peakMb}`)
  return faults.length === 0 ? 0 : 1
}

function lineOf({ target, inputs, taken, peakBytes }: FuzzResult): string {
  const share = inputs === 0 ? 0 : Math.round((100 * taken) / inputs)
  const peak = `${Math.round(peakBytes / 1024 / 1024)} MB`
  return `${target.padEnd(24)} ${String(inputs).padStart(10)} inputs, ${String(share).padStart(3)} % taken, peak ${peak}`
}

function textOf({ target, seed, what, input }: FoundFault): string {
  const smallest = input.length === 0 || input.length > MAX_PRINTED_BYTES ? [] : [`  smallest: ${hexOf(input)}`]
  const repeat = `  repeat:   npm run fuzz -- --target ${target} --seed ${seed} --inputs 1`
  return [`  FAULT in ${target}: ${JSON.stringify(what)}`, ...smallest, repeat].join('\n')
}

function hexOf(input: Uint8Array): string {
  return Buffer.from(input).toString('hex')
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof UsageError)) throw error
  console.error(`${error.message}\n${FUZZ_USAGE}`)
  process.exitCode = 2
}
