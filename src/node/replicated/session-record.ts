// The replicated state of one session: the record stored in snapshots, its mutable in-memory form, and size accounting.
import { portableCrc32 } from '../../codec/portable-crc32.js'
import type { EncodedResult } from '../../codec/result-codec.js'
import type { LogIndex, Term } from '../../core/types.js'

/** The result of one command, kept until the client acknowledges it. */
export interface SessionAnswer extends EncodedResult {
  readonly sequence: number
  /** Index of the command in the log. */
  readonly index: LogIndex
  readonly term: Term
  /**
   * The `commandChecksum` of the command that ran, by which a client recognizes another client's answer. It isn't
   * replicated or persisted, so only a node that ran the command knows it, and it must never decide what is applied.
   */
  readonly checksum?: number | undefined
}

/** Returns a checksum of an encoded command. It has 30 bits, so that V8 stores it without an allocation. */
export function commandChecksum(command: Uint8Array): number {
  return portableCrc32(command) >>> 2
}

export interface SessionRecord {
  readonly id: string
  /** Index of the entry that opened the session. */
  readonly openedAt: LogIndex
  readonly ttlMs: number
  /** When the session was last used: the timestamp of its latest log entry. */
  readonly activeAt: number
  /** The client no longer needs the results up to this sequence, and no command up to it runs any more. */
  readonly acknowledged: number
  /** The highest sequence that ran. */
  readonly lastSequence: number
  /** Results of the sequences above `acknowledged` that ran, ascending. */
  readonly answers: readonly SessionAnswer[]
  /** Approximate total size of the stored results in `answers`, in bytes, including per-result overhead. */
  readonly answersBytes: number
}

/**
 * The mutable form of a session. It is updated in place, because copying it for each command would take longer than
 * applying most commands.
 */
export class LiveSession implements SessionRecord {
  readonly id: string
  readonly openedAt: LogIndex
  readonly ttlMs: number
  activeAt: number
  acknowledged: number
  lastSequence: number
  answers: SessionAnswer[]
  answersBytes: number
  /** Whether a snapshot may still be reading this object. */
  isCaptured = false
  /** Private, so that records are equal if their replicated state is. */
  #hasOneClient = false
  /** The neighbors in the `SessionRing`. A separate object for them would cost a cache miss at each expiry check. */
  #previous: LiveSession = this
  #next: LiveSession = this

  constructor(record: SessionRecord) {
    this.id = record.id
    this.openedAt = record.openedAt
    this.ttlMs = record.ttlMs
    this.activeAt = record.activeAt
    this.acknowledged = record.acknowledged
    this.lastSequence = record.lastSequence
    this.answers = record.answers.slice()
    this.answersBytes = record.answersBytes
  }

  /**
   * Whether this node has seen the session begin, and no second request to open it. Such a session has one client, so
   * its commands need no checksum. Not replicated.
   */
  get hasOneClient(): boolean {
    return this.#hasOneClient
  }

  set hasOneClient(hasOneClient: boolean) {
    this.#hasOneClient = hasOneClient
  }

  get next(): LiveSession {
    return this.#next
  }

  linkBefore(next: LiveSession): void {
    this.#previous = next.#previous
    this.#next = next
    this.#previous.#next = this
    next.#previous = this
  }

  unlink(): void {
    this.#previous.#next = this.#next
    this.#next.#previous = this.#previous
    // A snapshot may still hold this session, which must not keep those that are removed after it.
    this.#previous = this
    this.#next = this
  }

  touch(timestamp: number): void {
    this.activeAt = Math.max(this.activeAt, timestamp)
  }

  /**
   * Drops the results up to `upTo`, and returns the bytes freed. A client may acknowledge sequences that never ran,
   * which prevents them from running.
   */
  acknowledge(upTo: number): number {
    if (upTo <= this.acknowledged) return 0
    const before = this.answersBytes
    this.acknowledged = upTo
    this.lastSequence = Math.max(this.lastSequence, upTo)
    this.answers = this.answers.filter(({ sequence }) => sequence > upTo)
    this.answersBytes = answersBytes(this.answers)
    return before - this.answersBytes
  }

  /** Stores a result, and returns its size in bytes. */
  keep(answer: SessionAnswer): number {
    const bytes = answerBytes(answer)
    // Many sessions keep only one result, and `push` would reserve room for 17.
    if (this.answers.length === 0) this.answers = [answer]
    else this.answers.push(answer)
    this.answersBytes += bytes
    return bytes
  }
}

/** Rough size of a session in memory without its answers, in bytes. */
const RECORD_BYTES = 256
/** Approximate memory overhead of a stored result, excluding its data, in bytes. */
const ANSWER_BYTES = 64

/** Returns a session's approximate size, which counts against the session table's size limit, in bytes. */
export function recordBytes(record: Pick<SessionRecord, 'answersBytes'>): number {
  return RECORD_BYTES + record.answersBytes
}

/** Returns the approximate total size of a session's stored results, in bytes. */
export function answersBytes(answers: readonly SessionAnswer[]): number {
  let bytes = 0
  for (const answer of answers) bytes += answerBytes(answer)
  return bytes
}

function answerBytes({ data }: SessionAnswer): number {
  return ANSWER_BYTES + data.length
}
