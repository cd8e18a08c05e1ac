// Makes the clients' calls and records them for the linearizability check. All times come from this process's clock.
import { isRead, TYPES } from './model.mjs'

/** The error codes that an injected fault can cause. `update` reports LEVEL_CONFLICT when it times out. */
const EXPECTED_CODES = ['KILLED', 'LEVEL_CONNECTION_LOST', 'LEVEL_CONFLICT']

export class History {
  /** @type {import('helios-raft/testing').Operation<import('./model.mjs').Input, unknown>[]} */
  operations = []
  /**
   * Counts of answered operations by type, conditional writes whose condition failed, and writes of unknown outcome.
   */
  counts = { ...Object.fromEntries(TYPES.map((type) => [type, 0])), conflicts: 0, unknown: 0 }
  /** Number of failed calls that certainly had no effect. */
  rejected = 0
  #writesBy = new Map()

  /** Returns how many writes a process has acknowledged. */
  writesBy(process) {
    return this.#writesBy.get(process) ?? 0
  }

  /**
   * Makes a call and records it. Resolves with the output, or with undefined if the call failed.
   * @param {import('../support/node-process.mjs').NodeProcess} process
   * @param {number} client
   * @param {import('./model.mjs').Input} input
   */
  async call(process, client, input) {
    // The operation's outcome stays unknown unless an answer arrives.
    const operation = { client, input, invokedMs: performance.now(), returnedMs: Infinity, outcome: 'unknown' }
    this.operations.push(operation)
    try {
      const output = await process.ask('operate', { input, client })
      Object.assign(operation, { returnedMs: performance.now(), outcome: 'ok', output })
      this.counts[output === false ? 'conflicts' : input.type] += 1
      if (!isRead(input)) this.#writesBy.set(process, this.writesBy(process) + 1)
      return output
    } catch ({ code, message, outcome }) {
      if (!EXPECTED_CODES.includes(code)) throw new Error(`${input.type} on ${process.id} failed: ${code}: ${message}`)
      if (outcome === 'rejected') {
        Object.assign(operation, { returnedMs: performance.now(), outcome: 'rejected' })
        this.rejected += 1
      } else if (!isRead(input)) this.counts.unknown += 1
      return undefined
    }
  }
}
