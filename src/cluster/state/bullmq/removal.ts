// Removes a job with its descendants, a batch of jobs, or a whole queue. Flows are traversed iteratively, because the
// depth at which the stack overflows differs between nodes.
import type { Steps } from '../steps.js'
import { type Asked, type Outcome, STAGES } from './commands.js'
import { freeKey } from './deduplication.js'
import { detach, familyOf, freeParent } from './flows.js'
import { type BullJob, hasEnded } from './job.js'
import { BULL_LIMITS } from './limits.js'
import { pushWaiting } from './moves.js'
import type { Store } from './store.js'
import { type BullTable, type Kind, KINDS, NEW_HEAD } from './table.js'

export function* remove(store: Store, job: BullJob | undefined, withChildren: boolean): Steps<Outcome> {
  if (job === undefined) return 1
  if (store.touch(job.queue).isScheduled(job)) return { refused: 'ofScheduler' }
  if (treeOf(store, job, withChildren ? ['unprocessed'] : []).some(isLocked)) return 0
  yield* removeTree(store, treeOf(store, job, withChildren ? KINDS : []))
  return 1
}

/** Removes a job's unprocessed descendants, except running or failed jobs and their subtrees. */
export function* prune(store: Store, job: BullJob | undefined): Steps<number> {
  if (job === undefined) return 0
  const tree = treeOf(store, job, ['unprocessed'], (child) => !isLocked(child) && child.stage !== 'failed').slice(1)
  yield* removeTree(store, tree)
  return tree.length
}

export function detachFromParent(store: Store, job: BullJob | undefined): Outcome {
  if (job === undefined) return { refused: 'noJob' }
  if (store.job(job.parent) === undefined) return { refused: 'noParent' }
  if (!leaveParent(store, job)) return 0
  store.put(store.job(job) ?? job, { parent: null })
  return 1
}

export function dropChosen(store: Store, table: BullTable, { ids, places }: Asked<'drop'>): readonly number[] {
  return ids.flatMap((id, at) => {
    const job = table.jobs.get(id)
    if (job === undefined || job.place !== places[at] || isLocked(job)) return at
    // From state version 4, a scheduler's last job can be cleaned once it has finished, as on Redis.
    if (table.isScheduled(job) && !(store.hasFixes && hasEnded(job))) return at
    drop(store, job)
    return []
  })
}

/** Removes one batch of a paused queue's contents. Returns 1 if more remains. */
export function obliterate(store: Store, table: BullTable, isForced: boolean): Outcome {
  if (!table.isPaused) return { refused: 'notPaused' }
  if (table.stages.active.size > 0 && !isForced) return { refused: 'hasActive' }
  let left: number = BULL_LIMITS.atOnce
  for (const stage of STAGES) {
    const jobs = table.stages[stage]
    for (; left > 0 && jobs.first !== undefined; left--) drop(store, jobs.first)
  }
  for (const id of table.schedulers.keys()) {
    if (left-- <= 0) return 1
    store.setScheduler(table, id, null)
  }
  for (const key of table.keys.keys()) {
    if (left-- <= 0) return 1
    store.setKey(table, key, null)
  }
  if (table.jobs.size > 0) return 1
  store.setHead(table, NEW_HEAD)
  store.events.trim(table.name, 0)
  return 0
}

/**
 * Removes a job without emitting an event. If its parent job was waiting only for this child, the parent is removed too
 * when both are in the same queue, and becomes ready to run when they aren't.
 */
export function drop(store: Store, first: BullJob, { keepsKey = false }: { readonly keepsKey?: boolean } = {}): void {
  for (let job: BullJob | undefined = first; job !== undefined;) {
    const wasOpen = detach(store, job)
    if (job !== first || !keepsKey) freeKey(store, job)
    store.remove(job)
    const parent: BullJob | undefined = wasOpen ? freeParent(store, job.parent) : undefined
    if (parent !== undefined && parent.queue !== first.queue) return release(store, parent)
    job = parent
  }
}

/**
 * Removes a finished job without emitting an event. If it is a failed child, its parent job stops waiting for it to be
 * retried.
 */
export function removeFinished(store: Store, job: BullJob): void {
  leaveParent(store, job)
  store.remove(job)
}

function leaveParent(store: Store, job: BullJob): boolean {
  if (!detach(store, job)) return false
  const parent = freeParent(store, job.parent)
  if (parent === undefined) return true
  release(store, parent)
  store.emitOf(parent, 'waiting', 'prev', 'waiting-children')
  return true
}

/**
 * Makes a parent runnable after its last child was removed. From state version 4 the parent's priority is ignored, as
 * on Redis.
 */
function release(store: Store, parent: BullJob): void {
  if (store.hasFixes) store.put(parent, { stage: 'wait', rank: 0, place: -store.number() })
  else pushWaiting(store, parent, true)
}

function isLocked({ run }: BullJob): boolean {
  return run?.isLocked === true
}

/** Returns the job and its descendants, without duplicates, each after its parent. */
function treeOf(
  store: Store,
  root: BullJob,
  kinds: readonly Kind[],
  counts = (_: BullJob) => true,
): readonly BullJob[] {
  const tree = new Set([root])
  for (const job of tree) {
    const family = familyOf(store, job)
    for (const name of kinds.flatMap((kind) => [...(family?.[kind].values() ?? [])])) {
      const child = store.job(name)
      if (child !== undefined && counts(child)) tree.add(child)
    }
  }
  return [...tree]
}

/** Removes the jobs of a tree, children first. */
function* removeTree(store: Store, tree: readonly BullJob[]): Steps<void> {
  for (const name of tree.toReversed()) {
    const job = store.job(name)
    if (job === undefined) continue
    freeKey(store, job)
    removeFinished(store, job)
    store.emitOf(job, 'removed', 'prev', job.stage)
    yield
  }
}
