// The invariant against stuck states: each set of nodes that is a quorum of the committed configuration, and of every
// later one in its logs, contains a node that campaigns and wins with the votes of that set alone.
import { hasQuorum, quorumOf } from '../../../../dist/core/quorum.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { HeldConfiguration } from '../../../../dist/testing/model-checker/configurations.js'
import type { CommittedEntry, History } from '../../../../dist/testing/model-checker/history.js'
import { type Model, nodeId } from '../../../../dist/testing/model-checker/model.js'
import type { RemovedGuard } from '../../../../dist/testing/model-checker/removed-guards.js'
import type { SearchOptions } from '../../../../dist/testing/model-checker/search.js'
import type { NodeFacts } from '../../../../dist/testing/model-checker/tables.js'
import { type Participant, TrialElections } from './trial-elections.js'

/** Returns the check for one search. */
export function stuckStateCheck(model: Model, guard: RemovedGuard | null): SearchOptions['checkState'] {
  const elections = new TrialElections(model, guard)
  const checked = new Set<string>()
  return ({ nodes, history }, tables) => {
    const facts = nodes.map((node) => tables.nodes[node] as NodeFacts)
    const participants = facts.map(({ state }) => elections.participant(state))
    // Most states differ only in what no election depends on, such as their packets.
    const key = `${history} ${elections.keyOf(participants)}`
    if (checked.has(key)) return null
    checked.add(key)
    const { committed } = tables.histories[history] as History
    const base = committedConfiguration(facts, committed)
    for (const alive of subsetsOf(participants)) {
      const later = alive
        .flatMap(({ settled }) => settled.core.log.configurations)
        .filter(({ index }) => index > committed.length)
      if (!isQuorumOfAll(alive, base === undefined ? later : [base, ...later])) continue
      if (alive.some((candidate) => wins(elections, candidate, alive))) continue
      const detail = `{${[...idsOf(alive)].join(' ')}} is a quorum, but none of these nodes can win an election`
      return { invariant: 'every quorum can elect a leader', detail }
    }
    return null
  }
}

/**
 * Returns the latest committed configuration; undefined before the bootstrap commits one. The history decides, because
 * a crash may erase the only commit index that covered it. The entry itself is durable, so some node still holds it.
 */
function committedConfiguration(
  nodes: readonly NodeFacts[],
  committed: readonly CommittedEntry[],
): HeldConfiguration | undefined {
  const held = nodes.flatMap(({ state, terms }) =>
    state.core.log.configurations.filter(({ index }) => index === 0 || terms[index - 1] === committed[index - 1]?.term),
  )
  return held.sort((one, other) => one.index - other.index).at(-1)
}

function subsetsOf(nodes: readonly Participant[]): Participant[][] {
  return Array.from({ length: 2 ** nodes.length }, (_, bits) => nodes.filter((_node, at) => (bits & (1 << at)) !== 0))
}

function isQuorumOfAll(nodes: readonly Participant[], held: readonly HeldConfiguration[]): boolean {
  const ids = idsOf(nodes)
  return held.length > 0 && held.every(({ configuration }) => hasQuorum(quorumOf(configuration), ids))
}

function wins(elections: TrialElections, candidate: Participant, alive: readonly Participant[]): boolean {
  const voters = alive.filter((voter) => elections.wouldVote({ voter, candidate }))
  return candidate.campaigns && hasQuorum(candidate.settled.core.quorum, idsOf(voters))
}

function idsOf(nodes: readonly Participant[]): Set<NodeId> {
  return new Set(nodes.map(({ settled }) => nodeId(settled.node)))
}
