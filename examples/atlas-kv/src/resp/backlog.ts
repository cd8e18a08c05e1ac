// Tracks how long a connection's commands have waited since their bytes arrived. Commands that are too old are
// rejected, so that the client gets a timely reply and later commands can still succeed. This applies only to a client
// that keeps sending. A client that sent a long pipeline in one burst is bulk loading: it mostly waits on its own
// commands and wants all of them run. Nothing is rejected either when there are only a few clients.
import { MAX_WAIT_MS } from '../node/admission.js'

/** Bytes received within this interval count as one arrival, in ms. */
const ARRIVAL_WINDOW_MS = 100
/** Approximate maximum spread of arrival times within one batch. */
const SAME_AGE_MS = 1_000
/** Bytes that arrive within this interval count as one burst, such as a pipeline sent in one go. */
const BURST_MS = 1_000
/** With at most this many clients, pipelines may be arbitrarily deep. */
const FEW_CLIENTS = 8
/**
 * Grace period during which old commands still run, so that the server can catch up after a period without a leader.
 */
const CATCH_UP_MS = 1_000
/** The overload ends once no batch has been too old for this long. */
const OVERLOAD_RESET_MS = 5_000

/** Detects sustained overload: commands that keep being too old, across all clients. */
export class OverloadDetector {
  #since = 0
  #lastAt = Number.NEGATIVE_INFINITY

  /** Records a batch that is too old. Returns whether the overload has outlasted the grace period. */
  recordLateBatch(now: number): boolean {
    if (now - this.#lastAt > OVERLOAD_RESET_MS) this.#since = now
    this.#lastAt = now
    return now - this.#since > CATCH_UP_MS
  }
}

interface Arrival {
  readonly at: number
  /** Offset in the connection's byte stream at which this arrival ends. */
  end: number
}

interface BacklogOptions {
  /** Returns monotonic time, in ms. */
  readonly now: () => number
  /** Returns the number of clients currently being served. */
  readonly clients: () => number
  /** Overload detector shared by all connections. */
  readonly lateness: OverloadDetector
}

export class Backlog {
  readonly #options: BacklogOptions
  readonly #arrivals: Arrival[] = []
  #lastAt = 0
  #totalBytes = 0
  /** Arrival time of the current batch's commands. */
  #batchAt = 0
  /** Whether the next bytes were sent earlier, but held up while the socket was paused. */
  #isHeldUp = false
  /** Whether the current batch is rejected. */
  #isRefused = false
  /** Input that arrived up to this time is a bulk load. */
  #bulkLoadUntil = Number.NEGATIVE_INFINITY

  constructor(options: BacklogOptions) {
    this.#options = options
  }

  add(bytes: number, now: number = this.#options.now()): void {
    this.#totalBytes += bytes
    const last = this.#arrivals.at(-1)
    if (last !== undefined && (this.#isHeldUp || now - last.at < ARRIVAL_WINDOW_MS)) last.end = this.#totalBytes
    else this.#arrivals.push({ at: now, end: this.#totalBytes })
    if (!this.#isHeldUp) this.#lastAt = now
    this.#isHeldUp = false
  }

  /** Records that the socket has resumed after a pause. */
  resume(): void {
    this.#isHeldUp = true
  }

  /** Marks the input received so far as a bulk load, which is never late. Later input is unaffected. */
  markBulkLoad(): void {
    this.#bulkLoadUntil = this.#options.now()
  }

  /**
   * Starts a batch at the first of the `waitingBytes` unparsed bytes, and returns whether it is too late. If so,
   * everything that arrived more than a second before the client's latest bytes is rejected, so that the rest can be
   * served in time and isn't parsed in vain.
   */
  beginBatch(waitingBytes: number): boolean {
    this.#batchAt = this.#arrivalOf(waitingBytes)
    this.#isRefused = this.#isRefused ? this.ageMs > 0 : this.isTooLate
    return this.#isRefused
  }

  /** Returns how many of the `waitingBytes` unparsed bytes are rejected along with a late batch. */
  lateBytes(waitingBytes: number): number {
    const read = this.#totalBytes - waitingBytes
    const firstKept = this.#arrivals.findIndex(({ at }) => this.#lastAt - at < BURST_MS)
    return Math.max(0, (this.#arrivals[firstKept - 1]?.end ?? read) - read)
  }

  /**
   * Returns whether the next unparsed bytes arrived so long after the batch that they may be on time even if the batch
   * is late.
   */
  isLater(waitingBytes: number): boolean {
    return this.#arrivalOf(waitingBytes) - this.#batchAt > SAME_AGE_MS
  }

  /** How long the batch has waited, in ms. 0 for a client that is bulk loading. */
  get ageMs(): number {
    const { now, clients } = this.#options
    const isBulkLoad = this.#batchAt <= this.#bulkLoadUntil || this.#lastAt - this.#batchAt < BURST_MS
    return isBulkLoad || clients() <= FEW_CLIENTS ? 0 : now() - this.#batchAt
  }

  /** Whether the batch is too old and the overload has outlasted the grace period. */
  get isTooLate(): boolean {
    const { lateness, now } = this.#options
    return this.ageMs > MAX_WAIT_MS && lateness.recordLateBatch(now())
  }

  #arrivalOf(waitingBytes: number): number {
    const read = this.#totalBytes - waitingBytes
    while ((this.#arrivals[0]?.end ?? read + 1) <= read) this.#arrivals.shift()
    return this.#arrivals[0]?.at ?? this.#options.now()
  }
}
