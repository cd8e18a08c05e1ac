// Detects that the process of another Socket.IO server has exited, so that requests needn't wait `heartbeatTimeout` for
// it. Silence proves nothing, because the process may only be slow. The proof is that nothing listens at its address
// any more, or that a new process has connected under its id.
import type { Channels } from '../../node/layer-access.js'

/** How often the connections are checked, in ms. A check sends nothing while they are up. */
const CHECK_MS = 100

interface Servers {
  /** Whether the process still counts as having a server. If not, it is no longer checked. */
  isPresent(process: string): boolean
  onCrash(process: string): void
}

export class CrashDetector {
  readonly #peers: Pick<Channels, 'runOf' | 'isAbsent'>
  readonly #servers: Servers
  /** The processes with a server, each with the run (one start of the process) that was last heard. */
  readonly #runs = new Map<string, string | null>()
  readonly #probing = new Set<string>()
  readonly #timer: ReturnType<typeof setInterval>

  constructor(peers: Pick<Channels, 'runOf' | 'isAbsent'>, servers: Servers) {
    this.#peers = peers
    this.#servers = servers
    this.#timer = setInterval(() => this.#checkAll(), CHECK_MS).unref()
  }

  /** Call it before a message is handled, so that a restarted process's new server isn't removed with its old one. */
  heard(process: string): void {
    const run = this.#peers.runOf(process)
    this.#reportIfRestarted(process, run)
    this.#runs.set(process, run ?? this.#runs.get(process) ?? null)
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#runs.clear()
  }

  #checkAll(): void {
    for (const process of this.#runs.keys()) {
      const run = this.#peers.runOf(process)
      if (run !== null) this.#reportIfRestarted(process, run)
      else if (this.#servers.isPresent(process)) void this.#probe(process)
      else this.#runs.delete(process)
    }
  }

  #reportIfRestarted(process: string, run: string | null): void {
    const heardRun = this.#runs.get(process) ?? null
    if (run !== null && heardRun !== null && run !== heardRun) this.#report(process)
  }

  async #probe(process: string): Promise<void> {
    if (this.#probing.has(process)) return
    this.#probing.add(process)
    const isAbsent = await this.#peers.isAbsent(process)
    this.#probing.delete(process)
    if (isAbsent && this.#peers.runOf(process) === null) this.#report(process)
  }

  #report(process: string): void {
    if (this.#runs.delete(process)) this.#servers.onCrash(process)
  }
}
