// `npm run linearizability:bench`: measures the checker's speed and verifies its verdicts on one large linearizable
// history and several smaller ones with one stale read each. All use 100 keys, 16 clients and 1 % unknown outcomes.
// Throughput counts only time inside `checkLinearizability`, including the search for minimal windows. Peak memory is
// the RSS of the whole process, including the histories. Ends with one key=value line on stdout. Exits with 1 on a
// wrong verdict, excessive memory or (with --strict) throughput below the target, and with 2 on a usage error.
import { textOf } from '../../../../dist/base/errors.js'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { UsageError } from '../base/command-line.js'
import { BENCH_USAGE, parseBenchArguments } from './bench-arguments.js'
import { correctHistory, type HistoryShape, type KvOperation, plantStaleRead } from './bench-history.js'
import { checkLinearizability } from '../../../../dist/testing/linearizability/check.js'
import { models } from '../../../../dist/testing/linearizability/models.js'

/** Performance targets that the benchmark checks. */
const MIN_OPERATIONS_PER_SECOND = 300_000
const MAX_PEAK_BYTES = 300_000_000

const ILLEGAL_HISTORIES = 10
/** Size of each non-linearizable history, as a fraction of the large one. */
const ILLEGAL_PART = 1 / 20
const MIX = { keyCount: 100, clientCount: 16, unknownRatio: 0.01 }

class Totals {
  readonly verdicts = { ok: 0, illegal: 0, undecided: 0 }
  operations = 0
  seconds = 0
  wrong = 0

  /** @param culprit - the planted stale read, or null if the history is linearizable */
  check(history: readonly KvOperation[], culprit: KvOperation | null): void {
    const startedMs = performance.now()
    const { verdict, failure } = checkLinearizability(models.kv(), history)
    const seconds = (performance.now() - startedMs) / 1_000
    this.operations += history.length
    this.seconds += seconds
    this.verdicts[verdict] += 1
    const isKnown = culprit === null ? verdict === 'ok' : failure?.window.includes(culprit) === true
    if (!isKnown) this.wrong += 1
    const found = failure === null ? '' : `, window of ${failure.window.length}`
    console.error(
      `${history.length} operations: ${verdict}${found} in ${seconds.toFixed(2)} s${isKnown ? '' : ' (WRONG)'}`,
    )
    if (!isKnown && failure !== null) console.error(failure.text)
  }
}

function main(argv: readonly string[]): number {
  const { operationCount, seed, isStrict, wantsHelp } = parseBenchArguments(argv)
  if (wantsHelp) {
    console.log(BENCH_USAGE)
    return 0
  }
  const random = new SimulationRandom(seed)
  const totals = new Totals()
  const shape: HistoryShape = { ...MIX, operationCount: Math.floor(operationCount * ILLEGAL_PART) }
  for (let number = 0; number < ILLEGAL_HISTORIES; number++) {
    const history = correctHistory(random.fork(`illegal ${number}`), shape)
    totals.check(history, plantStaleRead(history))
  }
  totals.check(correctHistory(random.fork('ok'), { ...MIX, operationCount }), null)
  const { operations, seconds, verdicts, wrong } = totals
  const operationsPerSecond = Math.floor(operations / seconds)
  const peakBytes = process.resourceUsage().maxRSS * 1_024
  console.log(
    `operationsPerSecond=${operationsPerSecond} peakMiB=${(peakBytes / 1_048_576).toFixed(1)} ` +
      `verdicts=ok:${verdicts.ok},illegal:${verdicts.illegal},undecided:${verdicts.undecided}`,
  )
  const isSlow = operationsPerSecond < MIN_OPERATIONS_PER_SECOND
  if (isSlow) console.error(`fewer than ${MIN_OPERATIONS_PER_SECOND} operations a second: this machine is slow or busy`)
  return wrong > 0 || peakBytes >= MAX_PEAK_BYTES || (isSlow && isStrict) ? 1 : 0
}

try {
  process.exitCode = main(process.argv.slice(2))
} catch (error) {
  const isUsage = error instanceof UsageError
  const message = textOf(error)
  console.error(isUsage ? `${message}\n${BENCH_USAGE}` : `linearizability:bench: ${message}`)
  process.exitCode = isUsage ? 2 : 1
}
