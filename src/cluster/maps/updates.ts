// Implements `update` for a replicated map. Concurrent updates of one key in this process are batched into one write,
// as if they had run back to back. A thousand callers that increment the same key cost only a few log entries and don't
// conflict with each other.
import { isRaftError, RaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { Engine } from '../engine/engine.js'
import type { Ticket } from '../engine/subject-order.js'
import { bytesOfValue, storedValue } from '../state/stored-value.js'
import { checkValueBytes } from './checks.js'
import { EARLIER_CHANGES, subjectOfKey } from './key-order.js'

/**
 * How long an update is retried while other writes keep changing its key, in ms. Much longer than the timeout of one
 * write, because a process far from the leader may lose every race until a burst of writes is over.
 */
const RETRY_TIMEOUT_MS = 30_000

export type ValueChange = (value: unknown) => unknown

interface Update {
  readonly change: ValueChange
  /** After this time on the node's clock, a conflict rejects the update. */
  readonly retryUntil: number
  readonly resolve: (value: unknown) => void
  readonly reject: (error: unknown) => void
}

/** One key of a map. */
export interface UpdatedKey {
  readonly map: string
  readonly key: string
  read(): { readonly value: unknown; readonly version: number } | undefined
  /** Writes the value if the key still has that version, and resolves with whether it did. */
  write(bytes: Uint8Array, ifVersion: number): Promise<boolean>
}

/** Wraps an error thrown by the application's update function. The caller gets the `cause` back unchanged. */
export class ThrownByChange extends Error {}

export class MapUpdates {
  /**
   * The batches of updates that haven't started yet. A new update joins a batch only if no other change to its key was
   * requested after the batch was created.
   */
  readonly #waiting = new Map<Ticket | undefined, Update[]>()
  readonly #engine: Pick<Engine, 'clock' | 'subjectOrder'>

  constructor(engine: Pick<Engine, 'clock' | 'subjectOrder'>) {
    this.#engine = engine
  }

  /**
   * Updates a key with compare-and-set, and resolves with the value that was written.
   * @throws ThrownByChange if `change` throws; RaftError RAFT_TIMEOUT if it keeps conflicting; the errors of `write`
   */
  update(target: UpdatedKey, change: ValueChange): Promise<unknown> {
    const { clock, subjectOrder } = this.#engine
    const subject = subjectOfKey(target)
    return new Promise((resolve, reject) => {
      const update = { change, retryUntil: clock.now() + RETRY_TIMEOUT_MS, resolve, reject }
      const waiting = this.#waiting.get(subjectOrder.lastOf(subject))
      if (waiting === undefined) void this.#run(subjectOrder.take([subject]), target, [update])
      else waiting.push(update)
    })
  }

  /**
   * Writes a batch of updates. Later changes to the key wait through all retries, or a retry would overwrite them.
   * Never rejects.
   */
  async #run(ticket: Ticket, target: UpdatedKey, updates: Update[]): Promise<void> {
    const { clock, subjectOrder } = this.#engine
    try {
      if (subjectOrder.isWaiting(ticket)) {
        this.#waiting.set(ticket, updates)
        await subjectOrder.wait(ticket, EARLIER_CHANGES).finally(() => this.#waiting.delete(ticket))
      }
      await writeAll(target, updates, clock)
    } catch (error) {
      for (const { reject } of updates) reject(error)
    }
    subjectOrder.end(ticket)
  }
}

/** Applies a batch of updates with compare-and-set, retrying each on conflict until its deadline. Never rejects. */
async function writeAll(target: UpdatedKey, given: readonly Update[], clock: Clock): Promise<void> {
  let updates = given
  try {
    for (;;) {
      const before = target.read()
      const changed = changedBy(target, updates, before?.value)
      updates = changed.map(({ update }) => update)
      const last = changed.at(-1)
      if (last === undefined) return
      if (await target.write(last.bytes, before?.version ?? 0)) {
        for (const { update, value } of changed) update.resolve(value)
        return
      }
      updates = rejectOverdue(updates, clock.now())
    }
  } catch (error) {
    if (updates.length === 1 || !isTooLarge(error)) return updates.forEach(({ reject }) => reject(error))
    // Any of the updates may have made the value too large, so split the batch until that one fails alone.
    const half = updates.length >> 1
    await writeAll(target, updates.slice(0, half), clock)
    await writeAll(target, updates.slice(half), clock)
  }
}

/** Returns whether a write was refused for exceeding `limits.commandBytes` or a budget. */
function isTooLarge(error: unknown): boolean {
  return isRaftError(error, 'RAFT_TOO_LARGE', 'RAFT_OVERLOADED') && error.outcome === 'rejected' && !error.retryable
}

/** Rejects the updates whose deadline has passed, and returns the others. */
function rejectOverdue(updates: readonly Update[], now: number): readonly Update[] {
  const text = `other writes kept changing the key for ${RETRY_TIMEOUT_MS} ms, so this update was not applied`
  const advice = 'call it again, spread the writes over several keys, or take a lock for this one'
  for (const { retryUntil, reject } of updates) {
    if (now >= retryUntil) reject(new RaftError('RAFT_TIMEOUT', `${text}: ${advice}`, { outcome: 'rejected' }))
  }
  return updates.filter(({ retryUntil }) => now < retryUntil)
}

interface Changed {
  readonly update: Update
  readonly bytes: Uint8Array
  readonly value: unknown
}

/**
 * Applies the updates in order, each to the previous result. An update that throws or returns an unstorable value is
 * skipped, and its caller gets the error.
 */
function changedBy({ map }: UpdatedKey, updates: readonly Update[], first: unknown): readonly Changed[] {
  let next = first
  return updates.flatMap((update) => {
    try {
      const bytes = bytesOfValue(map, resultOf(update, next))
      checkValueBytes(bytes)
      const { value, isFrozen } = storedValue(bytes)
      next = isFrozen ? value : storedValue(bytes).value
      return [{ update, bytes, value }]
    } catch (error) {
      update.reject(error)
      return []
    }
  })
}

function resultOf({ change }: Update, value: unknown): unknown {
  try {
    return change(value)
  } catch (cause) {
    throw new ThrownByChange('the function of update threw', { cause })
  }
}
