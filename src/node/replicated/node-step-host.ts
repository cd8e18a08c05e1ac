// What a node lends to the states with `concurrentSnapshots`: turns of the event loop, its stop, and its logger.
import { RaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { StepHost } from '../application/steps.js'
import { nextTurnOfEitherClock } from '../platform/system-clock.js'

export class NodeStepHost implements StepHost {
  isStopped = false
  /** Logs a warning. Null before the start, and after the only warning. */
  warn: ((message: string) => void) | null = null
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
    this.warn?.(`Snapshot finished in one step despite concurrentSnapshots, because ${reason}`)
    this.warn = null
  }
}
