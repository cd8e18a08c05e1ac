// The nodes' state machine in the cluster layer's profiles: the production ClusterState, with each applied entry reported to
// the checkers.
import type { BudgetPressure } from '../../../../dist/cluster/state/budgets.js'
import { type ClusterAnswer, type ClusterCommand, ClusterState } from '../../../../dist/cluster/state/cluster-state.js'
import type { ApplyContext, SnapshotMeta, StateMachine } from '../../../../dist/interfaces/state-machine.js'

/** A command that a node has applied, and the state after it. */
export interface AppliedEntry {
  readonly index: number
  /** The entry's log index, plus a fraction for the command's position in its batch. */
  readonly position: number
  readonly command: ClusterCommand
  readonly answer: ClusterAnswer
  readonly state: ClusterState
  /** The evictions and refused writes that the state machine reported while it applied the entry. */
  readonly pressure: readonly BudgetPressure[]
}

export class LayerMachine implements StateMachine<ClusterCommand, ClusterAnswer> {
  readonly state: ClusterState = new ClusterState()
  readonly concurrentSnapshots: boolean = this.state.concurrentSnapshots
  readonly version: number
  readonly #onApplied: (entry: AppliedEntry) => void
  readonly #pressure: BudgetPressure[] = []
  #position = 0

  /** @param version - the newest state version supported, to simulate an older release */
  constructor(onApplied: (entry: AppliedEntry) => void, version?: number) {
    this.version = version ?? this.state.version
    this.#onApplied = onApplied
    this.state.events.on('pressure', (pressure) => this.#pressure.push(pressure))
  }

  get wantedVersion(): number {
    return this.state.wantedVersion
  }

  apply(command: ClusterCommand, context: ApplyContext): ClusterAnswer {
    const answer = this.state.apply(command, context)
    const { index } = context
    const position = Math.floor(this.#position) === index ? this.#position + 1 / 1_024 : index
    this.#position = position
    this.#onApplied({ index, position, command, answer, state: this.state, pressure: this.#pressure.splice(0) })
    return answer
  }

  beforePropose(command: ClusterCommand): ClusterCommand {
    return this.state.beforePropose(command)
  }

  digest(): string {
    return this.state.digest()
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.state.snapshot()
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.state.restore(chunks, meta)
  }
}
