// Makes a Socket.IO adapter wait until it knows all other servers before it sends a request such as `fetchSockets`.
// Socket.IO asks only the servers that have announced themselves, so a late announcement would make an incomplete
// answer look complete. The adapter therefore first pings the processes that it doesn't know. A channel keeps each
// sender's order, so a process's announcement arrives before its reply to the ping.
import { after, monotonicNow } from '../../base/timers.js'

/** How long a new adapter waits for processes that may have no Socket.IO server to answer a ping, in ms. */
const STARTUP_MS = 1_000
/** How often a pending request checks whether a silent process has timed out, in ms. */
const CHECK_MS = 50

/** Another process with a Socket.IO server. */
interface Server {
  heardAt: number
  /** The number of the last ping that this server answered; null if it has answered none. */
  answered: number | null
}

interface DiscoveryOptions {
  readonly ownId: string
  readonly members: () => readonly string[]
  /** How long a server may be silent before it counts as gone, in ms. */
  readonly timeoutMs: number
  readonly ping: (number: number) => void
}

/** A namespace's adapter that is about to send a request to the other servers. */
export interface Asker {
  readonly createdAt: number
  knows(process: string): boolean
}

export class ServerDiscovery {
  readonly #options: DiscoveryOptions
  readonly #startedAt = monotonicNow()
  readonly #servers = new Map<string, Server>()
  readonly #waiters = new Set<() => void>()
  /**
   * The sequence number of the last ping. It starts from the wall clock, so that a late reply to a ping from before
   * this process restarted is ignored.
   */
  #lastPing = Date.now() * 1_000

  constructor(options: DiscoveryOptions) {
    this.#options = options
  }

  heard(process: string): void {
    if (process === this.#options.ownId) return
    const server = this.#servers.get(process)
    if (server === undefined) {
      this.#forgetSilent()
      this.#servers.set(process, { heardAt: monotonicNow(), answered: null })
      this.#options.ping(++this.#lastPing)
    } else server.heardAt = monotonicNow()
  }

  isPresent(process: string): boolean {
    this.#forgetSilent()
    return process === this.#options.ownId || this.#servers.has(process)
  }

  /** Records that a process has closed its server. */
  left(process: string): void {
    this.#servers.delete(process)
    this.#checkAll()
  }

  answered(process: string, ping: number): void {
    const server = this.#servers.get(process)
    if (server !== undefined) server.answered = Math.max(ping, server.answered ?? 0)
    this.#checkAll()
  }

  /**
   * Resolves once the adapter knows every server that currently serves the adapter's namespace. Returns null if there
   * is no need to wait.
   */
  whenKnown(asker: Asker): Promise<void> | null {
    const ping = this.#lastPing + 1
    const askedAt = monotonicNow()
    if (this.#missing(asker, ping).length === 0) return null
    this.#options.ping(++this.#lastPing)
    return new Promise((resolve) => {
      let cancel = (): void => {}
      const check = (): void => {
        cancel()
        const missing = this.#missing(asker, ping)
        if (missing.length > 0 && monotonicNow() - askedAt < this.#options.timeoutMs) {
          cancel = after(CHECK_MS, check)
          return
        }
        // Stop waiting for a server that sends messages but hasn't answered, so that it can't delay every request.
        for (const process of missing) this.#servers.delete(process)
        this.#waiters.delete(check)
        resolve()
      }
      this.#waiters.add(check)
      check()
    })
  }

  #missing(asker: Asker, ping: number): readonly string[] {
    this.#forgetSilent()
    const now = monotonicNow()
    const isAwaited = ({ answered }: Server): boolean =>
      answered === null ? now - asker.createdAt < STARTUP_MS : answered < ping
    const servers = [...this.#servers].flatMap(([process, server]) => (isAwaited(server) ? process : []))
    const members = now - this.#startedAt < STARTUP_MS ? this.#options.members() : null
    // Until this process has joined the cluster, its member list is empty. Return a placeholder id that never answers,
    // so that requests still wait.
    const unheard = members?.length === 0 ? [''] : (members ?? []).filter((process) => !this.isPresent(process))
    return [...servers, ...unheard].filter((process) => !asker.knows(process))
  }

  #forgetSilent(): void {
    const now = monotonicNow()
    for (const [process, { heardAt }] of this.#servers) {
      if (now - heardAt >= this.#options.timeoutMs) this.#servers.delete(process)
    }
  }

  #checkAll(): void {
    for (const check of this.#waiters) check()
  }
}
