// Accounts for every job that BullMQ's queues have accepted. It compares the jobs before and after each entry: a job
// that is gone must have been removed on request, or be a finished job whose eviction is allowed and was reported.
// From state version 7, no eviction may free an id that the caller chose.
import {
  type AddedId,
  type Asked,
  type BullCommand,
  type Finish,
  isRefused,
  type JobName,
} from '../../../../dist/cluster/state/bullmq/commands.js'
import { type BullJob, hasEnded, keyOf } from '../../../../dist/cluster/state/bullmq/job.js'
import { isEvicted as hasIdOnly } from '../../../../dist/cluster/state/bullmq/own-ids.js'
import { BUDGETS_VERSION, FEATURES } from '../../../../dist/cluster/state/versions.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'
import { type CheckerWorld, evictedOf, evictionReportsOf } from './checker-world.js'

/** The keys of each parent job's children. As on Redis, such a key may refer to a later job with the same id. */
type Children = ReadonlyMap<string, readonly string[]>

export class BullLedger {
  readonly #world: CheckerWorld
  #jobs: ReadonlyMap<string, BullJob> = new Map()
  #children: Children = new Map()
  /** The keys of all jobs that the state has ever held. */
  readonly #stored = new Set<string>()

  constructor(world: CheckerWorld) {
    this.#world = world
  }

  /** Called when a producer's call has resolved with this job's id. */
  acknowledged(job: JobName): void {
    if (this.#stored.has(keyOf(job))) return
    this.#world.invariants.fail('job-accounted-for', `the BullMQ job ${keyOf(job)} was accepted, but never stored`)
  }

  /** Accounts for the BullMQ jobs that an entry added or removed. Called once for each entry, in log order. */
  applied(entry: AppliedEntry): void {
    const { command, answer, state } = entry
    const before = this.#jobs
    const children = this.#children
    const after = new Map<string, BullJob>()
    for (const { jobs } of state.parts.bullmq.store.tables.values()) {
      for (const job of jobs.values()) after.set(keyOf(job), job)
    }
    for (const [key, job] of after) if (before.get(key)?.stage !== job.stage) this.#entered(key, job)
    this.#jobs = after
    this.#children = childrenIn(state)
    const asked = command[0] === 'bullmq' && answer.type !== 'ended' ? command[2] : null
    if (asked?.type === 'add' && answer.type === 'bullmq' && Array.isArray(answer.outcome)) {
      this.#added(entry, asked, answer.outcome as AddedId[])
    }
    const isReported = evictionReportsOf(entry, 'bullmqDoneJobs')
    for (const [key, job] of before) {
      const now = after.get(key)
      const isReduced = now !== undefined && hasIdOnly(now) && !hasIdOnly(job)
      if (isReduced && isCompleted(job, asked) && isReported(job.queue)) {
        this.#world.coverage.count('data.bullmq.idOnly')
      } else if (isReduced) this.#fail(entry, `the BullMQ job ${key} was in '${job.stage}', and lost its data`)
      if (now !== undefined) continue
      const keepsId =
        state.versionInForce >= FEATURES.keptJobIds.version && (hasIdOnly(job) || job.opts.includes('jobId'))
      const request = asked === null ? null : requestThatRemoved(job, { asked, before, after, children, entry })
      const isEvicted = (): boolean =>
        state.versionInForce < BUDGETS_VERSION
          ? hasEnded(job)
          : !keepsId && isCompleted(job, asked) && isReported(job.queue)
      if (request !== null || isEvicted()) this.#world.coverage.count(`data.bullmq.gone.${request ?? 'evicted'}`)
      else this.#fail(entry, `the BullMQ job ${key} was in '${job.stage}', and is gone`)
    }
  }

  #added(entry: AppliedEntry, { jobs }: Asked<'add'>, ids: readonly AddedId[]): void {
    for (const [at, { queue, id: given = '', deduplication }] of jobs.entries()) {
      const id = ids[at] ?? given
      if (isRefused(id)) continue
      const key = keyOf({ queue, id })
      // With deduplication, the returned id may belong to an earlier job, or to a job that the same batch has replaced.
      if (deduplication !== undefined || jobs.some((job) => job.deduplication?.replaces)) {
        this.#stored.add(key)
      } else if (!this.#jobs.has(key) && evictionsOf(entry) === 0) {
        this.#fail(entry, `the BullMQ job ${key} is not there after its add`)
      }
    }
  }

  #entered(key: string, { stage }: BullJob): void {
    this.#stored.add(key)
    this.#world.coverage.count(`data.bullmq.stage.${stage}`)
  }

  #fail({ index }: AppliedEntry, problem: string): void {
    this.#world.invariants.fail('job-accounted-for', `at entry ${index} ${problem}`)
  }
}

interface Change {
  readonly asked: BullCommand
  readonly before: ReadonlyMap<string, BullJob>
  readonly after: ReadonlyMap<string, BullJob>
  readonly children: Children
  readonly entry: AppliedEntry
}

function evictionsOf(entry: AppliedEntry): number {
  return evictedOf(entry, 'bullmqDoneJobs') + evictedOf(entry, 'memory')
}

function isCompleted(job: BullJob, asked: BullCommand | null): boolean {
  return job.stage === 'completed' || (asked?.type === 'finish' && asked.stage === 'completed' && isNamed(job, asked))
}

function isNamed(job: JobName, { queue, id }: JobName): boolean {
  return job.queue === queue && job.id === id
}

/** Returns the kind of request that removed the job, or null if the command didn't ask for that. */
function requestThatRemoved(job: BullJob, change: Change): string | null {
  if (isRemovedOnRequest(job, change)) return change.asked.type === 'finish' ? 'trimmed' : change.asked.type
  if (job.stage !== 'waiting-children') return null
  // As on Redis, when `clean` or `drain` removes a job's last child, the job is removed too. Below state version 4, the
  // same holds for `removeOnComplete` and `removeOnFail`.
  const { asked, before, after, entry } = change
  const cascades =
    asked.type === 'finish' ? entry.state.versionInForce < FEATURES.bullmqFixes.version : asked.type !== 'remove'
  const hasLostChild = [...before].some(
    ([key, child]) => !after.has(key) && isRemovedOnRequest(child, change) && descendsFrom(child, job, change),
  )
  return cascades && hasLostChild ? 'withLastChild' : null
}

function isRemovedOnRequest(job: BullJob, change: Change): boolean {
  const { asked } = change
  const isInQueue = job.queue === asked.queue
  switch (asked.type) {
    case 'remove':
      return isNamed(job, asked) || (asked.withChildren && descendsFrom(job, asked, change))
    case 'prune':
      return descendsFrom(job, asked, change)
    case 'drop':
      return isInQueue && asked.places[asked.ids.indexOf(job.id)] === job.place
    case 'obliterate':
      return isInQueue
    case 'schedule':
    case 'unschedule':
      return isInQueue && job.scheduler?.[0] === asked.id && job.run === null && !hasEnded(job)
    case 'add':
      return (
        job.stage === 'delayed' &&
        asked.jobs.some(
          ({ queue, deduplication: rule }) => queue === job.queue && rule?.replaces && rule.id === job.key,
        )
      )
    case 'finish':
      return isInQueue && isTrimmed(job, asked, change)
    default:
      return false
  }
}

/** Returns whether `removeOnComplete` or `removeOnFail` asks for the job's removal. */
function isTrimmed(job: BullJob, finish: Finish & BullCommand, { after, entry }: Change): boolean {
  const { stage, keepCount, keepMs, now, id } = finish
  if (job.stage !== stage && job.id !== id) return false
  if (keepMs !== undefined && (job.id === id ? now : job.rank) <= now - keepMs) return true
  if (keepCount === undefined) return false
  if (keepCount === 0) return job.id === id
  const kept = [...after.values()].filter((other) => other.queue === job.queue && other.stage === stage)
  // Count evicted jobs as kept, because the same entry may have evicted jobs that `removeOnComplete` kept.
  return kept.length + (stage === 'completed' ? evictionsOf(entry) : 0) >= keepCount
}

function descendsFrom(job: JobName, ancestor: JobName, { children }: Change): boolean {
  // Collect the descendants in a set, because parent links can form a cycle.
  const descendants = new Set(children.get(keyOf(ancestor)))
  for (const key of descendants) for (const child of children.get(key) ?? []) descendants.add(child)
  return descendants.has(keyOf(job))
}

function childrenIn({ parts }: AppliedEntry['state']): Children {
  const children = new Map<string, readonly string[]>()
  for (const { name: queue, families } of parts.bullmq.store.tables.values()) {
    for (const [id, family] of families) {
      children.set(
        keyOf({ queue, id }),
        Object.values(family).flatMap((kind) => [...kind.keys()]),
      )
    }
  }
  return children
}
