// A client that writes through a session on any running NodeProcess. It retries each sequence number until it is
// acknowledged, so a cluster must apply exactly the acknowledged writes. The node's program handles `open` and `write`.
import { setTimeout as pause } from 'node:timers/promises'

export class SessionClient {
  acknowledged = 0
  attempts = 0
  #options
  /** The process incarnations in which the session is open. */
  #opened = new WeakSet()
  #openedAt = 0

  /**
   * @param options - `processes` to choose from; `openMs` and `writeMs`, the timeouts of the two calls; `retryMs`, the
   * pause after a failed call; `idleMs`, the pause while no process is up; `hasEnded()`, which abandons the current
   * write; and `onWrite({ sequence, result })`, called for each acknowledged write
   */
  constructor(id, options) {
    this.id = id
    this.#options = { hasEnded: () => false, onWrite: () => {}, ...options }
  }

  /** Writes until `isOver` returns true and the last sequence number is acknowledged. */
  async work(isOver) {
    while (!isOver()) {
      const sequence = this.acknowledged + 1
      while (!(await this.#attempt(sequence))) if (this.#options.hasEnded()) return
    }
  }

  async #attempt(sequence) {
    const { processes, openMs, writeMs, retryMs, idleMs, onWrite } = this.#options
    const up = processes.filter(({ isUp }) => isUp)
    const process = up[Math.floor(Math.random() * up.length)]
    if (process === undefined) return await pause(idleMs, false)
    this.attempts += 1
    const { id } = this
    const { incarnation } = process
    let result
    try {
      if (!this.#opened.has(incarnation)) {
        this.#openedAt = await process.ask('open', { id, openedAt: this.#openedAt, timeoutMs: openMs })
        this.#opened.add(incarnation)
      }
      result = await process.ask('write', { id, sequence, timeoutMs: writeMs })
    } catch (error) {
      if (error.code === 'RAFT_SESSION_EXPIRED') throw error
      return await pause(retryMs, false)
    }
    this.acknowledged = sequence
    onWrite({ sequence, result })
    return true
  }
}
