// Checks after each entry that every lock is held by the earliest requester that is alive and still wants it. Uses only
// the log.
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { Incarnation } from '../../../../dist/cluster/state/part.js'
import type { AppliedEntry } from './layer-machine.js'

interface Asked {
  readonly process: Incarnation
  readonly ticket: number
}

export class FairnessChecker {
  readonly #invariants: Invariants
  /** Each lock's requesters, in request order. */
  readonly #queues = new Map<string, readonly Asked[]>()

  constructor(invariants: Invariants) {
    this.#invariants = invariants
  }

  /** Called once for each entry, in log order. */
  applied({ index, command, answer, state }: AppliedEntry): void {
    if (command[0] === 'locks' && answer.type !== 'ended') {
      const [, process, asked] = command
      if (asked.type === 'leave') {
        this.#leave(process, asked.ticket)
      } else if (answer.type === 'held' || answer.type === 'waiting') {
        this.#ask(asked.lock, { process, ticket: asked.ticket })
      }
    }
    for (const [lock, queue] of this.#queues) {
      const alive = queue.filter(({ process }) => state.processes.get(process) !== undefined)
      if (alive.length < queue.length) this.#queues.set(lock, alive)
      const [first] = alive
      const { locks } = state.parts
      const token = locks.holderOf(lock)?.token ?? null
      const due = first === undefined ? null : locks.tokenOf(first.process, first.ticket)
      if (token === due && due !== 0) continue
      const who =
        first === undefined ? 'nobody wants it' : `ticket ${first.ticket} of process ${first.process} asked first`
      const problem = `at entry ${index} the lock ${lock} has the token ${token}, and ${who}, whose token is ${due}`
      this.#invariants.fail('granted-in-order', problem)
    }
  }

  #ask(lock: string, asked: Asked): void {
    const queue = this.#queues.get(lock) ?? []
    const isKnown = queue.some(({ process, ticket }) => process === asked.process && ticket === asked.ticket)
    if (!isKnown) this.#queues.set(lock, [...queue, asked])
  }

  #leave(process: Incarnation, ticket: number): void {
    for (const [lock, queue] of this.#queues) {
      this.#queues.set(
        lock,
        queue.filter((asked) => asked.process !== process || asked.ticket !== ticket),
      )
    }
  }
}
