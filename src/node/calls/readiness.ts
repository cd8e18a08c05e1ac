// Whether this node would serve a linearizable read without catching up: it is a member, knows a leader, and has applied what was committed
// when it first heard from that leader. A read of its own proves it, once per leadership.
import { findMember } from '../../core/configuration.js'
import type { Configuration, NodeId, Term } from '../../core/types.js'
import type { ReadCall } from './read-call.js'
import type { Reads } from './reads.js'
import type { CallsRuntime } from '../runtime/runtime.js'

/** One leader of one term. */
interface Leadership {
  readonly term: Term
  readonly leaderId: NodeId
}

const PROBE_OPTIONS = {
  consistency: 'linearizable',
  minIndex: 0,
  maxStalenessMs: Number.POSITIVE_INFINITY,
  timeoutMs: Number.POSITIVE_INFINITY,
  signal: undefined,
} as const

export class Readiness {
  readonly #runtime: CallsRuntime
  readonly #reads: Reads
  /** The configuration that was last looked at, and whether this node is in it. */
  #configuration: Configuration | null = null
  #isMember = false
  /** The leadership that was last probed. */
  #probed: Leadership | null = null
  #probe: ReadCall | undefined
  /** The leadership in which the probe was answered. */
  #proven: Leadership | null = null

  constructor(runtime: CallsRuntime, reads: Reads) {
    this.#runtime = runtime
    this.#reads = reads
  }

  get isReady(): boolean {
    return this.#proven !== null && this.#isOf(this.#proven)
  }

  /** The leader may have changed. */
  probeLeader(): void {
    // Every turn calls this: it must cost nothing while nothing has changed.
    if (this.#isOf(this.#probed)) return
    const leadership = this.#leadership()
    this.#probe?.reject(undefined)
    this.#probe = undefined
    this.#probed = leadership
    if (leadership === null) return
    try {
      this.#probe = this.#reads.read(() => {
        this.#proven = leadership
      }, PROBE_OPTIONS)
      this.#probe.promise.catch(() => undefined)
    } catch {
      // Too many reads wait. The next turn tries again.
      this.#probed = null
    }
  }

  /** The leadership that this node follows as a member; null for none. */
  #leadership(): Leadership | null {
    const { leaderId, currentTerm: term } = this.#runtime.state
    return leaderId === null || !this.#isServed() ? null : { term, leaderId }
  }

  /** Whether this node is a member of a cluster that has finished bootstrapping. */
  #isServed(): boolean {
    const { configuration } = this.#runtime
    if (configuration !== this.#configuration) {
      this.#configuration = configuration
      this.#isMember = findMember(configuration, this.#runtime.options.id) !== null
    }
    return this.#isMember && !this.#runtime.isFounding
  }

  /** Whether `known` is the current leadership. */
  #isOf(known: Leadership | null): boolean {
    const { leaderId, currentTerm } = this.#runtime.state
    if (leaderId === null || !this.#isServed()) return known === null
    return known !== null && known.term === currentTerm && known.leaderId === leaderId
  }
}
