// When a node takes snapshots of its state, and how much of the log it keeps afterwards: defaults and checks.
import { checkKeys, refuse, show } from '../../base/option-checks.js'

/**
 * A snapshot is taken as soon as any threshold is reached, if anything was applied since the last snapshot. A default
 * threshold also waits until the log since the last snapshot is about as large as that snapshot (§7: "significantly
 * larger"). For up to 10 s after the start of the last snapshot, the default for `everyEntries` is ten times higher, so
 * that a small, fast-changing state isn't written over and over.
 *
 * So that the members don't all snapshot at once, each lowers the entry and byte thresholds by up to half. A member
 * doesn't do so if it is the only voter, if `everyEntries` is below 100, or if `everyBytes` is below 64 KiB. A
 * threshold that you set is therefore an upper limit, unless snapshots block the event loop: a voter then waits
 * until the others are done, and a leader transfers leadership first. With the default thresholds, the first snapshot
 * since startup waits like that too, for up to about 20 s with three voters.
 */
export interface SnapshotPolicy {
  /** Entries applied since the last snapshot; `Infinity` turns it off. @defaultValue 10,000, more for a large state */
  everyEntries?: number | undefined
  /** Payload applied since the last snapshot, in bytes; `Infinity` turns it off. @defaultValue 64 MiB, more for a large state */
  everyBytes?: number | undefined
  /**
   * Time between snapshots (t), in ms; `Infinity` turns it off. The actual interval is between 0.75 t and 1.25 t, so
   * that the nodes don't all snapshot at the same time. If nothing was applied in the first 0.75 t, the snapshot
   * follows within 0.5 t of the next entry. A restart begins a new interval, with one exception: if the first entry
   * since the last snapshot is already 0.75 t old, a snapshot follows within 0.5 t.
   * @defaultValue none
   */
  everyMs?: number | undefined
  /**
   * Entries that the log keeps after a snapshot, for followers that lag; `Infinity` keeps all. Fewer are kept while disk
   * space is short.
   * @defaultValue 10,000, or as many as are cheaper to replay than a snapshot of the state, if that is more
   */
  trailingEntries?: number | undefined
  /**
   * Maximum payload of those entries, in bytes; `Infinity` for no limit.
   * @defaultValue 64 MiB, or the size of the state if that is more; no limit if `trailingEntries` is above 10,000
   */
  trailingBytes?: number | undefined
}

/** The thresholds of a policy. `everyMs` is null if there is no interval. */
interface SnapshotThresholds {
  readonly everyEntries: number
  readonly everyBytes: number
  readonly everyMs: number | null
  readonly trailingEntries: number
  readonly trailingBytes: number
}

/** A policy with the defaults filled in. */
export interface ResolvedSnapshotPolicy extends SnapshotThresholds {
  /** Which options were set explicitly rather than defaulted. */
  readonly isGiven: Readonly<Record<Exclude<keyof SnapshotThresholds, 'everyMs'>, boolean>>
}

/** Replaying an entry on restart takes as long as restoring this many bytes of a snapshot, on top of its payload. */
export const ENTRY_COST_BYTES = 256

/** Default thresholds. */
export const SNAPSHOT_DEFAULTS: SnapshotThresholds = Object.freeze({
  everyEntries: 10_000,
  everyBytes: 64 * 1024 * 1024,
  everyMs: null,
  trailingEntries: 10_000,
  trailingBytes: 64 * 1024 * 1024,
})

/**
 * Spaces out snapshots: for `ms` after the last one began, the default `everyEntries` threshold is multiplied by
 * `times`.
 */
const SOON = { ms: 10_000, times: 10 }

/**
 * Maximum `everyMs`, in ms. Even when lengthened to stagger the nodes' snapshots, it must fit in a platform timer
 * (H107).
 */
const MAX_INTERVAL_MS = 2 ** 30

const NOTHING_GIVEN: ResolvedSnapshotPolicy = Object.freeze({
  ...SNAPSHOT_DEFAULTS,
  isGiven: Object.freeze({ everyEntries: false, everyBytes: false, trailingEntries: false, trailingBytes: false }),
})

/**
 * @param base - fallback values for thresholds missing from `given`
 * @throws RaftError RAFT_INVALID_OPTION naming the key and the value
 */
export function resolveSnapshotPolicy(
  given: SnapshotPolicy,
  base: ResolvedSnapshotPolicy = NOTHING_GIVEN,
): ResolvedSnapshotPolicy {
  if (typeof given !== 'object' || given === null) refuse(`snapshot is ${show(given)}: give an object`)
  checkKeys(given, Object.keys(SNAPSHOT_DEFAULTS), 'option of snapshot')
  const everyEntries = countOf('everyEntries', given, 1) ?? base.everyEntries
  const everyBytes = countOf('everyBytes', given, 1) ?? base.everyBytes
  const trailingEntries = countOf('trailingEntries', given, 0) ?? base.trailingEntries
  const trailingBytes = countOf('trailingBytes', given, 0) ?? base.trailingBytes
  const everyMs = given.everyMs === undefined ? base.everyMs : intervalOf(given.everyMs)
  const isGiven = {
    everyEntries: base.isGiven.everyEntries || given.everyEntries !== undefined,
    everyBytes: base.isGiven.everyBytes || given.everyBytes !== undefined,
    trailingEntries: base.isGiven.trailingEntries || given.trailingEntries !== undefined,
    trailingBytes: base.isGiven.trailingBytes || given.trailingBytes !== undefined,
  }
  return Object.freeze({ everyEntries, everyBytes, everyMs, trailingEntries, trailingBytes, isGiven })
}

/**
 * Returns how many payload bytes the log may keep after a snapshot of a state of `stateBytes`. There is no limit if the
 * user raised `trailingEntries` above its default without setting `trailingBytes`.
 */
export function trailingBytesOf(policy: ResolvedSnapshotPolicy, stateBytes: number): number {
  if (policy.isGiven.trailingBytes) return policy.trailingBytes
  if (policy.trailingEntries > SNAPSHOT_DEFAULTS.trailingEntries) return Number.POSITIVE_INFINITY
  return Math.max(policy.trailingBytes, stateBytes)
}

/** What was applied since the last snapshot, and how large that snapshot is. */
interface SinceSnapshot {
  readonly entries: number
  /** Total payload of the entries applied since the last snapshot, in bytes. */
  readonly bytes: number
  readonly snapshotBytes: number
  /** Time since the snapshot began; Infinity if it predates the node's last restart. */
  readonly ms: number
}

/**
 * Whether the policy asks for a snapshot by entries or bytes. With the defaults, a node writes at most about as much for its snapshots as
 * for its log, however large the state is.
 */
export function isDueBySize(policy: ResolvedSnapshotPolicy, since: SinceSnapshot): boolean {
  const { entries, bytes, ms } = since
  const { isGiven } = policy
  // Thresholds that the user has set apply even if the log is still smaller than the last snapshot.
  if ((isGiven.everyEntries && entries >= policy.everyEntries) || (isGiven.everyBytes && bytes >= policy.everyBytes)) {
    return true
  }
  const enough = ms < SOON.ms && !isGiven.everyEntries ? SOON.times * policy.everyEntries : policy.everyEntries
  return isLogAsLarge(since) && (entries >= enough || bytes >= policy.everyBytes)
}

/** Whether replaying the log since the last snapshot costs as much as restoring that snapshot. */
export function isLogAsLarge({ entries, bytes, snapshotBytes }: Omit<SinceSnapshot, 'ms'>): boolean {
  return bytes + entries * ENTRY_COST_BYTES >= snapshotBytes
}

/** Validates `everyMs`. Returns null if the interval is disabled. */
function intervalOf(everyMs: number): number | null {
  if (everyMs === Number.POSITIVE_INFINITY) return null
  if (typeof everyMs === 'number' && everyMs >= 1 && everyMs <= MAX_INTERVAL_MS) return everyMs
  refuse(`snapshot.everyMs is ${show(everyMs)}: use milliseconds from 1 to ${MAX_INTERVAL_MS}, or Infinity for none`)
}

function countOf(
  name: Exclude<keyof SnapshotPolicy, 'everyMs'>,
  given: SnapshotPolicy,
  least: number,
): number | undefined {
  const value = given[name]
  if (value === undefined || value === Number.POSITIVE_INFINITY) return value
  if (Number.isSafeInteger(value) && value >= least) return value
  refuse(`snapshot.${name} is ${show(value)}: use a whole number from ${least}, or Infinity`)
}
