// Runs the short set of benchmarks, and prints one line per figure, with a verdict if the figure has a target.
// Benchmarks that take many minutes run only on request.
import { UsageError } from './base/command-line.js'
import { isTargetName, libraryTarget, type TargetName } from './report/library-targets.js'
import { BENCHMARKS, type OptionsOf } from './scenarios/options.js'
import { type ProgramName, runBenchmark } from './programs.js'
import { type Report, describeConditions, writeJson } from './report/report.js'
import type { Progress } from './measure/rounds.js'
import { BEST_STORE, DURABLE_STORES } from './cluster/stores.js'
import { type TargetResult, evaluateTarget, exitCodeOf, targetLine } from './report/targets.js'

/**
 * Maximum wait for an idle machine between two benchmarks, in seconds. Short, because any load comes from the previous
 * benchmark.
 */
const PAUSE_SECONDS = 3

interface Part<N extends ProgramName = ProgramName> {
  readonly benchmark: N
  /** Overrides of the benchmark's default options. */
  readonly options: Partial<OptionsOf<N>>
  readonly targets: readonly TargetName[]
}

const part = <N extends ProgramName>(
  benchmark: N,
  options: Partial<OptionsOf<N>>,
  targets: readonly TargetName[] = [],
): Part => ({ benchmark, options, targets }) as Part

const SHORT: readonly Part[] = [
  part('latency', { stores: [BEST_STORE] }),
  part('thread-pool', {}, ['one-write-beside-8-hashes-in-that-without']),
  part('large-commands', {}, ['longest-turn-with-15-MiB-commands-ms']),
  part('core', {}),
  part('cost', { stores: [BEST_STORE], proposers: [64] }, [
    'proposals/s-at-64',
    'commit-p50-ms-at-64',
    'commit-p99-ms-at-64',
  ]),
  part('nodes', {}),
  part('restart', { stores: DURABLE_STORES, entries: [1_000_000] }, ['restart-with-1M-entries-wal-s']),
  part('snapshot', {}, ['snapshot-of-1M-keys-longest-stall-ms']),
  part('plain-pauses', { records: [1_000_000], snapshotModes: ['concurrent'] }, [
    'snapshot-of-1M-keys-createStateMachine-longest-stall-ms',
  ]),
  part('failover', { faults: ['kill', 'stop'] }, ['failover-after-SIGKILL-worst-ms']),
  part('memory', { sizes: [256] }),
]
const LONG: readonly Part[] = [part('soak', {})]

/**
 * Measures the targets and resolves with the exit code. A missed floor fails only with `--strict`, because a machine
 * may simply be too slow. `print` receives each target's line as soon as it is available.
 */
export async function runTargets(
  options: OptionsOf<'targets'>,
  progress: Progress,
  print: (line: string) => void,
): Promise<number> {
  const parts = chosen(options)
  const all: TargetResult[] = []
  let hasFailed = false
  for (const [position, { benchmark, options: own, targets }] of parts.entries()) {
    const log: Progress = (line) => progress(`[${position + 1}/${parts.length} ${benchmark}] ${line}`)
    const { directory } = options
    const idleSeconds = position === 0 ? options.idleSeconds : Math.min(PAUSE_SECONDS, options.idleSeconds)
    const json = `${directory}/${benchmark}.json`
    const given = { ...BENCHMARKS[benchmark].defaults, ...own, directory, idleSeconds, json }
    const report = await reportOf(() => runBenchmark(benchmark, given as OptionsOf<typeof benchmark>, log), log)
    hasFailed ||= report === null
    if (position === 0 && report !== null) {
      for (const line of describeConditions(report.conditions).split('\n')) print(`# ${line.trim()}`)
    }
    for (const name of targets) {
      const found = report?.targets?.find((each) => each.name === name)
      all.push(found ?? evaluateTarget(libraryTarget(name), Number.NaN, 'it was not measured'))
      print(targetLine(all.at(-1) as TargetResult))
    }
    for (const [name, figure] of Object.entries(report?.figures ?? {})) {
      if (!isTargetName(name)) print(`# ${name} ${Number(figure.toPrecision(3))}`)
    }
  }
  writeJson(options.json, { lines: all.map(targetLine) })
  return hasFailed ? 1 : exitCodeOf(all, options.strict)
}

/** @throws UsageError naming a benchmark that isn't in the set */
export function chosen({ long, only }: Pick<OptionsOf<'targets'>, 'long' | 'only'>): readonly Part[] {
  const all = [...SHORT, ...LONG]
  const unknownName = only.find((name) => !all.some(({ benchmark }) => benchmark === name))
  if (unknownName !== undefined) {
    throw new UsageError(`--only has '${unknownName}': use ${all.map((each) => each.benchmark).join(', ')}`)
  }
  if (only.length > 0) return all.filter(({ benchmark }) => only.includes(benchmark))
  return long ? all : SHORT
}

/** Resolves with the report, or with null if the benchmark fails, so that the others still run. */
async function reportOf(run: () => Promise<Report>, progress: Progress): Promise<Report | null> {
  try {
    return await run()
  } catch (error) {
    progress(`failed: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`)
    return null
  }
}
