// The rounds of `bench:peers --level`. One system runs at a time, and every other round runs the systems in reverse
// order.
import { setTimeout as wait } from 'node:timers/promises'
import { readUsage, usagePerOperation } from '../../measure/processes.js'
import { orderForRound, type Progress } from '../../measure/rounds.js'
import { settle } from '../one-system.js'
import type { PeersOptions } from '../options.js'
import { Systems } from '../../cluster/systems.js'
import {
  LEVEL_WORKLOADS,
  type LevelMeasurement,
  type LevelSystem,
  type LevelSystemName,
  type LevelWorkload,
  startLevelSystem,
} from './systems.js'

export interface LevelRound extends LevelMeasurement {
  /** The CPU time of all servers together, per operation; NaN if the kernel doesn't report it. */
  readonly cpuUs: number
}

export interface LevelResults {
  readonly workload: LevelWorkload
  readonly rounds: LevelRound[]
}

const MAX_ATTEMPTS = 5
/**
 * How often the servers are polled for idleness. It is longer than the interval at which a node commits its state
 * machine to disk.
 */
const POLL_MS = 200
const MAX_POLLS = 25
/**
 * Servers count as idle if they use at most this much CPU time between two polls, which allows for their heartbeats.
 */
const IDLE_US = 30_000

/** @throws Error if a system fails, or returns a wrong value */
export async function runLevelRounds(
  { rounds, seconds, warmUpSeconds, directory, keys }: PeersOptions & { readonly keys: number },
  names: readonly LevelSystemName[],
  progress: Progress,
): Promise<readonly LevelResults[]> {
  const taken = LEVEL_WORKLOADS.filter(({ system }) => names.includes(system)).map(
    (workload): LevelResults => ({ workload, rounds: [] }),
  )
  const takenOf = (name: LevelSystemName) => taken.filter(({ workload }) => workload.system === name)
  await using systems = new Systems<LevelSystemName, LevelSystem>((name) => startLevelSystem(name, { directory, keys }))
  for (const name of names) {
    progress(`${name} loads ${keys} keys and warms up`)
    await systems.start(name, { directory }, async (system) => {
      for (const { workload } of takenOf(name)) await system.measure(workload, warmUpSeconds)
      await untilIdle(system)
    })
  }
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const name of orderForRound(names, round)) {
      await systems.resume(name, async (system) => {
        const all = orderForRound(takenOf(name), round)
        // Warm up with reads, because writes would leave background work for the first measurement.
        await settle(system, { ...(all[0] as LevelResults).workload, operation: 'get' })
        for (const each of all) each.rounds.push(await measure(system, each.workload, { seconds, progress }))
      })
    }
  }
  return taken
}

/** Measures one workload, and repeats the measurement if a call failed or the leader changed. */
async function measure(
  system: LevelSystem,
  workload: LevelWorkload,
  { seconds, progress }: { readonly seconds: number; readonly progress: Progress },
): Promise<LevelRound> {
  for (let attempt = 1; ; attempt += 1) {
    const before = readUsage(system.pids)
    const result = await system.measure(workload, seconds)
    // Wait for the disk commits and compactions that the writes caused, or their CPU time would count towards the next
    // load.
    if (workload.operation === 'put') await untilIdle(system)
    const { cpuUs } = usagePerOperation(result.operations, before, readUsage(system.pids))
    if (result.failure === null) return { ...result, cpuUs: cpuUs ?? Number.NaN }
    const problem = `a measurement of ${workload.operation} on ${workload.system} failed: ${result.failure}`
    if (attempt === MAX_ATTEMPTS) throw new Error(problem)
    progress(`${problem}; it is repeated`)
    await settle(system, workload)
  }
}

async function untilIdle({ pids }: LevelSystem): Promise<void> {
  for (let polls = 0; polls < MAX_POLLS; polls += 1) {
    const before = readUsage(pids)
    await wait(POLL_MS)
    if ((usagePerOperation(1, before, readUsage(pids)).cpuUs ?? 0) <= IDLE_US) return
  }
}
