// Limits the file descriptors used by clients across all ports. The rest of `ulimit -n` is reserved for the log,
// snapshots and peers. Otherwise idle clients could stop the node or cut it off from its cluster.
import { readFileSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import type { Logger } from 'helios-raft'

/** Number of reserved descriptors, capped at two thirds of the limit. A node in a three-node cluster uses about 50. */
const RESERVED_DESCRIPTORS = 128
/** Headroom for health probes and "server is full" replies: a share of the unreserved descriptors, up to a maximum. */
const SLACK = { share: 1 / 3, most: 64 }
/** Minimum number of connections that each port serves, even if another port's clients have used up the limit. */
const MIN_PER_PORT = 4
/** Minimum interval between warnings, in ms. */
const WARNING_MS = 60_000

interface ClientDescriptorsOptions {
  readonly logger: Pick<Logger, 'warn'>
  /** Monotonic clock, in ms. */
  readonly now: () => number
  /** The process's open file limit. @defaultValue the limit reported by the OS */
  readonly limit?: number | undefined
}

/** Statistics on refused clients, across all ports. */
export interface Refusals {
  /** Total since startup. */
  readonly count: number
  readonly sinceLastMs: number
}

export class ClientDescriptors {
  readonly #options: ClientDescriptorsOptions
  readonly #limit: number
  /** Above this, a connection is closed without a reply. */
  readonly #maxOpen: number
  readonly #maxClients: number
  #openCount = 0
  #warnedAt = Number.NEGATIVE_INFINITY
  #refusedCount = 0
  #refusedAt = 0
  #closeIdle: (() => boolean) | null = null

  constructor(options: ClientDescriptorsOptions) {
    const { limit = openFilesLimit() } = options
    this.#options = options
    this.#limit = limit
    this.#maxOpen = limit - Math.min(RESERVED_DESCRIPTORS, Math.floor((2 * limit) / 3))
    this.#maxClients = this.#maxOpen - Math.min(SLACK.most, Math.floor(this.#maxOpen * SLACK.share))
  }

  /** Maximum number of clients served across all ports. Infinity if there is no limit. */
  get maxClients(): number {
    return this.#maxClients
  }

  /** Refusal statistics, or null if no client has been refused yet. */
  get refusals(): Refusals | null {
    if (this.#refusedCount === 0) return null
    return { count: this.#refusedCount, sinceLastMs: Math.round(this.#options.now() - this.#refusedAt) }
  }

  /** Counts a refused client. Ports call this when they refuse a client themselves. */
  countRefusal(): void {
    this.#refusedCount += 1
    this.#refusedAt = this.#options.now()
  }

  /**
   * Counts and limits a server's connections. Call it last, after the server's listeners and TLS gate are installed.
   * @param onDropped - called when a connection is closed without a reply, before the server sees it
   */
  guard(server: Server, onDropped?: () => void): void {
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    server.on('connection', (socket: Socket) => {
      if (this.#openCount >= this.#maxClients) this.#warn()
      if (this.#openCount >= this.#maxOpen && !this.reclaim()) {
        this.countRefusal()
        onDropped?.()
        return void socket.destroy()
      }
      this.#openCount += 1
      socket.once('close', () => {
        this.#openCount -= 1
      })
      for (const listener of listeners) Reflect.apply(listener, server, [socket])
    })
  }

  /** Returns whether a port that already serves `servedCount` clients must refuse the newest connection. */
  isExhausted(servedCount: number): boolean {
    return this.#openCount > this.#maxClients && servedCount >= MIN_PER_PORT
  }

  /** Sets how `reclaim` closes an idle connection. `closeIdle` returns false if there is none. */
  reclaimWith(closeIdle: () => boolean): void {
    this.#closeIdle = closeIdle
  }

  /** Closes an idle connection to make room for a new client. Returns false if there is none. */
  reclaim(): boolean {
    return this.#closeIdle?.() ?? false
  }

  #warn(): void {
    const { logger, now } = this.#options
    if (now() - this.#warnedAt < WARNING_MS) return
    this.#warnedAt = now()
    logger.warn(
      { openFilesLimit: this.#limit, maxClients: this.#maxClients },
      'Rejecting clients, because the remaining file descriptors are reserved for the log and the other members: raise the limit (ulimit -n, or LimitNOFILE of systemd)',
    )
  }
}

/** Returns the soft limit on open files, or Infinity if there is none, as on Windows. */
function openFilesLimit(): number {
  const soft = Number(process.platform === 'linux' ? limitInProc() : limitInReport())
  return Number.isSafeInteger(soft) && soft > 0 ? soft : Number.POSITIVE_INFINITY
}

function limitInProc(): string | undefined {
  try {
    return /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1]
  } catch {
    return undefined
  }
}

/** Reads the limit from the diagnostic report. Slower than /proc, because the report collects much more. */
function limitInReport(): unknown {
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } }
  return report.userLimits?.open_files?.soft
}
