// The registry of benchmarks. All run the same way: wait for an idle machine, measure, and write the result to a file.
import { catchUpBenchmark } from './questions/catch-up.js'
import { coreBenchmark } from './questions/core.js'
import { costBenchmark } from './questions/cost.js'
import { failoverBenchmark } from './questions/failover.js'
import { instrumentationBenchmark } from './questions/instrumentation.js'
import { largeCommandsBenchmark } from './questions/large-commands.js'
import { largeStateBenchmark } from './questions/large-state.js'
import { latencyBenchmark } from './questions/latency.js'
import { learnersBenchmark } from './questions/learners.js'
import { isTargetName, libraryTarget } from './report/library-targets.js'
import { locksBenchmark } from './questions/locks.js'
import { machineConditions } from './measure/machine.js'
import { mapReadsBenchmark } from './questions/map-reads.js'
import { mapWritesBenchmark } from './questions/map-writes.js'
import { memoryBenchmark } from './questions/memory.js'
import { nodesBenchmark } from './questions/nodes.js'
import type { BenchmarkName, OptionsOf } from './questions/options.js'
import { proposeBenchmark } from './questions/propose.js'
import { protectionBenchmark } from './questions/protection.js'
import { queueBenchmark } from './questions/queue.js'
import { queueKillsBenchmark } from './questions/queue-kills.js'
import { readsBenchmark } from './questions/reads.js'
import { type Report, writeJson } from './report/report.js'
import { restartBenchmark } from './questions/restart.js'
import type { Progress, Result } from './measure/rounds.js'
import { evaluateTarget } from './report/targets.js'
import { snapshotBenchmark } from './questions/snapshot.js'
import { snapshotMemoryBenchmark } from './questions/snapshot-memory.js'
import { soakBenchmark } from './questions/soak.js'
import { startBenchmark } from './questions/start.js'
import { threadPoolBenchmark } from './questions/thread-pool.js'
import { tuningBenchmark } from './questions/tuning.js'
import { webBenchmark } from './questions/web.js'

export type ProgramName = Exclude<BenchmarkName, 'targets' | 'render'>

type Programs = {
  readonly [N in ProgramName]: (options: OptionsOf<N>, progress: Progress) => Promise<Result>
}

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
  core: coreBenchmark,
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
  'map-reads': mapReadsBenchmark,
  'map-writes': mapWritesBenchmark,
  instrumentation: instrumentationBenchmark,
  tuning: tuningBenchmark,
}

/** Resolves with the report, which is also written to `options.json`. */
export async function runBenchmark<N extends ProgramName>(
  benchmark: N,
  options: OptionsOf<N>,
  progress: Progress,
): Promise<Report> {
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
