// Counts clients that use the wrong protocol for a port, exceed a limit or are refused, and logs how to fix it. Logging is
// rate-limited, so that a frequent health check or many misconfigured clients cannot flood the log.
import type { Logger } from 'helios-raft'

/** Log message for each fault, with advice on how to fix it. */
const FAULTS = {
  httpToResp:
    'A client speaks HTTP to the port for Redis clients, and was refused: HTTP has its own port, set by --http',
  tlsToResp:
    'A client speaks TLS to the port for Redis clients, which has none: let it connect without TLS, or give this server --tls-cert',
  badResp: 'A client was disconnected, because what it sent is not RESP: it is broken, or not a Redis client',
  respToHttp:
    'A client speaks RESP to the port for HTTP, and was refused: Redis clients have their own port, set by --listen',
  tlsToHttp:
    'A client speaks TLS to the port for HTTP, which has none: use http:// there, or give this server --tls-cert',
  badHttp: 'A client was disconnected, because what it sent is not HTTP: it is broken, or not an HTTP client',
  plainToTls:
    'Refused a client that connected without TLS to a TLS-only port: redis-cli needs --tls --cacert FILE, and HTTP https://',
  badTls: 'A client failed the TLS handshake',
  protectedMode:
    'Protected mode refused a client or node that did not connect over loopback: give every node --requirepass-file FILE, or --protected-mode=false if anyone who reaches it may read and change everything',
  clientMemory:
    'A client was disconnected, because the buffers of all Redis clients exceeded 512 MiB. Some of its commands may have run: send shorter pipelines, or read replies while sending',
  unreadReplies:
    'A client was disconnected, because it left its replies unread for a minute. Some of its commands may have run: send shorter pipelines, or read replies while sending',
  incompleteCommand:
    'A client was disconnected, because it sent nothing for a minute within a command. Its earlier commands may have run: check whether the client is overloaded',
  idleHttp:
    'An idle HTTP connection was closed, or a half-closed one, because a new client needed its file descriptor: raise the limit (ulimit -n, or LimitNOFILE of systemd)',
} as const

export type ClientFault = keyof typeof FAULTS

/** Each fault is logged once per address within this period, ms. */
const PERIOD_MS = 600_000
/** Maximum number of log lines per period. */
const MAX_LINES = 20

interface ClientFaultsOptions {
  readonly logger: Pick<Logger, 'warn'>
  /** Monotonic clock, in ms. */
  readonly now: () => number
}

export class ClientFaults {
  readonly #options: ClientFaultsOptions
  readonly #counts = new Map<ClientFault, number>()
  /** (fault, address) pairs already logged in this period. */
  readonly #logged = new Set<string>()
  #beganAt = Number.NEGATIVE_INFINITY
  #suppressedCount = 0

  constructor(options: ClientFaultsOptions) {
    this.#options = options
  }

  /** Returns the total count of the given faults. */
  count(...faults: readonly ClientFault[]): number {
    return faults.reduce((sum, fault) => sum + (this.#counts.get(fault) ?? 0), 0)
  }

  /**
   * Counts a fault and logs it, subject to the rate limit.
   * @param address - the client's address without its ephemeral port
   * @param reason - a detail, such as the parser's or TLS error
   */
  add(fault: ClientFault, address: string | undefined, reason?: string): void {
    const { logger, now } = this.#options
    this.#counts.set(fault, this.count(fault) + 1)
    if (now() - this.#beganAt >= PERIOD_MS) {
      this.#beganAt = now()
      this.#logged.clear()
    }
    const name = `${fault} ${address}`
    if (this.#logged.has(name) || this.#logged.size >= MAX_LINES) {
      this.#suppressedCount += 1
      return
    }
    this.#logged.add(name)
    logger.warn(
      { address, reason, ...(this.#suppressedCount === 0 ? {} : { leftOut: this.#suppressedCount }) },
      FAULTS[fault],
    )
    this.#suppressedCount = 0
  }
}
