// Checks exactly-once semantics for session commands (§8). A command is applied at most once in the whole log. If its
// client got a result, it was applied exactly once with that result. If its client got a rejection, it was never
// applied.
import type { LogIndex } from '../../../../dist/core/types.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'

/** First number used for session commands, above those of all other clients. */
export const SESSION_COMMANDS = 0xc000_0000

/** The response that a client received for one of its commands. */
interface SessionResponse {
  readonly number: number
  readonly index: LogIndex
  readonly result: unknown
}

export class SessionChecker {
  readonly #invariants: Invariants
  /** Log index at which each command was applied, keyed by command number. */
  readonly #applied = new Map<number, LogIndex>()
  /** Log index reported to the client, keyed by command number. */
  readonly #answered = new Map<number, LogIndex>()
  readonly #rejected = new Set<number>()

  constructor(invariants: Invariants) {
    this.#invariants = invariants
  }

  /**
   * Records that a state machine applied a command, ignoring non-session commands. Called again whenever the entry is
   * replayed.
   */
  applies(command: Uint8Array, index: LogIndex): void {
    const number = new DataView(command.buffer, command.byteOffset).getUint32(0)
    if (number < SESSION_COMMANDS) return
    const first = this.#applied.get(number) ?? index
    if (first !== index) {
      this.#fail('session-once', `command ${number} of a session was applied at ${first} and at ${index}`)
    }
    this.#applied.set(number, first)
  }

  answered({ number, index, result }: SessionResponse): void {
    const applied = this.#applied.get(number)
    if (applied !== index) {
      const where = applied === undefined ? 'nowhere' : `at ${applied}`
      this.#fail('session-answer', `command ${number} was answered with index ${index}, and was applied ${where}`)
    }
    const before = this.#answered.get(number) ?? index
    if (before !== index) {
      this.#fail('session-answer', `command ${number} was answered with ${before} and with ${index}`)
    }
    this.#answered.set(number, index)
    const due = this.#invariants.resultAt(index)
    if (due !== undefined && JSON.stringify(due.result) !== JSON.stringify(result)) {
      this.#fail(
        'session-answer',
        `the answer of command ${number} is not what the state machines returned at ${index}`,
      )
    }
  }

  /** Records that the client received a definite rejection for the command and never retried it. */
  rejected(number: number): void {
    this.#rejected.add(number)
  }

  /**
   * Fails the run because a non-expiring session ended, even though its client never retried an acknowledged command.
   */
  lost(client: string, reason: string): void {
    this.#fail('session-answer', `the session of ${client}, which does not expire, is over: ${reason}`)
  }

  /** Checks that the count returned by `replicas` doesn't exceed the number of disks that hold the entry. */
  counted({
    index,
    count,
    holders,
  }: {
    readonly index: LogIndex
    readonly count: number
    readonly holders: number
  }): void {
    if (count <= holders) return
    this.#fail('replica-count', `${count} voters were said to hold ${index}, and ${holders} disks do`)
  }

  /** Checks that no rejected command was applied. Called at the end of a run. */
  check(): void {
    for (const number of this.#rejected) {
      const index = this.#applied.get(number)
      if (index === undefined) continue
      this.#fail('session-answer', `command ${number} was called rejected, and was applied at ${index}`)
    }
  }

  #fail(check: Check, problem: string): void {
    this.#invariants.fail(check, problem)
  }
}
