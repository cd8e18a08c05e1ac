// How many descriptors the clients of all ports may use in total. The rest of `ulimit -n` is reserved for the log, snapshots and other
// members: otherwise idle clients could make the node stop or lose its cluster.
import { readFileSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import type { Logger } from 'helios-raft'

/** The reserve, capped at two thirds of the limit. A node in a cluster of three has about 50 open. */
const KEPT = 128
/** The share of the rest, and the maximum, used for probes and for telling clients that the server is full. */
const SLACK = { share: 1 / 3, most: 64 }
/** Connections that a port still serves when another port's clients have taken all the rest. */
const LEAST_OF_PORT = 4
/** Between two warnings, ms. */
const WARNING_MS = 60_000

interface ClientDescriptorsOptions {
  readonly logger: Pick<Logger, 'warn'>
  /** Ms of a monotonic clock. */
  readonly now: () => number
  /** Open files that the process may have. @defaultValue as the system says */
  readonly limit?: number | undefined
}

/** Clients of any port that were turned away. */
export interface Refusals {
  /** Since the start. */
  readonly count: number
  readonly sinceLastMs: number
}

export class ClientDescriptors {
  readonly #options: ClientDescriptorsOptions
  readonly #limit: number
  /** Above this, a connection is closed without a reply. */
  readonly #mostOpen: number
  readonly #mostServed: number
  #openCount = 0
  #warnedAt = Number.NEGATIVE_INFINITY
  #refusedCount = 0
  #refusedAt = 0

  constructor(options: ClientDescriptorsOptions) {
    const { limit = openFilesLimit() } = options
    this.#options = options
    this.#limit = limit
    this.#mostOpen = limit - Math.min(KEPT, Math.floor((2 * limit) / 3))
    this.#mostServed = this.#mostOpen - Math.min(SLACK.most, Math.floor(this.#mostOpen * SLACK.share))
  }

  /** How many clients are served, on all ports together. Infinity without a limit. */
  get mostServed(): number {
    return this.#mostServed
  }

  /** Null before the first. */
  get refusals(): Refusals | null {
    if (this.#refusedCount === 0) return null
    return { count: this.#refusedCount, sinceLastMs: Math.round(this.#options.now() - this.#refusedAt) }
  }

  /** For a port that turns a client away itself. */
  countRefusal(): void {
    this.#refusedCount += 1
    this.#refusedAt = this.#options.now()
  }

  /**
   * Counts the connections of a server. Call it last, when its listeners and its door are set.
   * @param onDropped - a connection was closed without a reply, and the server never sees it
   */
  guard(server: Server, onDropped?: () => void): void {
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    server.on('connection', (socket: Socket) => {
      if (this.#openCount >= this.#mostServed) this.#warn()
      if (this.#openCount >= this.#mostOpen) {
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

  /** Whether the connection that has just come is one too many for a port that serves `servedCount` already. */
  isShort(servedCount: number): boolean {
    return this.#openCount > this.#mostServed && servedCount >= LEAST_OF_PORT
  }

  #warn(): void {
    const { logger, now } = this.#options
    if (now() - this.#warnedAt < WARNING_MS) return
    this.#warnedAt = now()
    logger.warn(
      { openFilesLimit: this.#limit, maxClients: this.#mostServed },
      'Clients are turned away, because the log and the other members need the rest of the open files: raise the limit (ulimit -n, or LimitNOFILE of systemd)',
    )
  }
}

/** Infinity where there is none, as on Windows. */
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

/** Slower, because it gathers much else. */
function limitInReport(): unknown {
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } }
  return report.userLimits?.open_files?.soft
}
