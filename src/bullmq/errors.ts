// Errors in the format that BullMQ applications expect. BullMQ's error classes aren't imported: BullMQ and its users
// match on names, codes and messages.
import type { StateLimits } from '../cluster/state/budgets.js'
import { type BullBudget, isRefused, type Refusal, type Refused } from '../cluster/state/bullmq/commands.js'
import { BULL_LIMITS } from '../cluster/state/bullmq/limits.js'
import type { Store } from '../cluster/state/bullmq/store.js'
import { RaftError } from '../base/errors.js'

const ID_ADVICE =
  "A jobId is kept until its job is removed, so that the job runs once: call queue.clean(0, 0, 'completed'), and set removeOnComplete. Or raise the limit on every process"

export interface Call {
  /** BullMQ's name for the operation. */
  readonly call: string
  readonly id?: string | undefined
  /** The state that the job was required to be in. */
  readonly stage?: string | undefined
  readonly parentKey?: string | undefined
  /** Supplies the current usage and limits, so that the error for a full budget can include them. */
  readonly link?: { readonly store: Store; readonly limits: StateLimits }
}

/**
 * Returns the outcome, or throws if it is a refusal.
 * @throws Error with BullMQ's code, or RaftError RAFT_OVERLOADED if a limit was reached
 */
export function accepted<T>(outcome: T | Refused, call: Call): T {
  if (isRefused(outcome)) throw errorOf(outcome.refused, call)
  return outcome
}

export function errorOf(
  refusal: Refusal,
  { call, id, stage, parentKey, link }: Call,
): Error & { readonly code?: unknown } {
  const coded = (code: number, text: string): Error => Object.assign(new Error(`${text}. ${call}`), { code })
  switch (refusal) {
    case 'noJob':
      return coded(-1, `Missing key for job ${id}`)
    case 'noLock':
    case 'noClient':
      return coded(-2, `Missing lock for job ${id}`)
    case 'otherStage':
      return coded(-3, `Job ${id} is not in the ${stage} state`)
    case 'openChildren':
      return coded(-4, `Job ${id} has pending dependencies`)
    case 'noParent':
      return coded(-5, `Missing key for parent job ${parentKey}`)
    case 'otherLock':
      return Object.assign(new Error(`Lock mismatch for job ${id}. Cmd ${call} from ${stage}`), { code: -6 })
    case 'otherParent':
      return coded(-7, `The parent job ${parentKey} cannot be replaced`)
    case 'ofScheduler':
      return coded(-8, `Job ${id} belongs to a job scheduler and cannot be removed directly`)
    case 'failedChildren': {
      const error = coded(-9, `Cannot complete job ${id} because it has at least one failed child`)
      return Object.assign(error, { name: 'UnrecoverableError' })
    }
    case 'idTaken':
      return coded(-10, 'Cannot create job scheduler iteration - job ID already exists')
    case 'slotsTaken':
      return coded(-11, 'Cannot create job scheduler iteration - current and next time slots already have jobs')
    case 'notPaused':
      return new Error('Cannot obliterate non-paused queue')
    case 'hasActive':
      return new Error('Cannot obliterate queue with active jobs')
    case 'evicted':
      return new Error(`Job ${id} can't be retried, because its data was evicted: remove it, and add it again`)
    case 'ids':
      return new RaftError('RAFT_OVERLOADED', idsMessageOf(link), { retryable: false })
    case 'jobs':
    case 'jobBytes':
    case 'memory':
      return new RaftError('RAFT_OVERLOADED', budgetMessageOf(refusal, link), { retryable: false })
    default:
      return new RaftError('RAFT_OVERLOADED', LIMIT_MESSAGES[refusal], { retryable: false })
  }
}

function idsMessageOf(link: Call['link']): string {
  const limit = `limits.doneJobBytes${link === undefined ? '' : ` (${link.limits.doneJobBytes})`}`
  let most = { name: '', size: 0 }
  for (const { name, ids } of link?.store.tables.values() ?? []) {
    if (ids.size > most.size) most = { name, size: ids.size }
  }
  const holder = most.size === 0 ? '' : `, and '${most.name}' has the most`
  return `the ids of completed BullMQ jobs fill ${limit}${holder}. ${ID_ADVICE}`
}

function budgetMessageOf(budget: Exclude<BullBudget, 'ids'>, link: Call['link']): string {
  const name = budget === 'memory' ? 'memoryBytes' : budget
  const limit = `limits.${name}${link === undefined ? '' : ` (${link.limits[name]})`}`
  const cause =
    budget === 'memory'
      ? `the state of the cluster is too close to ${limit} for this BullMQ queue to grow`
      : `the unfinished and failed jobs of the BullMQ queues would exceed ${limit}`
  let most = { name: '', count: 0 }
  for (const { name, stages } of link?.store.tables.values() ?? []) {
    if (stages.failed.size > most.count) most = { name, count: stages.failed.size }
  }
  const failed = most.count === 0 ? '' : `; '${most.name}' has ${most.count}`
  const ids = budget === 'memory' && link !== undefined && link.store.ids.size > 0 ? `. ${ID_ADVICE}` : ''
  return (
    `${cause}: try later, or start more workers. Failed jobs are never evicted${failed}. ` +
    `Delete them with queue.clean(0, 0, 'failed'), run them again with queue.retryJobs(), or set removeOnFail${ids}`
  )
}

const LIMIT_MESSAGES = {
  queues: `there are ${BULL_LIMITS.queues} BullMQ queues already: obliterate those that you no longer need`,
  clients: `there are ${BULL_LIMITS.clients} instances of Worker and QueueEvents already: close some`,
  schedulers: `there are ${BULL_LIMITS.schedulers} job schedulers already: remove some`,
  openJobs: `${BULL_LIMITS.openJobs} jobs are unfinished across all BullMQ queues: try later, or start more workers`,
  openSize: `the unfinished jobs across all BullMQ queues take ${BULL_LIMITS.openSize} characters: try later, or start more workers`,
  metaSize: `the settings of a queue may take ${BULL_LIMITS.metaSize} characters: keep such data in a map of the cluster`,
} as const
