// The measurements of one system, taken while the others are paused.
import { mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { errorText } from '../base/error-text.js'
import { busyText, type Used, usedBy, usedFor } from '../measure/processes.js'
import { profileSummary, readProfile } from '../measure/profile.js'
import { median } from '../measure/samples.js'
import { countSystemCalls } from '../measure/system-calls.js'
import type { Table } from '../report/report.js'
import { type SystemName, type Workload, workloadName } from './comparisons.js'
import { type Measurement, NODES, type System } from './system.js'

/** What a fresh system does is measured for so long. */
const FRESH_SECONDS = 5
/** The load on a fresh system comes in parts, because one of the tools has to learn how many requests a second takes. */
const PART_SECONDS = 1
/** How long system calls are counted, and how long a profile is taken, with each load. */
export const COUNTED_SECONDS = 1

/** How long a load lasts before it is measured. */
export const SETTLE_SECONDS = 0.4
/** A system that elects a leader refuses its load so many times at most. */
const MOST_REFUSALS = 30
const REFUSED_MS = 100

/** With what an operation took of the system's processes. */
export interface Round extends Measurement {
  readonly used: Used
}

export interface Taken {
  readonly system: SystemName
  readonly workload: Workload
  readonly rounds: Round[]
  /** Of an operation; null if they can't be counted. */
  systemCalls: number | null
  /** Where the time of the leader goes; null for a system that isn't ours. */
  why: string | null
  /** What each part costs; only for one load of one system. */
  parts?: Table | null
}

/** What a system did in its first seconds under load. */
export interface Fresh {
  readonly system: SystemName
  readonly workload: Workload
  readonly perSecond: number
  readonly used: Used
}

/** Resolves with what the profile says, which is kept in the directory. */
export async function profiled(system: System, { system: name, workload, rounds }: Taken, directory: string) {
  if (system.profile === undefined) return null
  const file = resolve(directory, 'profiles', `${name}-${workloadName(workload)}.cpuprofile`)
  mkdirSync(dirname(file), { recursive: true })
  await system.profile(null)
  await system.measure(workload, COUNTED_SECONDS)
  await system.profile(file)
  const processors = median(rounds.map(({ perSecond, used }) => (perSecond * (used.cpuUs ?? Number.NaN)) / 1e6))
  const said = profileSummary(readProfile(file))
  return Number.isNaN(processors) ? said : `${busyText(NODES, processors)}; ${said}`
}

export async function systemCallsOf(system: System, workload: Workload): Promise<number | null> {
  let operations = 0
  const calls = await countSystemCalls(system.pids, async () => {
    operations = (await system.measure(workload, COUNTED_SECONDS)).operations
  })
  return calls === null ? null : calls / operations
}

/** Begins with writes, so that there is something to read. The load of the first seconds is measured. */
export async function warmUp(
  name: SystemName,
  system: System,
  workloads: readonly Workload[],
  seconds: number,
): Promise<Fresh> {
  const operation = workloads.some((each) => each.operation === 'propose') ? 'propose' : 'set'
  const workload: Workload = { operation, callers: 64, pipeline: 1 }
  const freshSeconds = Math.min(FRESH_SECONDS, seconds)
  const [began, before] = [performance.now(), usedBy(system.pids)]
  const end = began + freshSeconds * 1_000
  let operations = 0
  for (let now = began; now < end; now = performance.now())
    operations += (await system.measure(workload, Math.min(PART_SECONDS, (end - now) / 1_000))).operations
  const perSecond = (operations / (performance.now() - began)) * 1_000
  const used = usedFor(operations, before, usedBy(system.pids))
  const share = (seconds - freshSeconds) / workloads.length
  if (share > 0) for (const each of workloads) await system.measure(each, share)
  return { system: name, workload, perSecond, used }
}

/**
 * Load that isn't measured, until all of it is answered. To a system that resumes after a pause, its leader seems to have been silent,
 * so it may elect another one; and its code and data are no longer in the caches.
 */
export async function settle(system: System, workload: Workload): Promise<void> {
  for (let refusals = 0; ; refusals += 1) {
    const failure = await system.measure(workload, SETTLE_SECONDS).then((result) => result.failure, errorText)
    if (failure === null) return
    if (refusals === MOST_REFUSALS) throw new Error(`it refuses its load after a pause: ${failure}`)
    await wait(REFUSED_MS)
  }
}

export async function measureRound(system: System, workload: Workload, seconds: number): Promise<Round> {
  const before = usedBy(system.pids)
  const result = await system.measure(workload, seconds)
  return { ...result, used: usedFor(result.operations, before, usedBy(system.pids)) }
}
