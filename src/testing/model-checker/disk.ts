// Models a node's completed and pending writes as plain data, following the rules of the driver's LogWriter. One write
// is in flight at a time, and later changes are merged into the next one. A response waits for its own write and all
// earlier ones.
import { assert } from '../../core/assert.js'
import { decodeConfiguration } from '../../core/configuration-codec.js'
import type { Envelope } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { HardState, LogEntry, LogIndex, SnapshotMeta, Term } from '../../core/types.js'
import type { HeldConfiguration } from './configurations.js'

export interface Snapshot {
  readonly meta: SnapshotMeta
  /** Terms of all entries that the snapshot covers, starting at index 1. */
  readonly terms: readonly Term[]
}

/** One immutable write, merged from one or more Outputs. */
export interface PendingWrite {
  readonly hardState: HardState | null
  /** Index of the first entry; 0 if there is none. */
  readonly first: LogIndex
  readonly terms: readonly Term[]
  /** The configuration entries of the write, in index order. */
  readonly configurations: readonly HeldConfiguration[]
  readonly epoch: number
  /**
   * The longest time, in ms, for which the node has promised a leader not to vote; undefined if this write doesn't
   * update it.
   */
  readonly leasePromiseMs?: number | undefined
  /** Messages to send once the write is durable. */
  readonly waiting: readonly Envelope[]
}

export interface Disk {
  readonly hardState: HardState
  /**
   * The longest time, in ms, for which the node has ever promised a leader not to vote. It is persisted before such a
   * promise is sent.
   */
  readonly leasePromiseMs: number
  /** The newest snapshot; null for none. */
  readonly snapshot: Snapshot | null
  /** The log begins after this index: 0, or the last entry that was compacted or replaced by a snapshot. */
  readonly baseIndex: LogIndex
  /**
   * Terms of the durable entries, starting at index 1. Those up to the base index represent the state machine's state.
   */
  readonly terms: readonly Term[]
  /** The durable configuration entries, in index order. */
  readonly configurations: readonly HeldConfiguration[]
  /** The in-flight write. */
  readonly running: PendingWrite | null
  /** The write that is queued to start after the in-flight one; null if there is none. */
  readonly next: PendingWrite | null
  /** The snapshot being installed. A crash aborts the install. */
  readonly installing: Snapshot | null
  /** Whether this disk replaces one that was lost. */
  readonly isWiped: boolean
}

/**
 * Decides whether the responses in the core's Output must wait for pending disk writes. Tests replace this function to
 * inject a bug.
 */
export type AnswersWait = (position: {
  readonly writes: boolean
  readonly hasEarlierWrites: boolean
  readonly answers: readonly Envelope[]
}) => boolean

const ANSWERS_WAIT: AnswersWait = ({ writes, hasEarlierWrites }) => writes || hasEarlierWrites

export const EMPTY_DISK: Disk = {
  hardState: { currentTerm: 0, votedFor: null },
  leasePromiseMs: 0,
  snapshot: null,
  baseIndex: 0,
  terms: [],
  configurations: [],
  running: null,
  next: null,
  installing: null,
  isWiped: false,
}

/** The empty disk of a node after a wipe. */
export const WIPED_DISK: Disk = { ...EMPTY_DISK, isWiped: true }

const NOTHING: PendingWrite = { hardState: null, first: 0, terms: [], configurations: [], epoch: 0, waiting: [] }

type Handed = Pick<Output, 'append' | 'hardState' | 'messagesAfterPersist' | 'leasePromiseMs'>

/**
 * Queues the disk writes that the core's Output requests, starting with the lease duration if it must be persisted.
 * Returns the new disk and the messages that may be sent immediately.
 */
export function submit(
  before: Disk,
  output: Handed,
  answersWait: AnswersWait = ANSWERS_WAIT,
): { readonly disk: Disk; readonly released: readonly Envelope[] } {
  const { messagesAfterPersist: answers, leasePromiseMs } = output
  const disk = leasePromiseMs === undefined ? before : submitPromise(before, leasePromiseMs)
  const writes = output.append !== undefined || output.hardState !== undefined
  const hasEarlierWrites = disk.running !== null || disk.next !== null
  let { running, next } = disk
  if (writes) next = merge(next ?? NOTHING, output)
  let released: readonly Envelope[] = []
  if (answers.length > 0) {
    if (!answersWait({ writes, hasEarlierWrites, answers }) || (next === null && running === null)) released = answers
    else if (next !== null) next = { ...next, waiting: [...next.waiting, ...answers] }
    else if (running !== null) running = { ...running, waiting: [...running.waiting, ...answers] }
  }
  if (running === null) {
    running = next
    next = null
  }
  return { disk: { ...disk, running, next }, released }
}

function submitPromise(disk: Disk, leasePromiseMs: number): Disk {
  const write = { ...(disk.next ?? NOTHING), leasePromiseMs }
  return disk.running === null ? { ...disk, running: write } : { ...disk, next: write }
}

/**
 * Completes the in-flight write and starts the next one. Returns the completed write, whose waiting messages may now be
 * sent.
 */
export function complete(disk: Disk): { readonly disk: Disk; readonly write: PendingWrite } {
  const { running: write } = disk
  assert(write !== null, 'a write completed, but none was in progress')
  return { disk: { ...durable(disk, write), running: disk.next, next: null }, write }
}

/** Returns the disk after a crash. The in-flight write is kept or lost atomically, as LogStore guarantees. */
export function afterCrash(disk: Disk, survives: boolean): Disk {
  const kept = survives && disk.running !== null ? durable(disk, disk.running) : disk
  return { ...kept, running: null, next: null, installing: null }
}

function durable(disk: Disk, write: PendingWrite): Disk {
  const hardState = write.hardState ?? disk.hardState
  const leasePromiseMs = write.leasePromiseMs ?? disk.leasePromiseMs
  const { first } = write
  if (write.terms.length === 0) return { ...disk, hardState, leasePromiseMs }
  const terms = disk.terms.slice(0, first - 1)
  assert(terms.length === first - 1, 'a write begins at %1, but the log on disk ends at %2', first, terms.length)
  const configurations = heldBefore(disk.configurations, first)
  return {
    ...disk,
    hardState,
    leasePromiseMs,
    terms: [...terms, ...write.terms],
    configurations: [...configurations, ...write.configurations],
  }
}

/** Merges an Output into a write. Newer entries replace those they overlap, as in the store. */
function merge(write: PendingWrite, { append, hardState }: Pick<Output, 'append' | 'hardState'>): PendingWrite {
  const merged = { ...write, hardState: hardState ?? write.hardState }
  if (append === undefined) return merged
  const { epoch } = append
  const added = append.entries.map((entry) => entry.term)
  const start = append.entries[0]?.index ?? 0
  const kept = start - (write.first === 0 ? start : write.first)
  const configurations = [...heldBefore(write.configurations, start), ...configurationsOf(append.entries)]
  if (kept <= 0) return { ...merged, first: start, terms: added, configurations, epoch }
  return { ...merged, terms: [...write.terms.slice(0, kept), ...added], configurations, epoch }
}

function heldBefore(held: readonly HeldConfiguration[], first: LogIndex): readonly HeldConfiguration[] {
  return held.filter(({ index }) => index < first)
}

function configurationsOf(entries: readonly LogEntry[]): readonly HeldConfiguration[] {
  return entries.flatMap(({ type, index, data }) => {
    if (type !== 'configuration') return []
    const configuration = decodeConfiguration(data)
    assert(configuration !== null, "configuration entry %1 can't be decoded", index)
    return [{ index, configuration }]
  })
}
