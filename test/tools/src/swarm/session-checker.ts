// Compares each command of a session with what the state machines did with it (§8). It is applied at most once in the whole
// log. If its client got an answer, it was applied exactly once with that result. If its client was told that it was rejected, it
// was never applied.
import type { LogIndex } from '../../../../dist/core/types.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'

/** Commands of sessions are numbered from here on, above those of all other clients. */
export const SESSION_COMMANDS = 0xc000_0000

/** The answer that a client got for one of its commands. */
interface SessionAnswerHeard {
  readonly number: number
  readonly index: LogIndex
  readonly result: unknown
}

export class SessionChecker {
  readonly #invariants: Invariants
  /** Where each command was applied, by its number. */
  readonly #applied = new Map<number, LogIndex>()
  /** Where its client was told that it was applied. */
  readonly #answered = new Map<number, LogIndex>()
  readonly #rejected = new Set<number>()

  constructor(invariants: Invariants) {
    this.#invariants = invariants
  }

  /** A state machine applies the command, which may be one of a session. Called again at each replay of the entry. */
  applies(command: Uint8Array, index: LogIndex): void {
    const number = new DataView(command.buffer, command.byteOffset).getUint32(0)
    if (number < SESSION_COMMANDS) return
    const first = this.#applied.get(number) ?? index
    if (first !== index) {
      this.#fail('session-once', `command ${number} of a session was applied at ${first} and at ${index}`)
    }
    this.#applied.set(number, first)
  }

  answered({ number, index, result }: SessionAnswerHeard): void {
    const applied = this.#applied.get(number)
    if (applied !== index) {
      const where = applied === undefined ? 'nowhere' : `at ${applied}`
      this.#fail('session-answer', `command ${number} was answered with index ${index}, and was applied ${where}`)
    }
    const before = this.#answered.get(number) ?? index
    if (before !== index)
      this.#fail('session-answer', `command ${number} was answered with ${before} and with ${index}`)
    this.#answered.set(number, index)
    const due = this.#invariants.resultAt(index)
    if (due !== undefined && JSON.stringify(due.result) !== JSON.stringify(result)) {
      this.#fail(
        'session-answer',
        `the answer of command ${number} is not what the state machines returned at ${index}`,
      )
    }
  }

  /** The client was told that the command wasn't applied and won't be, and never asked again. */
  rejected(number: number): void {
    this.#rejected.add(number)
  }

  /** A session ended although it never expires and its client never repeated a command that it had acknowledged. */
  lost(client: string, reason: string): void {
    this.#fail('session-answer', `the session of ${client}, which does not expire, is over: ${reason}`)
  }

  /** A node answered `replicas` with a count of voters that hold the entry durably. */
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

  /** Called at the end of a run. */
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
