// What a node lends to the states with `concurrentSnapshots`: turns of the event loop, its stop, and its logger.
import { RaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { StepHost } from '../application/steps.js'
import { nextTurnOfEitherClock } from '../platform/system-clock.js'

export class NodeStepHost implements StepHost {
  isStopped = false
  /** Whether a snapshot has included a state with `concurrentSnapshots`, even behind a wrapper. */
  hasConcurrentState = false
  /** Logs a warning. Null before the start. */
  warn: ((message: string) => void) | null = null
  /** The reasons that have been logged. Only the fields of `initialState` have names, which bounds the set. */
  readonly #reasons = new Set<string>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  // These are properties, so that a copy of the host keeps them.
  readonly pause = async (): Promise<void> => {
    await nextTurnOfEitherClock(this.#clock)
    this.check()
  }

  readonly check = (): void => {
    if (this.isStopped) throw new RaftError('RAFT_STOPPED', 'the node was stopped while it worked on a snapshot')
  }

  readonly onOneStep = (reason: string): void => {
    if (this.#reasons.has(reason)) return
    this.#reasons.add(reason)
    this.warn?.(`Long step in a concurrent snapshot, because ${reason}`)
  }

  readonly onSnapshot = (): void => {
    this.hasConcurrentState = true
  }
}
