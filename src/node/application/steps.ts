// Long work of `createStateMachine`, divided into steps, and what the caller of `snapshot` or `restore` lends it for
// that. Steps are counted, never timed, so that a simulation repeats exactly.
import { processWide } from '../../base/process-wide.js'

/** Work that yields after each step. A step handles about 64 KiB of a snapshot. */
export type Steps<Result> = Generator<void, Result, void>

/** How many steps run before the event loop gets a turn. Together they take about as long as a time slice. */
export const STEPS_PER_TURN = 6

/** A node, or the test harness, as `createStateMachine` sees it. */
export interface StepHost {
  /** Lets the event loop run. @throws RaftError RAFT_STOPPED if the node has stopped meanwhile */
  readonly pause: () => Promise<void>
  /** @throws RaftError RAFT_STOPPED if the node has stopped */
  readonly check: () => void
  /** Reports that a snapshot has copied too much of the state in one step. */
  readonly onOneStep: (reason: string) => void
  /** Receives the state with `concurrentSnapshots` whose snapshot begins. */
  readonly onSnapshot?: (state: object) => void
  /** Called when a snapshot of a state with `migrations` begins. */
  readonly onMigrations?: () => void
  /** Whether an error may name the keys of the state, because it is not going to a log or a status. */
  readonly showsKeys?: boolean
}

/**
 * The host of each call, by a snapshot's `signal`, and by a restore's `meta` and `chunks`. These pass through an
 * application's wrapper, and unlike a property, an entry here changes nothing that other state machines can see.
 */
export const stepHosts: WeakMap<object, StepHost> = processWide('step-hosts', () => new WeakMap())

/** Runs all steps without a pause. */
export function finish<Result>(steps: Steps<Result>): Result {
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  return step.value
}

/** Runs all steps, with the host's pauses between them. @throws what the steps or the host throw */
export async function finishInTurns<Result>(steps: Steps<Result>, host: StepHost): Promise<Result> {
  for (let count = 1; ; count++) {
    const step = steps.next()
    if (step.done === true) return step.value
    if (count % STEPS_PER_TURN === 0) await host.pause()
  }
}
