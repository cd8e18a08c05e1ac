// A BullMQ flow that doesn't fit one command. Its process uploads the encoded jobs in parts, and one last command adds them
// all, so the flow stays atomic. The parts are ephemeral keys of a map, which gives them a budget, a place in snapshots,
// and an end if their process dies.
import { msgpackCodec } from '../../codec/msgpack.js'
import type { NewJob } from './bullmq/commands.js'
import { BULL_LIMITS } from './bullmq/limits.js'
import { isListOfBullJobs } from './command-schema.js'
import type { Maps } from './maps/maps.js'

/** Applications can't use the empty name. */
export const STAGING_MAP = ''

/** Removes the parts, and returns their jobs; null if a part is missing or the jobs are malformed. */
export function takeStagedJobs(maps: Maps, keys: readonly string[]): readonly NewJob[] | null {
  const parts = keys.map((key) => maps.take(STAGING_MAP, key)).filter((part) => part !== undefined)
  const size = parts.reduce((sum, { length }) => sum + length, 0)
  if (parts.length < keys.length || size > BULL_LIMITS.flowBytes) return null
  const whole = new Uint8Array(size)
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  try {
    const jobs: unknown = msgpackCodec.decode(whole)
    return isListOfBullJobs(jobs) && jobs.length <= BULL_LIMITS.flowJobs ? jobs : null
  } catch {
    return null
  }
}
