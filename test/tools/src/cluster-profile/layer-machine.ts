// The nodes' state machine in the `cluster` profile: the production ClusterState, with each applied entry reported to
// the checkers.
import { type ClusterAnswer, type ClusterCommand, ClusterState } from '../../../../dist/cluster/state/cluster-state.js'
import type { ApplyContext, SnapshotMeta, StateMachine } from '../../../../dist/interfaces/state-machine.js'

/** An entry that a node has applied, and the state after it. */
export interface AppliedEntry {
  readonly index: number
  readonly command: ClusterCommand
  readonly answer: ClusterAnswer
  readonly state: ClusterState
}

export class LayerMachine implements StateMachine<ClusterCommand, ClusterAnswer> {
  readonly state: ClusterState = new ClusterState()
  readonly version: number
  readonly #onApplied: (entry: AppliedEntry) => void

  /** @param version - the newest state version supported, to simulate an older release */
  constructor(onApplied: (entry: AppliedEntry) => void, version?: number) {
    this.version = version ?? this.state.version
    this.#onApplied = onApplied
  }

  get wantedVersion(): number {
    return this.state.wantedVersion
  }

  apply(command: ClusterCommand, context: ApplyContext): ClusterAnswer {
    const answer = this.state.apply(command, context)
    this.#onApplied({ index: context.index, command, answer, state: this.state })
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
