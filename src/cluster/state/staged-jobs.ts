// Adds a BullMQ flow that is too large for one command. The process uploads the encoded jobs in parts, and a final
// command adds them all, so the flow stays atomic. The parts are stored as ephemeral map keys, so that they count
// toward a budget, are included in snapshots, and are deleted if their process dies.
import { msgpackCodec } from '../../codec/msgpack.js'
import type { NewJob } from './bullmq/commands.js'
import { BULL_LIMITS } from './bullmq/limits.js'
import { isListOfBullJobs } from './command-schema.js'
import type { Maps } from './maps/maps.js'
import { joined } from '../../base/values.js'

/** The name of the map that holds uploaded parts of flows: the empty string, which applications can't use as a name. */
export const STAGING_MAP = ''

/**
 * Removes a flow's uploaded parts from the map, and returns the decoded jobs; null if a part is missing or the jobs are
 * malformed.
 */
export function takeStagedJobs(maps: Maps, keys: readonly string[]): readonly NewJob[] | null {
  const parts = keys.map((key) => maps.take(STAGING_MAP, key)).filter((part) => part !== undefined)
  const size = parts.reduce((sum, { length }) => sum + length, 0)
  if (parts.length < keys.length || size > BULL_LIMITS.flowBytes) return null
  try {
    const jobs: unknown = msgpackCodec.decode(joined(parts))
    return isListOfBullJobs(jobs) && jobs.length <= BULL_LIMITS.flowJobs ? jobs : null
  } catch {
    return null
  }
}
