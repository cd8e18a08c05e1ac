// Bounds a call that must return many values decoded, such as all login sessions. They can take dozens of times their
// stored size, so the call fails before it exhausts the heap. Decoding on each access wouldn't do, because callers
// modify these values.
import { RaftError } from '../../base/errors.js'
import type { BudgetName } from '../state/budgets.js'
import type { ClusterState } from '../state/cluster-state.js'
import { MAX_DECODED_BYTES } from '../state/stored-value.js'
import { usableBytesOf } from './own-limits.js'

/** The budgets that together make up the memory of the state. */
const IN_MEMORY: readonly BudgetName[] = ['memory', 'sessions', 'cache', 'keyv', 'legacy', 'rateLimits']
/** The fraction of the remaining memory that one call may take. The rest allows for errors of the estimates. */
const SHARE = 0.8

export class ReadBudget {
  readonly #state: ClusterState
  readonly #advice: string
  #bytes = 0
  #maxBytes: number | undefined
  #error: RaftError | undefined

  /** @param advice - how to read the same data in parts */
  constructor(state: ClusterState, advice: string) {
    this.#state = state
    this.#advice = advice
  }

  /** Counts memory that the result holds. @throws RaftError RAFT_TOO_LARGE */
  take(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes <= MAX_DECODED_BYTES) return
    this.#maxBytes ??= Math.max(MAX_DECODED_BYTES, Math.floor(SHARE * (usableBytesOf() - this.#stateBytes())))
    if (this.#bytes <= this.#maxBytes) return
    const text = `the result needs more than the ${this.#maxBytes} bytes of memory that this process can spare`
    // Share the error, because a million reads may fail together.
    throw (this.#error ??= new RaftError('RAFT_TOO_LARGE', `${text}: ${this.#advice}`))
  }

  #stateBytes(): number {
    return this.#state.usage().reduce((sum, { name, bytes }) => (IN_MEMORY.includes(name) ? sum + bytes : sum), 0)
  }
}
