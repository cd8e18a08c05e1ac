// The BullMQ queue state without a node. Processes 1 and 2 are registered, and each command is applied as one entry.
import { msgpackCodec } from 'helios-raft'
import { DEFAULT_LIMITS, type StateLimits } from '../../../src/cluster/state/budgets.js'
import { type ClusterCommand, ClusterState } from '../../../src/cluster/state/cluster-state.js'
import type { BullAnswer, BullRequest, NewJob } from '../../../src/cluster/state/bullmq/commands.js'

export const STARTED = 1_700_000_000_000
export const OPEN_CLIENT = { type: 'open', name: 'w', workerName: '', maxStalls: 1, max: 0, durationMs: 0 } as const

export function jobOf(more: Partial<NewJob> = {}): NewJob {
  return { queue: 'q', name: 'n', data: '{}', opts: '{}', timestamp: STARTED, ...more }
}

export class Replica {
  now = STARTED
  /** The state version and the storage limits under which the next entries are applied. */
  version: number
  limits: Partial<StateLimits> = {}
  state = this.#newState()

  constructor(version = 3) {
    this.version = version
    for (const id of ['a', 'b']) this.apply(['processes', { type: 'hello', id, after: 0, aliveMs: 9, foundingId: 'f' }])
  }

  get store() {
    return this.state.parts.bullmq.store
  }

  /**
   * @param asWritten - passes the command through validation and the codec, as a node does, which copies all strings
   */
  apply(command: ClusterCommand, asWritten = false): unknown {
    const read = asWritten ? msgpackCodec.decode(msgpackCodec.encode(this.state.beforePropose(command))) : command
    return this.state.apply(read as ClusterCommand, { index: 1, term: 1, timestamp: this.now, version: this.version })
  }

  ask(request: BullRequest, queue = 'q'): any {
    return (this.apply(['bullmq', 1, { ...request, queue, now: this.now }]) as BullAnswer).outcome
  }

  add(more: Partial<NewJob> = {}): any {
    return this.ask({ type: 'add', jobs: [jobOf(more)] })
  }

  job(id: string, queue = 'q') {
    return this.store.job({ queue, id })
  }

  /** Restarts from its own snapshot. @param meanwhile - runs after the snapshot has begun and before it is encoded */
  async restart(meanwhile = (): void => {}): Promise<void> {
    const chunks = this.state.snapshot()
    meanwhile()
    this.state = this.#newState()
    const meta = { lastIncludedTimestamp: this.now, configuration: { stateVersion: this.version } }
    await this.state.restore(chunks, meta as never)
  }

  #newState(): ClusterState {
    return Object.defineProperty(new ClusterState(), 'limits', {
      get: () => ({ ...DEFAULT_LIMITS, ...this.limits }),
      configurable: true,
    })
  }
}
