// Compares the fields that are too large to hash whole, one window in each comparison, and the fields in turns. The leader
// chooses the window, because the cost of equal records differs between replicas. Followers track its requests, so that a
// new leader continues where the last one was. A record that is too large by itself gets windows of its own, after
// which the pass continues with the next record.
//
// A difference is reported until the next pass has reached its window again. Comparing that window again immediately would
// hold up the pass, and would miss a wrong record that deletions have moved forward.
import type { LogIndex, NodeId } from '../../core/types.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { type Divergence, groupsOf, type UncomparedField } from './divergence.js'
import { graphKeyOf, type Hashes, MAX_FIELDS, sizeKeyOf, WINDOW, WINDOW_VALUES } from './state-hashes.js'
import { hashOfText } from './structural-hash.js'
import { isKeysName } from './transaction-records.js'
import { type HashWindow, idOfWindow } from './window-hash.js'

/** The count of a container's first window. The members' answers correct it. */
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
  /** The keys of the leader's fields that have records for windows. */
  readonly containerKeys: ReadonlySet<number>
}

type Answer = readonly [NodeId, Hashes]
type Groups = Divergence['groups']
/** A record's position in each container from the field down. Empty for the end of the field. */
type Position = readonly number[]

/** The latest window of a field in which members have differed. */
interface Difference {
  readonly divergence: Divergence
  /** The position after that window. */
  readonly end: Position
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

  #compare(window: HashWindow, answers: readonly Answer[], { index, members, names }: Round): void {
    const { key, path, start } = window
    const { count, isUnanimous } = commonCountOf(window, answers)
    const end = positionOf(path, start + count, answers)
    const groupBy = (hashKey: number, ids = members): Groups =>
      groupsOf(
        new Map(
          answers
            .filter(([id, each]) => ids.includes(id) && each.has(hashKey))
            .map(([id, each]) => [id, each.get(hashKey)]),
        ),
      )
    /** Records the groups of this window. Returns their divergence, if there are several and they are new. */
    const record = (differences: Map<number, Difference>, groups: Groups): Divergence | null => {
      const earlier = differences.get(key)
      if (groups.length > 1) {
        const divergence = { index, agreedIndex: 0, groups, fields: [names.get(key) ?? ''] }
        differences.set(key, { divergence, end })
        return earlier?.divergence.groups.join('|') === groups.join('|') ? null : divergence
      }
      if (earlier === undefined) return null
      const isCovered = isBefore([...positionsIn(path), start], earlier.end) && !isBefore(end, earlier.end)
      const involved = earlier.divergence.groups.flat().filter((id) => members.includes(id))
      if (isCovered && involved.every((id) => groups[0]?.includes(id))) differences.delete(key)
      return null
    }

    const byValues = WINDOW_VALUES.map(({ scope, value }) => groupBy(scope).map((ids) => groupBy(value, ids)))
    const differing = byValues.flat().find(({ length }) => length > 1)
    const otherValues = record(this.#valueDifferences, differing ?? byValues.at(-1)?.[0] ?? [])
    if (otherValues !== null) this.#onDiverged(otherValues)
    if (isKeysName(names.get(key) ?? '')) return
    // Different sizes are reported as a divergence anyway.
    const hasOtherSize = groupBy(sizeKeyOf(key)).length > 1 || byValues[0]?.some(({ length }) => length > 1) === true
    const otherKeys = hasOtherSize || !isUnanimous ? null : record(this.#keyDifferences, groupBy(WINDOW.keys))
    if (otherKeys !== null) this.#onOtherKeys(describeOtherKeys(otherKeys))
  }

  /** Sets the field's next window, which every member that has answered can hash. */
  #advance(window: HashWindow, answers: readonly Answer[]): void {
    const { key, path, start } = window
    const capacity = Math.max(1, Math.min(...answers.map(([, each]) => each.get(WINDOW.capacity) ?? window.count)))
    const { count, isUnanimous } = commonCountOf(window, answers)
    const largeKeys = answers
      .filter(([, each]) => each.get(WINDOW.fitCount) === count)
      .map(([, each]) => each.get(WINDOW.largeKey))
    const [largeKey] = largeKeys
    if (count > 0 && !isUnanimous) {
      // The members have hashed different numbers of records, so a smaller window has the same start.
      this.#nextWindows.set(key, { ...window, count: Math.min(count, capacity) })
    } else if (largeKey !== undefined && !largeKeys.includes(undefined)) {
      this.#nextWindows.set(key, { key, path: [...path, [start + count, largeKey]], start: 0, count: FIRST_COUNT })
    } else {
      // A first record that doesn't fit, and can't have windows, is passed over.
      const position = positionOf(path, start + Math.max(1, count), answers)
      const nextPath = path.slice(0, Math.max(0, position.length - 1))
      this.#nextWindows.set(key, { key, path: nextPath, start: position.at(-1) ?? 0, count: capacity })
    }
  }

  /** Keeps a next window for exactly those fields with records that the members haven't all hashed whole in the same way. */
  #updateFields({ index, members: [leader = ''], hashes, names, containerKeys }: Round): void {
    const own = hashes.get(leader)
    if (own === undefined) return
    for (const key of new Set([...names.keys(), ...this.#nextWindows.keys()])) {
      if (!containerKeys.has(key) || isComparedWhole(key, hashes)) {
        for (const byField of [this.#nextWindows, this.#valueDifferences, this.#keyDifferences]) byField.delete(key)
      } else if (!this.#nextWindows.has(key)) {
        // A cluster that often restarts as a whole would never get far from a fixed start.
        const start = (hashOfText(String(index)) >>> 0) % Math.max(1, own.get(sizeKeyOf(key)) ?? 0)
        this.#nextWindows.set(key, { key, path: [], start, count: FIRST_COUNT })
      }
    }
  }
}

function isComparedWhole(key: number, hashes: Round['hashes']): boolean {
  const holders = [...hashes.values()].filter((each) => each.has(sizeKeyOf(key)))
  return [key, graphKeyOf(key)].some((wholeKey) => holders.every((each) => each.has(wholeKey)))
}

function hasHashed([, hashes]: Answer): boolean {
  return hashes.has(WINDOW.keys)
}

/** Returns how many records of a window all members have hashed, and whether none has hashed more. */
function commonCountOf(window: HashWindow, answers: readonly Answer[]): { count: number; isUnanimous: boolean } {
  const counts = answers.map(([, hashes]) => hashes.get(WINDOW.fitCount) ?? window.count)
  return { count: Math.min(window.count, ...counts), isUnanimous: new Set(counts).size <= 1 }
}

function positionsIn(path: HashWindow['path']): Position {
  return path.map(([position]) => position)
}

/** Returns the position of a record in the container at `path`; past its last record, the position after the container. */
function positionOf(path: HashWindow['path'], at: number, answers: readonly Answer[]): Position {
  const outer = positionsIn(path)
  if (answers.some(([, hashes]) => at < (hashes.get(WINDOW.size) ?? 0))) return [...outer, at]
  const last = outer.at(-1)
  return last === undefined ? [] : [...outer.slice(0, -1), last + 1]
}

function isBefore(one: Position, other: Position): boolean {
  if (one.length === 0 || other.length === 0) return one.length > 0
  const level = one.findIndex((position, at) => position !== other[at])
  return level < 0 ? one.length < other.length : (one[level] as number) < (other[level] ?? -1)
}

function describeOtherKeys({ groups, fields }: Divergence): UncomparedField {
  const members = groups.map((group) => group.join(', ')).join(' | ')
  return { field: String(fields), reason: `members have other keys in it, or the same in another order: ${members}` }
}
