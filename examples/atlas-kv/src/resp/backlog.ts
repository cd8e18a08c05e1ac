// How long a connection's commands have waited since their bytes arrived. Commands that are too old are refused, so that the client gets a
// timely answer and later commands still have a chance. This applies only to a client that keeps sending. One that sent a long pipeline at
// once is loading data: it mostly waits for its own commands and wants all of them run. The same goes when there are only a few clients.
import { PATIENCE_MS } from '../node/admission.js'

/** What comes within that time counts as one arrival, ms. */
const GRAIN_MS = 100
/** Commands of a batch came within that time, about. */
const SAME_AGE_MS = 1_000
/** A pipeline that is sent at once comes within that time. */
const BURST_MS = 1_000
/** Up to this many clients may send as far ahead as they like. */
const FEW_CLIENTS = 8
/** How long old commands are still run, so that everything catches up after a period without a leader. */
const CATCH_UP_MS = 1_000
/** The overload is over once nothing has been too old for this long. */
const OVER_MS = 5_000

/** Whether the commands of all clients are too old. */
export class Lateness {
  #since = 0
  #lastAt = Number.NEGATIVE_INFINITY

  /** Called for each batch that is too old. Returns whether that has been so for long enough. */
  lasts(now: number): boolean {
    if (now - this.#lastAt > OVER_MS) this.#since = now
    this.#lastAt = now
    return now - this.#since > CATCH_UP_MS
  }
}

interface Arrival {
  readonly at: number
  /** Bytes of the connection up to its end. */
  end: number
}

interface BacklogOptions {
  /** Ms of a monotonic clock. */
  readonly now: () => number
  /** How many clients are served at the moment. */
  readonly clients: () => number
  /** Of all connections. */
  readonly lateness: Lateness
}

export class Backlog {
  readonly #options: BacklogOptions
  readonly #arrivals: Arrival[] = []
  #lastAt = 0
  #totalBytes = 0
  /** When the commands of the batch came. */
  #batchAt = 0
  /** What comes next was sent earlier, and not taken. */
  #isHeldUp = false
  /** Whether the batch is refused. */
  #isRefused = false

  constructor(options: BacklogOptions) {
    this.#options = options
  }

  add(bytes: number, now: number = this.#options.now()): void {
    this.#totalBytes += bytes
    const last = this.#arrivals.at(-1)
    if (last !== undefined && (this.#isHeldUp || now - last.at < GRAIN_MS)) last.end = this.#totalBytes
    else this.#arrivals.push({ at: now, end: this.#totalBytes })
    if (!this.#isHeldUp) this.#lastAt = now
    this.#isHeldUp = false
  }

  /** The socket takes bytes again, after a pause. */
  resume(): void {
    this.#isHeldUp = true
  }

  /**
   * A batch starts with the first of the last `waitingBytes`. Returns whether it is too late. If so, everything that arrived more than a
   * second before the client's last bytes is refused: the rest has enough time to be answered, and isn't parsed for nothing.
   */
  beginBatch(waitingBytes: number): boolean {
    this.#batchAt = this.#arrivalOf(waitingBytes)
    this.#isRefused = this.#isRefused ? this.ageMs > 0 : this.isTooLate
    return this.#isRefused
  }

  /** How many of the last `waitingBytes` are refused with a batch that comes too late. */
  lateBytes(waitingBytes: number): number {
    const read = this.#totalBytes - waitingBytes
    const firstKept = this.#arrivals.findIndex(({ at }) => this.#lastAt - at < BURST_MS)
    return Math.max(0, (this.#arrivals[firstKept - 1]?.end ?? read) - read)
  }

  /** Whether the first of the last `waitingBytes` came so much later that they may be in time when the batch is not. */
  isLater(waitingBytes: number): boolean {
    return this.#arrivalOf(waitingBytes) - this.#batchAt > SAME_AGE_MS
  }

  /** How long the batch has waited, ms; 0 for a client that loads data. */
  get ageMs(): number {
    const { now, clients } = this.#options
    return this.#lastAt - this.#batchAt < BURST_MS || clients() <= FEW_CLIENTS ? 0 : now() - this.#batchAt
  }

  /** Whether the batch comes too late, as others did before it. */
  get isTooLate(): boolean {
    const { lateness, now } = this.#options
    return this.ageMs > PATIENCE_MS && lateness.lasts(now())
  }

  #arrivalOf(waitingBytes: number): number {
    const read = this.#totalBytes - waitingBytes
    while ((this.#arrivals[0]?.end ?? read + 1) <= read) this.#arrivals.shift()
    return this.#arrivals[0]?.at ?? this.#options.now()
  }
}
