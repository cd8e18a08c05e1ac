// Translates the deprecated API names of `helios-raft/cluster`, so that the rest of the code uses only the current ones.
import { type Rename, renameOptions } from '../base/renamed-options.js'
import type { QueueSummary, Worker } from './queues/types.js'
import type { Grant, Health, RoleHandle } from './types.js'

/** @deprecated Use `Grant`. */
export type Held = Grant
/** @deprecated Use `RoleHandle`. */
export type Standing = RoleHandle
/** @deprecated Use `Worker`. */
export type Working = Worker
/** @deprecated Use `T[]`. */
export type FrozenArray<T> = T[]

const LEADERSHIPS = new Map([
  ['rather', 'prefer'],
  ['seldom', 'avoid'],
])

type Call = 'openCluster' | 'set' | 'add' | 'work' | 'store'

const RENAMES: Readonly<Record<Call, readonly Rename[]>> = {
  openCluster: [{ from: 'leads', to: 'leadership', values: LEADERSHIPS }],
  set: [{ from: 'whileAlive', to: 'ephemeral' }],
  add: [{ from: 'inMs', to: 'delayMs' }],
  work: [
    { from: 'atOnce', to: 'concurrency' },
    { from: 'atOnceInAll', to: 'globalConcurrency' },
    { from: 'atOncePerGroup', to: 'groupConcurrency' },
  ],
  store: [{ from: 'alone', to: 'failOpen' }],
}

/**
 * Returns the options of a call with the current names only.
 * @throws RaftError RAFT_INVALID_OPTION if an option is given under both names with different values
 */
export function currentOptions<Options>(call: Call, given: Options): Options {
  return renameOptions(given, RENAMES[call])
}

/** `Health` with its current names only. */
export type CurrentHealth = Omit<Health, 'bears'> & { readonly faultTolerance: number }

export function withDeprecatedHealth(health: CurrentHealth): Health {
  return { ...health, bears: health.faultTolerance }
}

export function withDeprecatedSummary(
  summary: Required<Omit<QueueSummary, 'room' | 'skippedRuns' | 'schedules'>>,
): QueueSummary {
  return { ...summary, room: summary.capacity }
}
