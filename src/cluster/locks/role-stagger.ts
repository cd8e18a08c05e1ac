// Staggers this process's role requests: one at a time, with a pause after each role that was free. Otherwise, when
// processes start together, the first one would get all the roles.
import type { Engine } from '../engine/engine.js'

/** Time that other processes get to request the next role, in ms. */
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
