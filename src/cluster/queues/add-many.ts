// Implements `queue.addMany`: validates all jobs, and then adds them in consecutive atomic batches. Other writes can
// run between batches, and a failure leaves only the first jobs of the list in the queue.
import { isRaftError, RaftError } from '../../base/errors.js'
import { TimeSlices } from '../../node/platform/time-slices.js'
import { isOptions, refuse, show } from '../../base/option-checks.js'
import type { AddCommand } from '../state/queues/commands.js'
import { proposeWrite } from '../write.js'
import { addCommandOf, NO_OPTIONS } from './checks.js'
import type { ClusterQueues } from './cluster-queues.js'
import type { AddedJob } from './types.js'

const BATCH_JOBS = 1_000
const BATCH_BYTES: number = 256 * 1024
/**
 * The most jobs and bytes that a queue can hold. Checking them also stops `addMany` from reading an endless iterable.
 */
const MAX_JOBS = 1_000_000
const MAX_BYTES: number = 256 * 1024 * 1024

/** Validates the jobs and adds them to the queue in batches. @throws RaftError, the same as `Queue.addMany` */
export async function addMany(queues: ClusterQueues, queue: string, given: unknown): Promise<AddedJob<unknown>[]> {
  const commands = await commandsOf(queues, queue, given)
  const added: AddedJob<unknown>[] = []
  let maxJobs = BATCH_JOBS
  while (added.length < commands.length) {
    const jobs = batchOf(commands.slice(added.length, added.length + maxJobs))
    try {
      added.push(...((await proposeWrite(queues, { changes: [], jobs })) ?? []))
    } catch (error) {
      // Retry with half as many jobs, because `limits.commandBytes` may be smaller than the batch.
      if (!isRaftError(error, 'RAFT_TOO_LARGE') || jobs.length === 1) throw partialError(error, added, commands.length)
      maxJobs = jobs.length >> 1
    }
  }
  return added
}

async function commandsOf({ link }: ClusterQueues, queue: string, given: unknown): Promise<readonly AddCommand[]> {
  if (typeof given !== 'object' || given === null || !(Symbol.iterator in given)) {
    refuse(`the jobs are ${show(given)}: use an array such as [{ data }, { data, id }]`)
  }
  const commands: AddCommand[] = []
  const slices = new TimeSlices(link.engine.clock)
  let bytes = 0
  // Copy the array, because the caller may change it while this loop yields to the event loop.
  for (const job of (Array.isArray(given) ? [...given] : given) as Iterable<unknown>) {
    const command = commandOf(queue, job, commands.length)
    bytes += command.data.length
    if (commands.push(command) > MAX_JOBS || bytes > MAX_BYTES) {
      const text = `a queue holds at most ${MAX_JOBS} jobs and ${MAX_BYTES} bytes: add the rest when workers have caught up`
      throw new RaftError('RAFT_TOO_LARGE', `${text}. Nothing was added`)
    }
    if (slices.isOver()) await slices.next()
  }
  return commands
}

function commandOf(queue: string, job: unknown, position: number): AddCommand {
  try {
    if (!isOptions(job) || !('data' in job)) refuse(`it is ${show(job)} without data: write { data, ...options }`)
    const { data, ...options } = job
    if ('name' in options || 'opts' in options) {
      refuse('it has a name or opts, as in BullMQ: write { data, ...options }')
    }
    return addCommandOf(queue, data, Object.keys(options).length === 0 ? NO_OPTIONS : options)
  } catch (error) {
    throw isRaftError(error) ? new RaftError(error.code, `job ${position}: ${error.message}. Nothing was added`) : error
  }
}

function batchOf(commands: readonly AddCommand[]): readonly AddCommand[] {
  let bytes = 0
  const end = commands.findIndex(({ data, id = '', group = '', key = '' }, at) => {
    bytes += data.length + id.length + group.length + key.length
    return at > 0 && bytes > BATCH_BYTES
  })
  return end < 0 ? commands : commands.slice(0, end)
}

/**
 * Returns the error for an `addMany` that failed partway. Its outcome is `unknown`, because repeating the call could
 * duplicate jobs.
 */
function partialError(error: unknown, added: readonly AddedJob<unknown>[], total: number): unknown {
  if (!isRaftError(error) || added.length === 0) return error
  const further = error.outcome === 'unknown' ? `, and perhaps up to ${BATCH_JOBS} more` : ''
  const text = `the first ${added.length} of ${total} jobs were added${further}: ${error.message}`
  return new RaftError(error.code, text, { outcome: 'unknown', cause: error.cause })
}
