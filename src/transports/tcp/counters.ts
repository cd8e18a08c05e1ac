// Counts what a transport rejected or dropped, and emits warnings. Each kind of warning is limited to one every ten
// seconds, because remote clients control how often it is triggered.
import type { WarningListener } from '../../base/transport-warnings.js'
import { oneLine } from '../../base/values.js'

/** Counters of a transport, cumulative since it was created. */
export interface TcpCounters {
  /** Connections closed because of a frame that was corrupt, too long or not a valid message. */
  readonly rejectedFrames: number
  /** Connections closed because the hello was invalid, or came from a different node than the one dialled. */
  readonly rejectedHellos: number
  /**
   * Certificates that were refused: unknown authority, expired, revoked, for another node or cluster, or none at all.
   */
  readonly rejectedCertificates: number
  /** Connections closed because the other end didn't know the secret. */
  readonly rejectedSecrets: number
  /** Connections closed because the peer didn't use TLS. */
  readonly rejectedPlain: number
  /** Failed reloads of changed credential files, after which the old credentials stayed in use. */
  readonly failedReloads: number
  /** Connections closed because no hello arrived within 5 s. */
  readonly lateHellos: number
  /** Connections closed because too many were open, or too many hadn't sent a hello yet. */
  readonly rejectedConnections: number
  /** Number of times that a peer refused this node's hello. */
  readonly refusedByPeers: number
  /** Connections closed because the peer stopped responding. */
  readonly silentPeers: number
  /** Failed connection attempts. */
  readonly failedDials: number
  /** Messages dropped because the queue was full, the dial failed or no address was known. */
  readonly droppedMessages: number
  /** Messages that were not sent because they are longer than a frame or can't be encoded. */
  readonly unsendableMessages: number
}

type Counter = keyof TcpCounters

/** Minimum interval between two warnings of the same kind, in ms. */
const WARNING_INTERVAL_MS = 10_000

/** The kinds of warnings that a peer causes by being down or slow. */
const ROUTINE_KINDS: readonly string[] = ['failedDials', 'lateHellos', 'silentPeers', 'droppedMessages']

/** The transport's counters, with rate-limited warnings. */
export class CounterSet {
  readonly #onWarning: WarningListener
  readonly #counts: Record<Counter, number> = {
    rejectedFrames: 0,
    rejectedHellos: 0,
    rejectedCertificates: 0,
    rejectedSecrets: 0,
    rejectedPlain: 0,
    failedReloads: 0,
    lateHellos: 0,
    rejectedConnections: 0,
    refusedByPeers: 0,
    silentPeers: 0,
    failedDials: 0,
    droppedMessages: 0,
    unsendableMessages: 0,
  }
  readonly #now: () => number
  /** For each kind of warning, when it was last emitted and how many have been suppressed since. */
  readonly #warned = new Map<string, { readonly atMs: number; unsaid: number }>()

  /** `now` returns monotonic time in ms. */
  constructor(onWarning: WarningListener, now: () => number = () => performance.now()) {
    this.#onWarning = onWarning
    this.#now = now
  }

  get counters(): TcpCounters {
    return { ...this.#counts }
  }

  /**
   * Increments a counter and emits `warning`, if given, unless one of the same kind was emitted recently. `kind` must
   * come from a fixed set and never include remote input.
   */
  record(counter: Counter, warning?: string, kind: string = counter): void {
    this.#counts[counter] += 1
    if (warning === undefined) return
    const last = this.#warned.get(kind)
    const now = this.#now()
    if (last !== undefined && now - last.atMs < WARNING_INTERVAL_MS) {
      last.unsaid += 1
      return
    }
    this.#warned.set(kind, { atMs: now, unsaid: 0 })
    const suppressed = last?.unsaid ?? 0
    const rank = last === undefined ? 'new' : 'repeated'
    // Escape the text, because it may contain names from hellos and certificates.
    const text = oneLine(suppressed > 0 ? `${warning} (and ${suppressed} more like it)` : warning)
    this.#onWarning(text, ROUTINE_KINDS.includes(kind) ? 'routine' : rank)
  }
}
