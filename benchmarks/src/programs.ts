// The registry of benchmarks. All run the same way: pack the library, wait for an idle machine, measure, and write the
// result to a file.
import { packCheckouts } from './cluster/packages.js'
import { catchUpBenchmark } from './scenarios/catch-up.js'
import { comparisonBenchmark } from './scenarios/comparison.js'
import { costBenchmark } from './scenarios/cost.js'
import { failoverBenchmark } from './scenarios/failover.js'
import { largeCommandsBenchmark } from './scenarios/large-commands.js'
import { largeStateBenchmark } from './scenarios/large-state.js'
import { latencyBenchmark } from './scenarios/latency.js'
import { learnersBenchmark } from './scenarios/learners.js'
import { isTargetName, libraryTarget } from './report/library-targets.js'
import { locksBenchmark } from './scenarios/locks.js'
import { machineConditions } from './measure/machine.js'
import { mapReadsBenchmark } from './scenarios/map-reads.js'
import { mapWritesBenchmark } from './scenarios/map-writes.js'
import { memoryBenchmark } from './scenarios/memory.js'
import { nodesBenchmark } from './scenarios/nodes.js'
import type { BenchmarkName, OptionsOf } from './scenarios/options.js'
import { plainClusterBenchmark } from './scenarios/plain-cluster.js'
import { plainPausesBenchmark } from './scenarios/plain-pauses.js'
import { plainServiceBenchmark } from './scenarios/plain-service.js'
import { transactionLoopsBenchmark } from './scenarios/transaction-loops.js'
import { transactionsBenchmark } from './scenarios/transactions.js'
import { transactionsMemoryBenchmark } from './scenarios/transactions-memory.js'
import { plainStateBenchmark } from './scenarios/plain-state.js'
import { proposeBenchmark } from './scenarios/propose.js'
import { protectionBenchmark } from './scenarios/protection.js'
import { queueBenchmark } from './scenarios/queue.js'
import { queueKillsBenchmark } from './scenarios/queue-kills.js'
import { readsBenchmark } from './scenarios/reads.js'
import { type Report, writeJson } from './report/report.js'
import { requestContextsBenchmark } from './scenarios/request-contexts.js'
import { restartBenchmark } from './scenarios/restart.js'
import type { Progress, Result } from './measure/rounds.js'
import { evaluateTarget } from './report/targets.js'
import { snapshotBenchmark } from './scenarios/snapshot.js'
import { snapshotMemoryBenchmark } from './scenarios/snapshot-memory.js'
import { soakBenchmark } from './scenarios/soak.js'
import { startBenchmark } from './scenarios/start.js'
import { threadPoolBenchmark } from './scenarios/thread-pool.js'
import { webBenchmark } from './scenarios/web.js'

export type ProgramName = Exclude<BenchmarkName, 'targets' | 'render'>

type Programs = {
  readonly [N in ProgramName]: (options: OptionsOf<N>, progress: Progress) => Promise<Result>
}

/** A scenario that loads the library into this process is imported on demand, after the library has been packed. */
const PROGRAMS: Programs = {
  propose: proposeBenchmark,
  latency: latencyBenchmark,
  'thread-pool': threadPoolBenchmark,
  'large-commands': largeCommandsBenchmark,
  reads: readsBenchmark,
  cost: costBenchmark,
  memory: memoryBenchmark,
  nodes: nodesBenchmark,
  learners: learnersBenchmark,
  protection: protectionBenchmark,
  core: async (...args) => (await import('./scenarios/core.js')).coreBenchmark(...args),
  failover: failoverBenchmark,
  locks: locksBenchmark,
  start: startBenchmark,
  restart: restartBenchmark,
  snapshot: snapshotBenchmark,
  'snapshot-memory': snapshotMemoryBenchmark,
  'large-state': largeStateBenchmark,
  soak: soakBenchmark,
  'catch-up': catchUpBenchmark,
  queue: queueBenchmark,
  'queue-kills': queueKillsBenchmark,
  web: webBenchmark,
  comparison: comparisonBenchmark,
  'plain-cluster': plainClusterBenchmark,
  'plain-state': plainStateBenchmark,
  'plain-pauses': plainPausesBenchmark,
  'plain-service': plainServiceBenchmark,
  transactions: transactionsBenchmark,
  'transaction-loops': transactionLoopsBenchmark,
  'transactions-memory': transactionsMemoryBenchmark,
  'map-reads': mapReadsBenchmark,
  'map-writes': mapWritesBenchmark,
  'request-contexts': requestContextsBenchmark,
  instrumentation: async (...args) =>
    (await import('./scenarios/instrumentation.js')).instrumentationBenchmark(...args),
  tuning: async (...args) => (await import('./scenarios/tuning.js')).tuningBenchmark(...args),
}

/** Resolves with the report, which is also written to `options.json`. */
export async function runBenchmark<N extends ProgramName>(
  benchmark: N,
  options: OptionsOf<N>,
  progress: Progress,
): Promise<Report> {
  packCheckouts('checkouts' in options ? (options.checkouts as readonly string[]) : [], progress)
  const conditions = await machineConditions(options, progress)
  const { notes, tables, figures = {}, reasons = {} } = await PROGRAMS[benchmark](options, progress)
  // A figure is missing if the options excluded the case that it measures.
  const targets = Object.entries(figures).flatMap(([name, figure]) =>
    isTargetName(name) && !Number.isNaN(figure) ? [evaluateTarget(libraryTarget(name), figure, reasons[name])] : [],
  )
  const report: Report = { benchmark, conditions, options, notes, tables, figures, targets }
  writeJson(options.json, report)
  progress(`written to ${options.json}`)
  return report
}
