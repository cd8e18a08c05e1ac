// A client with a session. It sends each command to any running node until it is answered, and remembers the last
// answers, so that it can ask for them again.
import { setTimeout as pause } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { PARTS } from './chain.mjs'

/** Number of answers that each client asks the cluster to keep cached. The cluster's limit is 1,024. */
const KEPT_ANSWERS = 400
const CALL_MS = 5_000
const PACE_MS = 30
/** Error codes that an election, a restart or a slow machine can cause. Any other error is a violation. */
const PASSING_CODES = ['KILLED', 'RAFT_TIMEOUT', 'RAFT_NO_LEADER']

/** @typedef {{ number: number, part: string, command: string, answer?: object }} Call */

export class Client {
  /** Number of commands that were answered. */
  answered = 0
  #id
  #openedAt
  /** @type {Call[]} */
  #calls = []

  /** @param {string} id */
  constructor(id) {
    this.#id = id
  }

  /**
   * Sends commands until `isOver` returns true, and waits for the last answer unless `hasEnded` returns true.
   * @param {{ pickProcess(): object | undefined, isOver(): boolean, hasEnded(): boolean, onAnswer(call: Call): void }}
   * run
   */
  async work({ pickProcess, isOver, hasEnded, onAnswer }) {
    while (!isOver()) {
      const number = this.answered + 1
      const call = { number, part: PARTS[number % PARTS.length], command: `command ${number} of ${this.#id}` }
      while (call.answer === undefined) {
        if (hasEnded()) return
        await pause(PACE_MS)
        const process = pickProcess()
        if (process !== undefined) call.answer = (await this.#send(process, call))?.answer
      }
      onAnswer(call)
      this.answered = number
      this.#calls = [...this.#calls.slice(1 - KEPT_ANSWERS), call]
    }
  }

  /** @param {number} count */
  lastCalls(count) {
    return this.#calls.slice(-count)
  }

  /**
   * Resends a command that was already answered. Resolves with `failed` if it got no answer this time, `forgotten` if
   * the client has meanwhile let the cluster drop the answer, `skipped` if the node read the answer from disk instead
   * of replaying the command, and otherwise `answered`.
   * @param {import('../support/node-process.mjs').NodeProcess} process
   * @param {Call} call
   * @throws if the answer differs from the first
   */
  async retry(process, call) {
    let reply
    try {
      reply = await this.#send(process, call)
    } catch (error) {
      if (error.code === 'RAFT_SESSION_EXPIRED' && call.number <= this.answered - KEPT_ANSWERS) return 'forgotten'
      throw error
    }
    if (reply === null) return 'failed'
    if (isDeepStrictEqual(reply.answer, call.answer)) return reply.wasSkipped ? 'skipped' : 'answered'
    const [first, second] = [call.answer, reply.answer].map((answer) => JSON.stringify(answer))
    throw new Error(`${call.command} was answered with ${first}, but its retry on ${process.id} with ${second}`)
  }

  async #send(process, { number, part, command }) {
    // Use only even sequence numbers. Because of the gaps, the session doesn't acknowledge answers automatically, so
    // the cluster keeps them cached.
    const sequences = { sequence: 2 * number, acknowledged: 2 * Math.max(0, this.answered - KEPT_ANSWERS) }
    const session = { id: this.#id, openedAt: this.#openedAt, ...sequences }
    try {
      const reply = await process.ask('propose', { ...session, part, command, timeoutMs: CALL_MS })
      this.#openedAt = reply.openedAt
      return reply
    } catch (error) {
      if (PASSING_CODES.includes(error.code)) return null
      throw Object.assign(error, { message: `${command} failed on ${process.id}: ${error.code}: ${error.message}` })
    }
  }
}
