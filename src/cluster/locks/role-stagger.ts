// In what order this process asks for roles, and how fast: one after the other, with a pause after one that was free. Processes that start
// together would otherwise leave all roles to the one that was first.
import type { Engine } from '../engine/engine.js'

/** How long the others have to ask for the next role, ms. */
const PAUSE_MS = 500

export class RoleStagger {
  readonly #engine: Engine
  #last: Promise<void> = Promise.resolve()

  constructor(engine: Engine) {
    this.#engine = engine
  }

  /**
   * Resolves when it is the caller's turn, or the signal aborts. Then call the function it returns, with whether the
   * role was free.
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
