// Compares the fields that are too large to hash whole, one window in each comparison, and the fields in turns. The leader
// chooses the window, because the cost of equal records differs between replicas. Followers track its requests, so that a
// new leader continues where the last one was.
import type { LogIndex, NodeId } from '../../core/types.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { type Divergence, DivergenceTracker, groupsOf } from './divergence.js'
import { type Hashes, MAX_FIELDS, sizeKeyOf, WINDOW_CAPACITY, WINDOW_KEYS, WINDOW_RECORDS } from './state-hashes.js'
import { hashOfText } from './structural-hash.js'
import type { HashWindow } from './window-hash.js'

/** The count of a field's first window. The members' answers correct it. */
const FIRST_COUNT = 10_000

/** The answers to one comparison. */
interface Round {
  readonly index: LogIndex
  readonly window: HashWindow | undefined
  /** All members, the leader first. */
  readonly members: readonly NodeId[]
  readonly hashes: ReadonlyMap<NodeId, Hashes>
  /** The field of each key. */
  readonly names: ReadonlyMap<number, string>
}

/** A window in which members had other keys. */
interface KeyDifference {
  readonly field: string
  readonly reason: string
  readonly start: number
}

export class WindowComparison {
  /** The latest such window of each field, until the members agree at its start. */
  readonly keyDifferences: Map<number, KeyDifference> = new Map()
  readonly #tracker: DivergenceTracker
  readonly #onOtherKeys: (field: string, reason: string) => void
  /** Each field's next window. The field that has waited longest is first. */
  readonly #nextWindows = new BoundedMap<number, HashWindow>(MAX_FIELDS)
  /** A window in which values differ. It is compared again until it agrees. */
  #repeated: HashWindow | undefined
  #lastRequested: HashWindow | undefined

  constructor(onDiverged: (divergence: Divergence) => void, onOtherKeys: (field: string, reason: string) => void) {
    this.#tracker = new DivergenceTracker(onDiverged)
    this.#onOtherKeys = onOtherKeys
  }

  get divergence(): Divergence | null {
    return this.#tracker.current
  }

  /** The window for this node's next request; undefined if every field is hashed whole. */
  get next(): HashWindow | undefined {
    return this.#repeated ?? this.#nextWindows.values().next().value
  }

  /** Drops the results, which only a leader reports, and keeps the position. */
  reset(): void {
    this.#tracker.reset()
    this.keyDifferences.clear()
  }

  /** On a follower: records the leader's window, and this node's answer. */
  follow(window: HashWindow, own: Hashes): void {
    if (!own.has(WINDOW_CAPACITY)) return
    const last = this.#lastRequested
    this.#repeated = last?.key === window.key && last.start === window.start ? window : undefined
    this.#lastRequested = window
    this.#advance(window, [own])
  }

  /** On the leader: compares the answers, and chooses the next window. */
  evaluate(round: Round): void {
    const { window, hashes } = round
    const answers = [...hashes.values()].filter((each) => each.has(WINDOW_CAPACITY))
    if (window !== undefined && answers.length > 1) {
      this.#compare(window, round)
      const next = this.#advance(window, answers)
      const repeated = answers.every(hasWindow) ? window : next
      this.#repeated = this.divergence === null ? undefined : repeated
    } else if (window !== undefined) {
      // The other fields go first, in case only the leader has this one.
      this.#nextWindows.set(window.key, window)
    }
    this.#updateFields(round)
  }

  #compare(window: HashWindow, { index, members, hashes, names }: Round): void {
    const field = names.get(window.key) ?? ''
    const hashed = [...hashes].filter(([, each]) => hasWindow(each))
    const summariesOf = (key: number, ids = members): Map<NodeId, string> =>
      new Map(hashed.flatMap(([id, each]) => (ids.includes(id) ? [[id, String(each.get(key))]] : [])))
    const byKeys = groupsOf(summariesOf(WINDOW_KEYS))
    // Values can be compared only among members with the same keys.
    const byRecords = byKeys.map((ids) => summariesOf(WINDOW_RECORDS, ids))
    const summaries = byRecords.find((each) => groupsOf(each).length > 1) ?? byRecords[0] ?? new Map()
    this.#tracker.record(index, members, { summaries, fields: [field] })
    // That the members have agreed in this window says nothing about the next.
    if (this.divergence === null) this.#tracker.reset()

    const earlier = this.keyDifferences.get(window.key)
    if (byKeys.length > 1) {
      // Different sizes are reported as a divergence anyway.
      if (groupsOf(summariesOf(sizeKeyOf(window.key))).length > 1) return
      const groups = byKeys.map((group) => group.join(', ')).join(' | ')
      const reason = `members have other keys in it, or the same in another order: ${groups}`
      this.keyDifferences.set(window.key, { field, reason, start: window.start })
      if (earlier === undefined) this.#onOtherKeys(field, reason)
    } else if (earlier !== undefined && hashed.length === members.length && contains(window, earlier.start)) {
      this.keyDifferences.delete(window.key)
    }
  }

  /** Sets and returns the field's next window, which every member that has answered can hash. */
  #advance({ key, start, count }: HashWindow, answers: readonly Hashes[]): HashWindow {
    const capacity = Math.min(...answers.map((each) => each.get(WINDOW_CAPACITY) ?? count))
    // After an abstention, a smaller window has the same start, unless its first record is past the limit by itself.
    const end = start + (answers.every(hasWindow) ? count : Number(capacity === 0))
    const size = Math.max(...answers.map((each) => each.get(sizeKeyOf(key)) ?? 0))
    const next = { key, start: end < size ? end : 0, count: Math.max(1, capacity) }
    this.#nextWindows.set(key, next)
    return next
  }

  /** Keeps a next window for exactly those fields with records that some member hasn't hashed whole. */
  #updateFields({ index, members: [leader = ''], hashes, names }: Round): void {
    const own = hashes.get(leader)
    if (own === undefined) return
    for (const key of new Set([...names.keys(), ...this.#nextWindows.keys()])) {
      const size = own.get(sizeKeyOf(key)) ?? 0
      const isSkipped = size > 0 && [...hashes.values()].some((each) => each.has(sizeKeyOf(key)) && !each.has(key))
      if (!isSkipped) this.#dropField(key)
      // A cluster that often restarts as a whole would never get far from a fixed start.
      else if (!this.#nextWindows.has(key)) {
        this.#nextWindows.set(key, { key, start: (hashOfText(String(index)) >>> 0) % size, count: FIRST_COUNT })
      }
    }
  }

  #dropField(key: number): void {
    this.#nextWindows.delete(key)
    this.keyDifferences.delete(key)
    if (this.#repeated?.key !== key) return
    this.#repeated = undefined
    this.#tracker.reset()
  }
}

function hasWindow(hashes: Hashes): boolean {
  return hashes.has(WINDOW_KEYS)
}

function contains({ start, count }: HashWindow, position: number): boolean {
  return position >= start && position < start + count
}
