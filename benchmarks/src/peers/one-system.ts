// The measurements of one system, taken while the others are paused.
import { mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { errorText } from '../base/error-text.js'
import { busyText, type ProcessUsage, readUsage, usagePerOperation } from '../measure/processes.js'
import { profileSummary, readProfile } from '../measure/profile.js'
import { median } from '../measure/samples.js'
import { countSystemCalls } from '../measure/system-calls.js'
import type { Table } from '../report/report.js'
import { type BuildName, type Workload, workloadName } from './comparisons.js'
import { type Measurement, NODES, type System } from './system.js'

/** Length of the cold-start measurement. */
const COLD_START_SECONDS = 5
/**
 * The cold-start load runs in slices of this length, because redis-benchmark counts requests and its rate has to be
 * calibrated.
 */
const PART_SECONDS = 1
/** Duration of the system call count and of the CPU profile, for each workload. */
export const COUNTED_SECONDS = 1

/** Duration of the unmeasured load before each measurement. */
export const SETTLE_SECONDS = 0.4
/** Maximum number of retries while a system rejects the load during an election. */
const MAX_RETRIES = 30
const RETRY_MS = 100

/** A measurement, plus the resources that the system's processes used per operation. */
export interface Round extends Measurement {
  readonly used: ProcessUsage
}

export interface WorkloadResults {
  readonly system: BuildName
  readonly workload: Workload
  readonly rounds: Round[]
  /** System calls per operation; null if they can't be counted. */
  systemCalls: number | null
  /** Summary of the leader's CPU profile; null for third-party systems. */
  why: string | null
  /** CPU cost by component. Set for only one workload of one system. */
  parts?: Table | null
}

/** A system's cold-start performance, in its first seconds under load. */
export interface ColdStart {
  readonly system: BuildName
  readonly workload: Workload
  readonly perSecond: number
  readonly used: ProcessUsage
}

/** Profiles the leader under load and resolves with a summary. The profile is saved under `directory`. */
export async function profiled(system: System, { system: name, workload, rounds }: WorkloadResults, directory: string) {
  if (system.profile === undefined) return null
  const file = resolve(directory, 'profiles', `${name}-${workloadName(workload)}.cpuprofile`)
  mkdirSync(dirname(file), { recursive: true })
  await system.profile(null)
  await system.measure(workload, COUNTED_SECONDS)
  await system.profile(file)
  const processors = median(rounds.map(({ perSecond, used }) => (perSecond * (used.cpuUs ?? Number.NaN)) / 1e6))
  const summary = profileSummary(readProfile(file))
  return Number.isNaN(processors) ? summary : `${busyText(NODES, processors)}; ${summary}`
}

export async function systemCallsOf(system: System, workload: Workload): Promise<number | null> {
  let operations = 0
  const calls = await countSystemCalls(system.pids, async () => {
    operations = (await system.measure(workload, COUNTED_SECONDS)).operations
  })
  return calls === null ? null : calls / operations
}

/** Warms up the system and measures its first seconds. Starts with writes, so that reads have data. */
export async function warmUp(
  name: BuildName,
  system: System,
  workloads: readonly Workload[],
  seconds: number,
): Promise<ColdStart> {
  const operation = workloads.some((each) => each.operation === 'propose') ? 'propose' : 'set'
  const workload: Workload = { operation, callers: 64, pipeline: 1 }
  const freshSeconds = Math.min(COLD_START_SECONDS, seconds)
  const began = performance.now()
  const before = readUsage(system.pids)
  const end = began + freshSeconds * 1_000
  let operations = 0
  for (let now = began; now < end; now = performance.now()) {
    operations += (await system.measure(workload, Math.min(PART_SECONDS, (end - now) / 1_000))).operations
  }
  const perSecond = (operations / (performance.now() - began)) * 1_000
  const used = usagePerOperation(operations, before, readUsage(system.pids))
  const share = (seconds - freshSeconds) / workloads.length
  if (share > 0) for (const each of workloads) await system.measure(each, share)
  return { system: name, workload, perSecond, used }
}

/**
 * Runs an unmeasured load until it completes without failures. After a pause, a system may hold an election because its
 * leader appears to have timed out, and its CPU caches are cold.
 */
export async function settle<W>(system: System<W>, workload: W): Promise<void> {
  for (let refusals = 0; ; refusals += 1) {
    const failure = await system.measure(workload, SETTLE_SECONDS).then((result) => result.failure, errorText)
    if (failure === null) return
    if (refusals === MAX_RETRIES) throw new Error(`it refuses its load after a pause: ${failure}`)
    await wait(RETRY_MS)
  }
}

export async function measureRound(system: System, workload: Workload, seconds: number): Promise<Round> {
  const before = readUsage(system.pids)
  const result = await system.measure(workload, seconds)
  return { ...result, used: usagePerOperation(result.operations, before, readUsage(system.pids)) }
}
