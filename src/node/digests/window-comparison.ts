// Compares the fields that are too large to hash whole, one window in each comparison, and the fields in turns. The leader
// chooses the window, because the cost of equal records differs between replicas. Followers track its requests, so that a
// new leader continues where the last one was.
//
// A difference is reported until the next pass has reached its window again. Comparing that window again immediately would
// hold up the pass, and would miss a wrong record that deletions have moved forward.
import type { LogIndex, NodeId } from '../../core/types.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { type Divergence, groupsOf, type UncomparedField } from './divergence.js'
import { type Hashes, MAX_FIELDS, sizeKeyOf, WINDOW } from './state-hashes.js'
import { hashOfText } from './structural-hash.js'
import { type HashWindow, idOfWindow } from './window-hash.js'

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

type Answer = readonly [NodeId, Hashes]

/** The latest window of a field in which members have differed. */
interface Difference {
  readonly divergence: Divergence
  /** The position after that window. */
  readonly end: number
}

export class WindowComparison {
  readonly #onDiverged: (divergence: Divergence) => void
  readonly #onOtherKeys: (uncompared: UncomparedField) => void
  /** Each field's next window. The field that has waited longest is first. */
  readonly #nextWindows = new BoundedMap<number, HashWindow>(MAX_FIELDS)
  /** By field, the latest last. */
  readonly #valueDifferences = new BoundedMap<number, Difference>(MAX_FIELDS)
  readonly #keyDifferences = new BoundedMap<number, Difference>(MAX_FIELDS)

  constructor(onDiverged: (divergence: Divergence) => void, onOtherKeys: (uncompared: UncomparedField) => void) {
    this.#onDiverged = onDiverged
    this.#onOtherKeys = onOtherKeys
  }

  get divergence(): Divergence | null {
    return [...this.#valueDifferences.values()].at(-1)?.divergence ?? null
  }

  get fieldsWithOtherKeys(): readonly UncomparedField[] {
    return [...this.#keyDifferences.values()].map(({ divergence }) => describeOtherKeys(divergence))
  }

  /** The window for this node's next request; undefined if every field is hashed whole. */
  get next(): HashWindow | undefined {
    return this.#nextWindows.values().next().value
  }

  /** Drops the results, which only a leader reports, and keeps the position. */
  reset(): void {
    this.#valueDifferences.clear()
    this.#keyDifferences.clear()
  }

  /** On a follower: records the leader's window, and this node's answer. */
  follow(window: HashWindow, own: Hashes): void {
    if (own.has(WINDOW.id)) this.#advance(window, [['', own]])
  }

  /** On the leader: compares the answers, and chooses the next window. */
  evaluate(round: Round): void {
    const { window, hashes } = round
    if (window !== undefined) {
      // In an idle cluster, a late answer has the term and index of this comparison too.
      const answers = [...hashes].filter(([, each]) => each.get(WINDOW.id) === idOfWindow(window))
      if (answers.length > 1) {
        this.#compare(window, answers.filter(hasHashed), round)
        this.#advance(window, answers)
      } else {
        // The other fields go first, in case only the leader has this one.
        this.#nextWindows.set(window.key, window)
      }
    }
    this.#updateFields(round)
  }

  #compare({ key, start, count }: HashWindow, answers: readonly Answer[], { index, members, names }: Round): void {
    const groupBy = (hashKey: number, ids = members): Divergence['groups'] =>
      groupsOf(
        new Map(
          answers
            .filter(([id, each]) => ids.includes(id) && each.has(hashKey))
            .map(([id, each]) => [id, each.get(hashKey)]),
        ),
      )
    /** Records the groups of this window. Returns their divergence, if there are several and they are new. */
    const record = (differences: Map<number, Difference>, groups: Divergence['groups']): Divergence | null => {
      const earlier = differences.get(key)
      if (groups.length > 1) {
        const divergence = { index, agreedIndex: 0, groups, fields: [names.get(key) ?? ''] }
        differences.set(key, { divergence, end: start + count })
        return earlier?.divergence.groups.join('|') === groups.join('|') ? null : divergence
      }
      if (earlier === undefined) return null
      const end = Math.min(earlier.end, largestSize(key, answers))
      const involved = earlier.divergence.groups.flat().filter((id) => members.includes(id))
      if (start < end && end <= start + count && involved.every((id) => groups[0]?.includes(id))) {
        differences.delete(key)
      }
      return null
    }

    const byKeys = groupBy(WINDOW.keys)
    // Values can be compared only among members with the same keys.
    const byValues = byKeys.map((ids) => groupBy(WINDOW.records, ids))
    const otherValues = record(this.#valueDifferences, byValues.find(({ length }) => length > 1) ?? byValues[0] ?? [])
    if (otherValues !== null) this.#onDiverged(otherValues)
    // Different sizes are reported as a divergence anyway.
    const otherKeys = groupBy(sizeKeyOf(key)).length > 1 ? null : record(this.#keyDifferences, byKeys)
    if (otherKeys !== null) this.#onOtherKeys(describeOtherKeys(otherKeys))
  }

  /** Sets the field's next window, which every member that has answered can hash. */
  #advance({ key, start, count }: HashWindow, answers: readonly Answer[]): void {
    const capacity = Math.min(...answers.map(([, each]) => each.get(WINDOW.capacity) ?? count))
    // After an abstention, a smaller window has the same start, unless its first record is past the limit by itself.
    const end = start + (answers.every(hasHashed) ? count : Number(capacity === 0))
    this.#nextWindows.set(key, { key, start: end < largestSize(key, answers) ? end : 0, count: Math.max(1, capacity) })
  }

  /** Keeps a next window for exactly those fields with records that some member hasn't hashed whole. */
  #updateFields({ index, members: [leader = ''], hashes, names }: Round): void {
    const own = hashes.get(leader)
    if (own === undefined) return
    for (const key of new Set([...names.keys(), ...this.#nextWindows.keys()])) {
      const size = own.get(sizeKeyOf(key)) ?? 0
      const isSkipped = size > 0 && [...hashes.values()].some((each) => each.has(sizeKeyOf(key)) && !each.has(key))
      if (!isSkipped) {
        for (const byField of [this.#nextWindows, this.#valueDifferences, this.#keyDifferences]) byField.delete(key)
      } else if (!this.#nextWindows.has(key)) {
        // A cluster that often restarts as a whole would never get far from a fixed start.
        const start = (hashOfText(String(index)) >>> 0) % size
        this.#nextWindows.set(key, { key, start, count: FIRST_COUNT })
      }
    }
  }
}

function hasHashed([, hashes]: Answer): boolean {
  return hashes.has(WINDOW.keys)
}

function largestSize(key: number, answers: readonly Answer[]): number {
  return Math.max(...answers.map(([, hashes]) => hashes.get(sizeKeyOf(key)) ?? 0))
}

function describeOtherKeys({ groups, fields }: Divergence): UncomparedField {
  const members = groups.map((group) => group.join(', ')).join(' | ')
  return { field: String(fields), reason: `members have other keys in it, or the same in another order: ${members}` }
}
