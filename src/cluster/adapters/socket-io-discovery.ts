// Socket.IO asks only the servers that a namespace's adapter has heard of, so the first question of a new namespace would
// get a local answer that looks complete. This class holds it back until the other processes have answered its greeting.
import { after, monotonicNow } from '../../timers.js'

/** How long a new server waits for members that may have no Socket.IO server at all, in ms. */
const STARTUP_MS = 1_000
/** How often a wait checks whether a silent process has timed out, in ms. */
const CHECK_MS = 50

/** The greeting of one new adapter. */
export interface Greeting {
  readonly sentAt: number
  readonly answered: Set<string>
}

export class ServerDiscovery {
  readonly #ownId: string
  readonly #members: () => readonly string[]
  readonly #timeoutMs: number
  readonly #startedAt = monotonicNow()
  /** When each other process was last heard on the channel. */
  readonly #heardAt = new Map<string, number>()
  readonly #waiters = new Set<() => void>()

  /** @param timeoutMs - the silence after which a server counts as gone */
  constructor(ownId: string, members: () => readonly string[], timeoutMs: number) {
    this.#ownId = ownId
    this.#members = members
    this.#timeoutMs = timeoutMs
  }

  /** Returns whether the process is new. */
  heard(process: string): boolean {
    if (process === this.#ownId) return false
    const isNew = !this.#heardAt.has(process)
    if (isNew) this.#forgetSilent()
    this.#heardAt.set(process, monotonicNow())
    return isNew
  }

  /** Returns whether questions would still wait for this process's answer. */
  awaits({ sentAt, answered }: Greeting, process: string): boolean {
    return !answered.has(process) && monotonicNow() - sentAt < this.#timeoutMs
  }

  isPresent(process: string): boolean {
    return process === this.#ownId || this.#heardAt.has(process)
  }

  /** Records that a process has closed its server. */
  left(process: string): void {
    this.#heardAt.delete(process)
    this.#checkAll()
  }

  answered(greeting: Greeting, process: string): void {
    if (!this.awaits(greeting, process)) return
    greeting.answered.add(process)
    this.#checkAll()
  }

  /** Resolves once every process has answered or timed out; null if that is so already. */
  whenComplete(greeting: Greeting): Promise<void> | null {
    if (this.#isComplete(greeting)) return null
    return new Promise((resolve) => {
      let cancel = (): void => {}
      const check = (): void => {
        cancel()
        if (!this.#isComplete(greeting)) return void (cancel = after(CHECK_MS, check))
        this.#waiters.delete(check)
        resolve()
      }
      this.#waiters.add(check)
      check()
    })
  }

  #isComplete({ sentAt, answered }: Greeting): boolean {
    const now = monotonicNow()
    // An older release doesn't answer for a namespace that it lacks.
    if (now - sentAt >= this.#timeoutMs) return true
    this.#forgetSilent()
    const isMissing = (id: string): boolean => id !== this.#ownId && !answered.has(id)
    if ([...this.#heardAt.keys()].some(isMissing)) return false
    if (now - this.#startedAt >= STARTUP_MS) return true
    const members = this.#members()
    return members.length > 0 && !members.some(isMissing)
  }

  #forgetSilent(): void {
    const now = monotonicNow()
    for (const [process, at] of this.#heardAt) if (now - at >= this.#timeoutMs) this.#heardAt.delete(process)
  }

  #checkAll(): void {
    for (const check of this.#waiters) check()
  }
}
