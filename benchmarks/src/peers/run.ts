// Runs the comparison. Each system is started once and warmed up. Each round then measures the hardware baselines, and
// each system with each of its workloads while the others are paused. Every other round runs in reverse order, so that
// machine drift affects all systems equally. A system that fails is skipped from then on.
import { type Baselines, measureBaselines } from '../measure/baselines.js'
import { orderForRound, type Progress } from '../measure/rounds.js'
import { errorText } from '../base/error-text.js'
import { type Comparison, type BuildName, systemsOf, workloadName, workloadsOf } from './comparisons.js'
import {
  COUNTED_SECONDS,
  type ColdStart,
  measureRound,
  profiled,
  settle,
  SETTLE_SECONDS,
  systemCallsOf,
  type WorkloadResults,
  warmUp,
} from './one-system.js'
import type { PeersOptions } from './options.js'
import { partsOf } from './parts.js'
import { isInterrupted } from './program-group.js'
import { startSystem } from './registry.js'
import { COMMAND_BYTES, type System } from './system.js'
import { Systems } from '../cluster/systems.js'
import { TimeLeft } from './time-left.js'

const BASELINE_SECONDS = 0.3
/** Typical startup time of a system. */
const START_SECONDS = 1

interface Run {
  readonly anchors: readonly Baselines[]
  readonly fresh: readonly ColdStart[]
  readonly taken: readonly WorkloadResults[]
  /** Systems that failed, and why. */
  readonly failures: ReadonlyMap<BuildName, string>
}

export async function runRounds(
  options: PeersOptions,
  comparisons: readonly Comparison[],
  progress: Progress,
): Promise<Run> {
  const { rounds, seconds, warmUpSeconds, directory } = options
  const names = systemsOf(comparisons)
  const taken = names.flatMap((system) => emptyResultsOf(system, comparisons))
  const left = new TimeLeft(planOf(options, names.length, taken.length))
  const anchors: Baselines[] = []
  const fresh: ColdStart[] = []
  const attempts = new FailureTracker(progress)
  await using systems = new Systems((name: BuildName, place) => startSystem(name, place, options.checkouts))
  for (const name of names) {
    progress(`${name} starts and warms up for ${warmUpSeconds} s; ${left.text()}`)
    await attempts.make(name, async () => {
      await systems.start(name, { directory }, async (system) => {
        fresh.push(await warmUp(name, system, workloadsOf(name, comparisons), warmUpSeconds))
      })
    })
    left.completeStep('start')
  }
  /** Resumes each system in turn and measures all of its workloads. */
  const inOrder = async (
    order: readonly BuildName[],
    measure: (system: System, each: WorkloadResults) => Promise<void>,
  ) => {
    for (const name of order) {
      await attempts.make(name, () =>
        systems.resume(name, async (system) => {
          for (const each of taken.filter((each) => each.system === name)) {
            await settle(system, each.workload)
            await measure(system, each)
          }
        }),
      )
    }
  }
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}; ${left.text()}`)
    anchors.push(await measureBaselines({ directory, sizeBytes: COMMAND_BYTES, seconds: BASELINE_SECONDS }))
    await inOrder(orderForRound(names, round), async (system, each) => {
      const result = await measureRound(system, each.workload, seconds)
      each.rounds.push(result)
      const { perSecond, failed, failure } = result
      const refused = failure === null ? '' : `; ${failed} failed, one with: ${failure}`
      progress(`  ${each.system} ${workloadName(each.workload)}: ${perSecond.toFixed(0)} a second${refused}`)
    })
    left.completeStep('round')
  }
  // A failure from here on leaves the rounds valid.
  const failures = new Map(attempts.failures)
  if (options.skipsProfiles !== true) {
    progress(`counting system calls and profiling the leaders; ${left.text()}`)
    await inOrder(names, (system, each) => addProfiles(system, each, directory))
  }
  const hasSucceeded = ({ system }: { readonly system: BuildName }) => !failures.has(system)
  return { anchors, fresh: fresh.filter(hasSucceeded), taken: taken.filter(hasSucceeded), failures }
}

/** Counts the system calls of a workload and profiles it, in runs of their own that don't affect the rates. */
async function addProfiles(system: System, results: WorkloadResults, directory: string): Promise<void> {
  results.systemCalls = await systemCallsOf(system, results.workload)
  results.why = await profiled(system, results, directory)
  const { system: name, workload } = results
  if (workloadName(workload) === 'set-at-64') results.parts = await partsOf(system, { name, workload, directory })
}

function emptyResultsOf(system: BuildName, comparisons: readonly Comparison[]): WorkloadResults[] {
  return workloadsOf(system, comparisons).map((workload) => ({
    system,
    workload,
    rounds: [],
    systemCalls: null,
    why: null,
  }))
}

function planOf({ rounds, seconds, warmUpSeconds, skipsProfiles }: PeersOptions, systems: number, loads: number) {
  return {
    start: { parts: systems, seconds: START_SECONDS + warmUpSeconds },
    round: { parts: rounds, seconds: 4 * BASELINE_SECONDS + loads * (SETTLE_SECONDS + seconds) },
    last: { parts: skipsProfiles === true ? 0 : 1, seconds: loads * (SETTLE_SECONDS + 2 * COUNTED_SECONDS) },
  }
}

/** Isolates failures, so that one system failing minutes into a run doesn't discard the results of the others. */
class FailureTracker {
  readonly failures = new Map<BuildName, string>()
  readonly #progress: Progress

  constructor(progress: Progress) {
    this.#progress = progress
  }

  /** Runs `action` and records any failure. Skips a system that has already failed. */
  async make(name: BuildName, action: () => Promise<void>): Promise<void> {
    if (this.failures.has(name)) return
    try {
      await action()
    } catch (error) {
      if (isInterrupted()) throw error
      this.failures.set(name, errorText(error))
      this.#progress(`${name} failed and is left out from here on: ${errorText(error)}`)
    }
  }
}
