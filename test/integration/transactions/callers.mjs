// Callers of the bank, on all of its members. They run in the parent process, so what they were told survives every
// kill. They record each call for `history.mjs`.
import { setTimeout as pause } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { ACCOUNTS, OPENING_CENTS } from './bank.mjs'

export const CALLER_COUNT = 9
const CALL_TIMEOUT_MS = 5_000
/** The codes with which a call may fail while members come and go. */
const EXPECTED_CODES = new Set([
  'KILLED',
  'RAFT_LEADERSHIP_LOST',
  'RAFT_NO_LEADER',
  'RAFT_STOPPED',
  'RAFT_TIMEOUT',
  'RAFT_VERSION',
])

export class Callers {
  /** The longest pause between a caller's calls, which limits the load. */
  maxIdleMs = 40
  /**
   * Each call has its `transaction` and `input`, and `floor`: the length of the journal that was known at its start. It
   * gets an `answer` if it is acknowledged, and `mayTakeEffect` if an attempt has an unknown outcome.
   */
  calls = []
  problems = []
  /** The acknowledged calls, by the way in which they ran. */
  answers = { transaction: 0, command: 0, fallback: 0 }
  /** Attempts with a key after an unknown outcome, repeats of an acknowledged call, and refusals with RAFT_VERSION. */
  counts = { retried: 0, repeated: 0, tooEarly: 0 }
  longestGapMs = 0
  #processes
  #random
  #isOver = false
  #floor = 0
  #lastAnswerAt = null
  #answeredWithKey = []

  constructor(processes, random) {
    this.#processes = processes
    this.#random = random
  }

  get acknowledged() {
    return this.answers.transaction + this.answers.command + this.answers.fallback
  }

  /** Resolves after `end`, once no call is in flight. */
  async work() {
    const loop = async () => {
      while (!this.#isOver) {
        const isRepeat = this.#answeredWithKey.length > 0 && this.#random.chance(0.1)
        if (isRepeat) await this.#repeat(this.#random.pick(this.#answeredWithKey))
        else if (this.#processes.some(({ isUp }) => isUp)) await this.#callOnce()
        await pause(this.#random.between(0, this.maxIdleMs))
      }
    }
    await Promise.all(Array.from({ length: CALLER_COUNT }, loop))
  }

  end() {
    this.#isOver = true
  }

  async #callOnce() {
    const random = this.#random
    const [from, to] = random.shuffle([...ACCOUNTS])
    const isDeposit = this.#membersWith('deposit').length > 0 && random.chance(0.1)
    const id = this.calls.length
    const call = {
      transaction: isDeposit ? 'deposit' : 'transfer',
      input: { id, from, to, cents: random.integer(1, isDeposit ? 60 : OPENING_CENTS / 2) },
      // A member of the previous release would ignore a key. There is none once a transaction has run.
      idempotencyKey: this.answers.transaction > 0 && random.chance(0.5) ? `call-${id}` : undefined,
      floor: this.#floor,
      mayTakeEffect: false,
    }
    this.calls.push(call)
    for (;;) {
      const { answer, error } = await this.#attempt(call)
      if (answer !== undefined) return this.#acknowledge(call, answer)
      call.mayTakeEffect ||= error.outcome !== 'rejected'
      if (call.idempotencyKey === undefined || error.outcome === 'rejected' || this.#isOver) return
      this.counts.retried += 1
    }
  }

  /** Calls again with a key whose outcome is known, sometimes with another input. */
  async #repeat(call) {
    const isMisuse = this.#random.chance(0.2)
    const { id, from, to, cents } = call.input
    // Another order of the fields is the same input.
    const input = { cents: isMisuse ? cents + 1 : cents, to, from, id }
    const { answer, error } = await this.#attempt({ ...call, input }, isMisuse ? 'RAFT_KEY_REUSED' : null)
    if (error !== undefined) return
    this.counts.repeated += 1
    if (isMisuse) this.problems.push(`the key of call ${id} was accepted with another input`)
    else if (!isDeepStrictEqual(answer, call.answer)) {
      this.problems.push(`call ${id} got ${JSON.stringify(call.answer)}, and its repeat ${JSON.stringify(answer)}`)
    }
  }

  async #attempt({ transaction, input, idempotencyKey }, expectedCode = null) {
    const members = this.#membersWith(transaction)
    if (members.length === 0) return { error: { outcome: 'rejected' } }
    try {
      const request = { transaction, input, idempotencyKey, timeoutMs: CALL_TIMEOUT_MS }
      return { answer: await this.#random.pick(members).ask('call', request) }
    } catch (error) {
      if (error.code === 'RAFT_VERSION') this.counts.tooEarly += 1
      if (!EXPECTED_CODES.has(error.code) && error.code !== expectedCode) {
        this.problems.push(`call ${input.id} failed with ${error.code}: ${error.message}`)
      }
      return { error }
    }
  }

  #membersWith(transaction) {
    return this.#processes.filter(({ isUp, args }) => isUp && (transaction === 'transfer' || args[1] === 'second'))
  }

  #acknowledge(call, answer) {
    call.answer = answer
    this.answers[answer.via] += 1
    this.#floor = Math.max(this.#floor, answer.isOverdrawn ? answer.position : answer.position + 1)
    if (call.idempotencyKey !== undefined) this.#answeredWithKey.push(call)
    const now = performance.now()
    this.longestGapMs = Math.max(this.longestGapMs, now - (this.#lastAnswerAt ?? now))
    this.#lastAnswerAt = now
  }
}
