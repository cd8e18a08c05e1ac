// Counts what a transport refused or dropped, and warns of it. A warning of one kind comes at most every ten seconds,
// because outsiders control how often it is triggered.
import { oneLine } from '../../values.js'

/** Counted since the transport was created. */
export interface TcpCounters {
  /** Connections closed for a frame that was damaged, too long or not a message. */
  readonly rejectedFrames: number
  /** Connections closed because the hello was wrong, or came from another node than the one dialled. */
  readonly rejectedHellos: number
  /**
   * Certificates that were refused: unknown authority, expired, revoked, for another node or cluster, or none at all.
   */
  readonly rejectedCertificates: number
  /** Connections closed because the other end didn't know the secret. */
  readonly rejectedSecrets: number
  /** Connections closed because the other end spoke without TLS. */
  readonly rejectedPlain: number
  /** Times that changed files held no consistent credentials, so the old ones stayed in use. */
  readonly failedReloads: number
  /** Connections closed because no hello came within 5 s. */
  readonly lateHellos: number
  /** Connections closed because too many were open, or too many hadn't sent a hello yet. */
  readonly rejectedConnections: number
  /** Times that a peer refused our hello. */
  readonly refusedByPeers: number
  /** Connections closed because the other end fell silent. */
  readonly silentPeers: number
  /** Attempts to connect that failed. */
  readonly failedDials: number
  /** Messages that were not sent because too much was waiting, the dial failed or no address was known. */
  readonly droppedMessages: number
  /** Messages that were not sent because they are longer than a frame or can't be encoded. */
  readonly unsendableMessages: number
}

type Counter = keyof TcpCounters

/** Time between two warnings of one kind, ms. */
const WARNING_INTERVAL_MS = 10_000

/** Counts, and warns of what somebody should look into. */
export class CounterSet {
  readonly #onWarning: ((warning: string) => void) | null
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
  /** When a warning of a kind was last given, and how often it has been suppressed since. */
  readonly #warned = new Map<string, { readonly atMs: number; unsaid: number }>()

  /** `now` is monotonic, ms. */
  constructor(onWarning: ((warning: string) => void) | null, now: () => number = () => performance.now()) {
    this.#onWarning = onWarning
    this.#now = now
  }

  get counters(): TcpCounters {
    return { ...this.#counts }
  }

  /**
   * Counts. Also gives the `warning`, if there is one, unless one of its kind was given just before. There are as many kinds as this
   * program has causes: nothing that a stranger says may be part of one.
   */
  note(counter: Counter, warning?: string, kind: string = counter): void {
    this.#counts[counter] += 1
    if (warning === undefined || this.#onWarning === null) return
    const last = this.#warned.get(kind)
    const now = this.#now()
    if (last !== undefined && now - last.atMs < WARNING_INTERVAL_MS) {
      last.unsaid += 1
      return
    }
    this.#warned.set(kind, { atMs: now, unsaid: 0 })
    const unsaid = last?.unsaid ?? 0
    // It contains names from hellos and certificates.
    this.#onWarning(oneLine(unsaid > 0 ? `${warning} (and ${unsaid} more like it)` : warning))
  }
}
