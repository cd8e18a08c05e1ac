// The cluster's session table (§8), part of the replicated state. Only log entries change it, so it is the same on
// every node. It decides whether a command runs, gets its original result, or is rejected; no command runs twice. To
// stay deterministic, it uses fixed limits, and entry timestamps as its only clock.
import type { LogEntry, LogIndex } from '../../core/types.js'
import type { NodeRules } from '../rules/node-rules.js'
import type { SessionCommand, SessionEntry } from './session-entry.js'
import { type LiveSession, recordBytes, type SessionAnswer, type SessionRecord } from './session-record.js'
import { SessionRing } from './session-ring.js'

/** Maximum number of results kept per session. Further commands are rejected until some are acknowledged. */
export const MAX_ANSWERS = 1_024
/** Maximum total size of the results kept per session. The last result may exceed it. */
export const MAX_ANSWER_BYTES: number = 1024 * 1024
/**
 * Maximum total size of all sessions, as counted by `recordBytes`. Enough for a quarter of a million sessions without
 * results.
 */
export const MAX_TABLE_BYTES: number = 64 * 1024 * 1024
/**
 * Number of sessions checked for expiry each time a session entry is applied. `SWEPT_WHEN_FULL` is the number checked
 * when the session table is full.
 */
const SWEPT_PER_ENTRY = 2
const SWEPT_WHEN_FULL = 64
/** Number of sessions that one status checks for expiry, besides those of the next sweep. */
const SCANNED_PER_STATUS = 1_024

/**
 * Why an entry of a session had no effect. `expired`: the session has ended, or never existed. `overtaken`: a later sequence ran
 * first, so this one never will.
 */
export type SessionRefusal = 'expired' | 'acknowledged' | 'overtaken' | 'answersFull' | 'tableFull'

/** The result of applying an entry of a session. */
export type SessionReply =
  | {
      readonly type: 'opened'
      readonly openedAt: LogIndex
      readonly acknowledged: number
      readonly lastSequence: number
    }
  | {
      readonly type: 'answered'
      readonly answer: SessionAnswer
      /** The raw result if it can't be stored unchanged; set only when the command has just run. */
      readonly result?: unknown
    }
  | { readonly type: 'refused'; readonly reason: SessionRefusal }
  | { readonly type: 'closed' }

/** The session table's decision on a command: run it, or reply with a stored result or a refusal. */
export type CommandVerdict = { readonly type: 'run'; readonly session: LiveSession } | SessionReply

type SessionTableRules = Pick<NodeRules, 'isSessionExpired'>

export class SessionTable {
  readonly #rules: SessionTableRules
  #sessions = new SessionRing()
  #bytes = 0
  /**
   * The progress of `usedBytes` through the table that `key` identifies: the size of the expired sessions found in this
   * pass and in the last, and the id to continue at. Not replicated.
   */
  #scan?: { readonly key: string; bytes: number; lastPassBytes: number; next?: string | undefined }

  constructor(rules: SessionTableRules) {
    this.#rules = rules
  }

  get size(): number {
    return this.#sessions.size
  }

  get bytes(): number {
    return this.#bytes
  }

  /**
   * Returns the size in use at `logTime`, for the status. It reaches the limit only if the next entry would be refused,
   * and is never less than the size of the unexpired sessions. Only session entries delete expired ones, so an idle
   * table would look full forever: each call checks a few more, and leaves out those that have expired.
   */
  usedBytes(logTime: number): number {
    const expiredBytes = (session: SessionRecord): number =>
      this.#isExpired(session, logTime) ? recordBytes(session) : 0
    const swept = this.#sessions.sum(expiredBytes, SWEPT_PER_ENTRY + SWEPT_WHEN_FULL)
    if (this.#bytes - swept.bytes >= MAX_TABLE_BYTES) return this.#bytes
    // Every session entry rotates the ring, and may delete sessions that the scan has counted.
    const key = `${this.#bytes} ${swept.next}`
    if (key !== this.#scan?.key) this.#scan = { key, bytes: 0, lastPassBytes: 0 }
    const scan = this.#scan
    const { bytes, next } = this.#sessions.sum(expiredBytes, SCANNED_PER_STATUS, scan.next)
    scan.bytes += bytes
    scan.next = next
    if (next === undefined) {
      scan.lastPassBytes = scan.bytes
      scan.bytes = 0
    }
    return this.#bytes - Math.max(scan.bytes, scan.lastPassBytes)
  }

  open(
    { index, timestamp }: LogEntry,
    { id, openedAt, ttlMs }: Extract<SessionEntry, { readonly type: 'open' }>,
  ): SessionReply {
    this.#sweep(timestamp)
    const held = this.#getUnexpired(id, timestamp)
    if (openedAt !== 0 && held?.openedAt !== openedAt) return { type: 'refused', reason: 'expired' }
    if (held !== null) {
      const resumed = this.#sessions.editable(held)
      resumed.touch(timestamp)
      resumed.hasOneClient = false
      return new OpenedReply(held)
    }
    if (!this.#hasCapacity(timestamp)) return { type: 'refused', reason: 'tableFull' }
    const session = this.#add({
      id,
      openedAt: index,
      ttlMs,
      activeAt: timestamp,
      acknowledged: 0,
      lastSequence: 0,
      answers: [],
      answersBytes: 0,
    })
    session.hasOneClient = true
    return new OpenedReply(session)
  }

  close({ timestamp }: LogEntry, { id, openedAt }: Extract<SessionEntry, { readonly type: 'close' }>): SessionReply {
    this.#sweep(timestamp)
    const held = this.#sessions.get(id)
    if (held?.openedAt === openedAt) this.#delete(held)
    return { type: 'closed' }
  }

  /** Decides whether a session's command runs, gets its stored result because it is a duplicate, or is refused. */
  decide({ timestamp }: LogEntry, command: SessionCommand): CommandVerdict {
    const { id, openedAt, sequence } = command
    this.#sweep(timestamp)
    const held = this.#getUnexpired(id, timestamp)
    if (held === null || held.openedAt !== openedAt) return { type: 'refused', reason: 'expired' }
    const session = this.#sessions.editable(held)
    session.touch(timestamp)
    this.#bytes -= session.acknowledge(command.acknowledged)
    if (sequence <= session.acknowledged) return { type: 'refused', reason: 'acknowledged' }
    const answer = answerTo(session, sequence)
    if (answer !== undefined) return new EncodedReply(answer)
    if (sequence <= session.lastSequence) return { type: 'refused', reason: 'overtaken' }
    const isFull = session.answers.length >= MAX_ANSWERS || session.answersBytes >= MAX_ANSWER_BYTES
    if (isFull) return { type: 'refused', reason: 'answersFull' }
    if (!this.#hasCapacity(timestamp)) return { type: 'refused', reason: 'tableFull' }
    return { type: 'run', session }
  }

  /** Returns the result that is kept for the command's sequence, without using the session. */
  storedAnswer({ id, sequence }: SessionCommand): SessionAnswer | undefined {
    const session = this.#sessions.get(id)
    return session && answerTo(session, sequence)
  }

  /** Keeps the result of a command that ran, until the client acknowledges it (§8). */
  answered(session: LiveSession, answer: SessionAnswer): SessionReply {
    const editable = this.#sessions.editable(session)
    editable.lastSequence = answer.sequence
    this.#bytes += editable.keep(answer)
    return new EncodedReply(answer)
  }

  /**
   * Returns all sessions for a snapshot, in the order of their expiry checks. Later changes don't affect the result.
   */
  capture(): readonly SessionRecord[] {
    return this.#sessions.capture()
  }

  /** Replaces all sessions. */
  replace(records: readonly SessionRecord[]): void {
    this.#sessions = new SessionRing()
    this.#bytes = 0
    for (const record of records) this.#add(record)
  }

  #getUnexpired(id: string, timestamp: number): LiveSession | null {
    const held = this.#sessions.get(id)
    return held === undefined || this.#isExpired(held, timestamp) ? null : held
  }

  #isExpired({ activeAt, ttlMs }: SessionRecord, timestamp: number): boolean {
    return this.#rules.isSessionExpired(timestamp - activeAt, ttlMs)
  }

  #hasCapacity(timestamp: number): boolean {
    if (this.#bytes < MAX_TABLE_BYTES) return true
    for (let count = 0; count < SWEPT_WHEN_FULL; count++) this.#sweepNext(timestamp)
    return this.#bytes < MAX_TABLE_BYTES
  }

  #sweep(timestamp: number): void {
    for (let count = 0; count < SWEPT_PER_ENTRY; count++) this.#sweepNext(timestamp)
  }

  /** Checks the next session in round-robin order, and deletes it if it has expired. */
  #sweepNext(timestamp: number): void {
    const record = this.#sessions.rotate()
    if (record !== undefined && this.#isExpired(record, timestamp)) this.#delete(record)
  }

  /**
   * Adds a session. If an expired session with the same id hasn't been deleted yet, the new one replaces it and takes
   * its place in the order of expiry checks.
   */
  #add(record: SessionRecord): LiveSession {
    const before = this.#sessions.get(record.id)
    if (before !== undefined) this.#bytes -= recordBytes(before)
    this.#bytes += recordBytes(record)
    return this.#sessions.set(record, before)
  }

  #delete(session: LiveSession): void {
    this.#sessions.delete(session)
    this.#bytes -= recordBytes(session)
  }
}

/** A class, so that `copyResult` passes it unchanged: an encoded result never changes, and may be large. */
class EncodedReply {
  readonly type = 'answered'
  readonly answer: SessionAnswer

  constructor(answer: SessionAnswer) {
    this.answer = answer
  }
}

/** A class for the same reason. */
class OpenedReply {
  readonly type = 'opened'
  readonly openedAt: LogIndex
  readonly acknowledged: number
  readonly lastSequence: number

  constructor(session: SessionRecord) {
    this.openedAt = session.openedAt
    this.acknowledged = session.acknowledged
    this.lastSequence = session.lastSequence
  }
}

/** Finds the stored result of a sequence by binary search. */
function answerTo({ answers }: SessionRecord, sequence: number): SessionAnswer | undefined {
  let low = 0
  let high = answers.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((answers[middle]?.sequence ?? 0) < sequence) low = middle + 1
    else high = middle
  }
  return answers[low]?.sequence === sequence ? answers[low] : undefined
}
