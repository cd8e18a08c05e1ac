// Decides what a membership change excuses. No Raft survives if the new voters fail just after they have responded. But
// a leader that appends an unforced change without having heard from them has caused the outage itself.
import type { CoreView } from '../../../../dist/core/state.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { Excuses } from '../../../../dist/testing/liveness/liveness.js'

/** What a node's previous step left. */
interface Previous {
  readonly voters: readonly NodeId[]
  /** When its change in progress began; null if it had none. */
  readonly changingSinceMs: number | null
}

/** Watches a cluster from its start. */
export class ChangeExcuses<Command, Result, SM extends StateMachine<Command, Result>> implements Excuses {
  readonly #cluster: Cluster<Command, Result, SM>
  readonly #sentAtMs = new Map<NodeId, number>()
  readonly #previous = new Map<NodeId, Previous>()
  /** The voters of each change that was appended although no majority of them had sent anything since its request. */
  readonly #unproven: (readonly NodeId[])[] = []

  constructor(cluster: Cluster<Command, Result, SM>) {
    this.#cluster = cluster
    const { onSend, onStep } = cluster
    cluster.onSend = (from, message) => {
      onSend?.(from, message)
      this.#sentAtMs.set(from, cluster.nowMs)
    }
    cluster.onStep = (id, event, state) => {
      onStep?.(id, event, state)
      this.#observe(id, state)
    }
  }

  mayLackQuorum(nodes: readonly NodeId[]): boolean {
    return this.#unproven.every((voters) => isMajority(voters, (id) => nodes.includes(id)))
  }

  /** Counts the committed configurations that took a vote away, because that may have been the leader's. */
  leaderChanges(): number {
    const voters = this.#cluster.invariants.committed.configurations.map(({ configuration }) => {
      const incoming = configuration.members.filter(({ suffrage }) => suffrage === 'voter')
      return [...incoming, ...configuration.votersOutgoing].map(({ id }) => id)
    })
    return voters.filter((next, at) => voters[at - 1]?.some((id) => !next.includes(id))).length
  }

  #observe(id: NodeId, { change, quorum }: CoreView): void {
    const previous = this.#previous.get(id)
    const voters = quorum.incoming
    const sinceMs = previous?.changingSinceMs ?? this.#cluster.nowMs
    this.#previous.set(id, { voters, changingSinceMs: change === null ? null : sinceMs })
    if (change?.phase !== 'voting' || change.force || previous?.voters.join() === voters.join()) return
    const hasSent = (voter: NodeId): boolean => voter === id || (this.#sentAtMs.get(voter) ?? -1) >= sinceMs
    if (!isMajority(voters, hasSent)) this.#unproven.push(voters)
  }
}

function isMajority(voters: readonly NodeId[], counts: (id: NodeId) => boolean): boolean {
  return 2 * voters.filter(counts).length > voters.length
}
