// Staggers this process's requests for roles: it sends one at a time, and pauses after acquiring a role that no process
// held. Otherwise, when several processes start together, the first one would get all the roles.
import type { Engine } from '../engine/engine.js'

/** Pause after acquiring a role, in ms. It gives other processes a chance to request the next role first. */
const PAUSE_MS = 500

export class RoleStagger {
  readonly #engine: Engine
  #last: Promise<void> = Promise.resolve()

  constructor(engine: Engine) {
    this.#engine = engine
  }

  /**
   * Resolves when it is the caller's turn, or when the signal aborts. The caller must then call the returned function
   * with whether the role was free.
   */
  async next(signal: AbortSignal): Promise<(isFree: boolean) => void> {
    const before = this.#last
    let end = (): void => {}
    const ended = new Promise<void>((resolve) => {
      end = resolve
    })
    this.#last = before.then(() => ended)
    await this.#engine.liveness.waiters.settled(before, { signal })
    let isOver = false
    return (isFree) => {
      if (isOver) return
      isOver = true
      const { node, liveness } = this.#engine
      const isAlone = node.status().configuration.members.length === 1
      if (isFree && !isAlone) void liveness.waiters.pause(PAUSE_MS).then(end)
      else end()
    }
  }
}
