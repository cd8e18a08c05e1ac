// Runs the tasks of one process on the process's virtual clock. The tasks end when the process dies, because a dead
// process receives no events.
import type { Engine } from '../../../../dist/cluster/engine/engine.js'
import type { LocalCluster } from '../../../../dist/cluster/local-cluster.js'
import { isRaftError, textOf } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import type { DataCheckers } from './data-checkers.js'

/** The context that the workloads of one running process share. */
export interface DataProcess {
  readonly world: Pick<LayerCluster, 'coverage' | 'invariants'>
  readonly cluster: LocalCluster
  readonly engine: Engine
  readonly checkers: DataCheckers
  readonly random: SimulationRandom
  /** Whether the fault phase has ended, after which only workers continue. */
  readonly isOver: () => boolean
}

export function pause({ engine: { clock } }: DataProcess, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.schedule(clock.now() + ms, resolve))
}

/** Simulates a job's work. A few jobs take longer than a lease or a BullMQ lock. */
export async function work(process: DataProcess): Promise<void> {
  const { random, engine, isOver } = process
  if (!isOver()) await pause(process, random.between(0, engine.aliveMs * random.pick([0.02, 0.02, 0.1, 0.1, 0.3, 2])))
}

/**
 * Repeats an action at random intervals until the fault phase ends. On average, it runs `perLease` times per `aliveMs`.
 */
export async function repeat(
  process: DataProcess,
  { what, perLease }: { readonly what: string; readonly perLease: number },
  act: () => Promise<unknown>,
): Promise<void> {
  const { random, engine, isOver } = process
  for (;;) {
    await pause(process, random.between(0, (2 * engine.aliveMs) / perLease))
    if (isOver() || engine.liveness.isClosed) return
    await attempt(process, what, act)
  }
}

/** Returns the call's result, or undefined if it failed. An error that the library doesn't document is a violation. */
export async function attempt<T>(process: DataProcess, what: string, call: () => Promise<T>): Promise<T | undefined> {
  const { coverage, invariants } = process.world
  try {
    return await call()
  } catch (error) {
    if (isRaftError(error) && error.code !== 'RAFT_INVALID_OPTION') coverage.count(`data.${what}.${error.code}`)
    else if (isBullmqError(error)) coverage.count(`data.${what}.declined`)
    else invariants.fail('call-error', `${process.engine.node.id}: ${what} rejected with ${textOf(error)}`)
    return undefined
  }
}

/**
 * Returns whether an error comes from BullMQ. BullMQ's errors have a numeric `code` from its Lua scripts. The exception
 * is the error that `obliterate` throws if another process has resumed the queue.
 */
function isBullmqError(error: unknown): boolean {
  if (textOf(error) === 'Cannot obliterate non-paused queue') return true
  return typeof (error as { readonly code?: unknown } | null)?.code === 'number'
}
