// The loads of `bench:peers --regions`, which the systems take turns with. A measurement with failed calls or an
// election is kept and reported, never repeated.
import type { RegionLoad } from '../../cluster/region-process.js'
import type { Load } from '../../measure/load.js'
import { orderForRound, type Progress } from '../../measure/rounds.js'
import type { PeersOptions } from '../options.js'
import { ProgramGroup } from '../program-group.js'
import { FAR, LEADER, MEMBERS, type MemberName, type RoundTrips, timingsOf } from './round-trips.js'
import { type RegionSystem, type RegionSystemName, startRegionSystem } from './systems.js'

export const CALLERS = 256
export const SMALL_BYTES = 256
export const LARGE_BYTES = 16_000
/** Before each lone call, and each small write beside a load. */
export const PAUSE_MS = 20
const KEYS = 1_000

export interface RegionWorkload {
  readonly type: 'lone write' | 'lone read' | 'throughput'
  readonly member: MemberName
  readonly bytes: number
}

export interface RegionMeasurement {
  readonly system: RegionSystemName
  readonly workload: RegionWorkload
  readonly load: Load
  /** The small writes beside a throughput load. */
  readonly beside?: Load | undefined
  /** Terms that began during the load, or before all members had caught up with it. */
  readonly elections: number
}

export type RegionOptions = PeersOptions & { readonly roundTrips: RoundTrips }

export const REGION_WORKLOADS: readonly RegionWorkload[] = [
  ...(['lone write', 'lone read'] as const).flatMap((type) =>
    MEMBERS.map((member) => ({ type, member, bytes: SMALL_BYTES })),
  ),
  ...[SMALL_BYTES, LARGE_BYTES].flatMap((bytes) =>
    [LEADER, FAR].map((member) => ({ type: 'throughput' as const, member, bytes })),
  ),
]

/** Resolves with all measurements, in the order of the rounds. */
export async function runRegionRounds(
  options: RegionOptions,
  names: readonly RegionSystemName[],
  progress: Progress,
): Promise<readonly RegionMeasurement[]> {
  await using group = new ProgramGroup(options.directory)
  const systems: RegionSystem[] = []
  for (const name of names) {
    progress(`starting and warming up ${name}`)
    const system = await startRegionSystem(name, group, timingsOf(options.roundTrips))
    await warmUp(system, options.warmUpSeconds)
    await system.relays.delay(options.roundTrips)
    systems.push(system)
  }
  const measurements: RegionMeasurement[] = []
  for (let round = 1; round <= options.rounds; round += 1) {
    for (const system of orderForRound(systems, round)) {
      progress(`round ${round} of ${options.rounds}: ${system.name}`)
      measurements.push(...(await takeTurn(system, options.seconds)))
    }
  }
  return measurements
}

/** Runs before the links have a delay, which would leave too few calls for V8 to optimize the code. */
async function warmUp(system: RegionSystem, seconds: number): Promise<void> {
  await catchUp(system)
  await system.ask(LEADER, { type: 'lead' })
  await system.ask(LEADER, { type: 'prepare' })
  for (const member of [LEADER, FAR]) {
    const loads = loadsOf({ type: 'throughput', member, bytes: SMALL_BYTES }, seconds)
    await system.ask(member, { type: 'run', loads })
  }
}

async function takeTurn(system: RegionSystem, seconds: number): Promise<readonly RegionMeasurement[]> {
  const measurements: RegionMeasurement[] = []
  let term: number | null = null
  for (const workload of REGION_WORKLOADS) {
    // Its lone calls take the same path as a map's.
    if (system.name === 'level' && workload.type !== 'throughput') continue
    const termBefore: number = term ?? (await restoreLeader(system))
    const loads = loadsOf(workload, seconds)
    const [load, beside] = await system.ask<[Load, Load?]>(workload.member, { type: 'run', loads })
    const elections: number = (await catchUp(system)) - termBefore
    if (workload.type === 'throughput') await system.ask(LEADER, { type: 'compact' })
    measurements.push({ system: system.name, workload, load, beside, elections })
    term = elections === 0 ? termBefore : null
  }
  return measurements
}

function loadsOf({ type, bytes }: RegionWorkload, seconds: number): readonly RegionLoad[] {
  const lone = { operation: 'write', callers: 1, seconds, bytes: SMALL_BYTES, keys: 1, pauseMs: PAUSE_MS } as const
  if (type === 'throughput') return [{ ...lone, callers: CALLERS, bytes, keys: KEYS, pauseMs: 0 }, lone]
  return type === 'lone write'
    ? [{ ...lone, seconds: seconds / 2 }]
    : [{ ...lone, operation: 'read', seconds: seconds / 4 }]
}

/** Resolves with the term in which `LEADER` leads. */
async function restoreLeader(system: RegionSystem): Promise<number> {
  await system.ask(LEADER, { type: 'lead' })
  return catchUp(system)
}

/** Keeps the backlog of one load out of the next. Resolves with the highest term. */
async function catchUp(system: RegionSystem): Promise<number> {
  const terms: number[] = []
  for (const member of MEMBERS) terms.push(await system.ask(member, { type: 'catch-up' }))
  return Math.max(...terms)
}
