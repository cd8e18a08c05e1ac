// Parent-child flows, possibly across queues: what a parent records about each child, and when it stops waiting for
// them.
import { limitOfResult } from './capacity.js'
import { type JobName, RESULT_NOT_STORED } from './commands.js'
import { type BullJob, changed, keyOf } from './job.js'
import { RECORD_SIZE } from './limits.js'
import { toDelayed, toWaiting } from './moves.js'
import type { Store } from './store.js'
import { type BullTable, type Child, type Family, type Kind, KINDS } from './table.js'

export function familyOf(store: Store, { queue, id }: JobName): Family | undefined {
  return store.tables.get(queue)?.families.get(id)
}

export function countOf(store: Store, parent: JobName, kind: Kind): number {
  return familyOf(store, parent)?.[kind].size ?? 0
}

/**
 * Returns the status (unprocessed, processed, ignored or failed) that the parent job has recorded for this child, or
 * undefined if there is none.
 */
export function kindOf(store: Store, child: BullJob): Kind | undefined {
  const family = child.parent === null ? undefined : familyOf(store, child.parent)
  if (family === undefined) return undefined
  const key = keyOf(child)
  return KINDS.find((kind) => family[kind].has(key))
}

/**
 * Records a child job's status (unprocessed, processed, ignored or failed) with its parent job. Null removes the
 * parent's record of the child.
 */
export function list(store: Store, child: BullJob, kind: Kind | null, value = ''): void {
  const parent = store.job(child.parent)
  if (parent === undefined) return
  const family = ensureFamily(store.touch(parent.queue), parent.id)
  const key = keyOf(child)
  let familySize = parent.familySize - unlist(family, key)
  if (kind !== null) family[kind].set(key, { queue: child.queue, id: child.id, value })
  familySize += kind === null ? 0 : sizeOfRecord(key) + value.length
  if (familySize === 0) store.touch(parent.queue).families.delete(parent.id)
  store.put(parent, { familySize })
}

/**
 * Records children of one parent as unprocessed. It has the same result as `list` for each, but stores the parent only
 * once.
 */
export function listUnprocessed(store: Store, children: readonly BullJob[]): void {
  const parent = store.job(children[0]?.parent ?? null)
  if (parent === undefined) return
  const family = ensureFamily(store.touch(parent.queue), parent.id)
  let { familySize } = parent
  for (const child of children) {
    const key = keyOf(child)
    familySize += sizeOfRecord(key) - unlist(family, key)
    family.unprocessed.set(key, { queue: child.queue, id: child.id, value: '' })
  }
  // The digest includes the number of changes to each job.
  store.put(changed(parent, { revision: parent.revision + children.length - 1 }), { familySize })
}

export function ensureFamily({ families }: BullTable, id: string): Family {
  let family = families.get(id)
  if (family === undefined) {
    family = Object.fromEntries(KINDS.map((kind) => [kind, new Map<string, Child>()])) as Family
    families.set(id, family)
  }
  return family
}

export function childCompleted(store: Store, child: BullJob, result: string): void {
  if (kindOf(store, child) !== 'unprocessed') return
  // Before state version 4 the result always fits here, because a child whose result is too large isn't allowed to
  // complete.
  const isStored = !store.hasBudgets || fits(store, child, result)
  list(store, child, 'processed', isStored ? result : RESULT_NOT_STORED)
  wakeIfFree(store, child.parent)
}

export function childFailed(store: Store, child: BullJob, reason: string): void {
  const onFailure = child.parent?.onFailure ?? 'waits'
  if (onFailure === 'waits' || kindOf(store, child) !== 'unprocessed') return
  if (onFailure === 'fails') {
    list(store, child, 'failed')
  } else {
    list(
      store,
      child,
      onFailure === 'forgets' ? null : 'ignored',
      onFailure === 'forgets' || fits(store, child, reason) ? reason : '',
    )
  }
  const parent = store.job(child.parent)
  if (parent === undefined) return
  if (onFailure === 'fails') deferFailure(store, parent, `child ${keyOf(child)} failed`)
  else if (onFailure !== 'continues') wakeIfFree(store, parent)
  else if (parent.stage === 'waiting-children') wake(store, parent)
}

/** Returns the job if it is waiting for children but has no unprocessed ones left. */
export function freeParent(store: Store, name: JobName | null): BullJob | undefined {
  const parent = store.job(name)
  return parent?.stage === 'waiting-children' && countOf(store, parent, 'unprocessed') === 0 ? parent : undefined
}

export function wakeIfFree(store: Store, name: JobName | null): void {
  const parent = freeParent(store, name)
  if (parent !== undefined) wake(store, parent)
}

/** Stops the parent from waiting for this child. Returns whether it was waiting. */
export function detach(store: Store, child: BullJob): boolean {
  if (kindOf(store, child) !== 'unprocessed') return false
  list(store, child, null)
  return true
}

/** Removes a parent's record of a child, and returns its size; 0 if there was none. */
function unlist(family: Family, key: string): number {
  let size = 0
  for (const kind of KINDS) {
    const before = family[kind].get(key)
    if (before === undefined) continue
    size += sizeOfRecord(key) + before.value.length
    family[kind].delete(key)
  }
  return size
}

/** The child's key counts twice, because it is stored both as one string and split into queue name and job id. */
function sizeOfRecord(key: string): number {
  return RECORD_SIZE + 2 * key.length
}

/** Returns whether the parent can store its child's result or failure reason, and reports the loss if it can't. */
function fits(store: Store, child: BullJob, value: string): boolean {
  const limit = limitOfResult(store, value)
  if (limit !== null) store.losses.add(child.queue, 'childResults', limit)
  return limit === null
}

function deferFailure(store: Store, parent: BullJob, reason: string): void {
  if (parent.stage === 'waiting-children') wake(store, changed(parent, { doom: reason }))
  else if (parent.stage === 'delayed') wake(store, changed(parent, { doom: reason, delay: 0 }))
  else if (parent.stage !== 'failed') store.put(parent, { doom: reason })
}

function wake(store: Store, parent: BullJob): void {
  if (parent.delay > 0) toDelayed(store, parent, store.now)
  else toWaiting(store, parent, { isFirst: parent.priority === 0, from: 'waiting-children' })
}
