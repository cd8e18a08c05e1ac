// The configurations of a model: the first one, the changes that may be asked for, and the renamings of nodes that
// change neither. The core decides when a configuration takes effect.
import { bootstrapConfiguration } from '../../core/configuration.js'
import type { MembershipChange } from '../../core/membership-change.js'
import type { LogTrail } from '../../core/log-trail.js'
import type { Quorum } from '../../core/quorum.js'
import { stateVersionOf } from '../../core/state-version.js'
import type { Configuration, Member, NodeId } from '../../core/types.js'
import { type Model, nodeCount, nodeId, nodeNumber } from './model.js'
import { type Permutation, permutationsOf } from './symmetry.js'

/** A configuration and the index of its entry; 0 for the first one. */
export type HeldConfiguration = LogTrail['configurations'][number]

/** What a node is called in a text. */
export type NameOf = (id: NodeId) => string

/** The configuration before the first entry: voters, then learners. */
export function initialConfiguration(model: Model): Configuration {
  const specs = Array.from({ length: nodeCount(model) }, (_, node) => {
    const id = nodeId(node)
    return { id, address: id, suffrage: node < model.voters ? 'voter' : 'learner' } as const
  })
  return bootstrapConfiguration(specs)
}

/** These voters and nobody else. @param voters - positions of nodes */
export function configurationOf(voters: readonly number[]): Configuration {
  return bootstrapConfiguration(voters.map((node) => ({ id: nodeId(node), address: nodeId(node) })))
}

/** What a client asks for. */
export function changeTo(voters: readonly number[]): MembershipChange {
  return { type: 'set', members: configurationOf(voters).members }
}

/** A key that is equal for equal configurations. */
export function configurationText(configuration: Configuration, name: NameOf): string {
  const { members, votersOutgoing } = configuration
  const incoming = members.map((member) => memberText(member, name)).sort()
  const outgoing = votersOutgoing.map(({ id }) => name(id)).sort()
  return `{${incoming.join(' ')}${outgoing.length === 0 ? '' : ` from ${outgoing.join(' ')}`}${versionText(configuration)}}`
}

/** Nothing for the first one. */
function versionText(configuration: Configuration): string {
  const version = stateVersionOf(configuration)
  return version === 1 ? '' : ` v${version}`
}

function memberText({ id, suffrage, addedAt }: Member, name: NameOf): string {
  return `${name(id)}${suffrage === 'learner' ? '?' : ''}${addedAt === undefined ? '' : `@${addedAt}`}`
}

/** The configurations of entries, each with its index. The first one is left out. */
export function configurationsText(held: readonly HeldConfiguration[], name: NameOf): string {
  let text = ''
  for (const { index, configuration } of held) {
    if (index > 0) text += `${index}${configurationText(configuration, name)}`
  }
  return text
}

/** Its halves as sets of positions. */
export function quorumSets({ incoming, outgoing }: Quorum): { readonly incoming: number; readonly outgoing: number } {
  const setOf = (ids: readonly NodeId[]): number => ids.reduce((set, id) => set | (1 << nodeNumber(id)), 0)
  return { incoming: setOf(incoming), outgoing: setOf(outgoing) }
}

/**
 * The renamings that don't change a model: voters stay voters, learners stay learners, and the sets of possible changes and of
 * candidates stay the same. The identity comes first.
 */
export function symmetriesOf(model: Model): readonly Permutation[] {
  const { voters, changes, candidates, snapshotters, oldDisks, start } = model
  const founder = start.type === 'unfounded' ? [0] : []
  const setOf = (nodes: readonly number[], permutation: Permutation): string =>
    nodes
      .map((node) => permutation[node])
      .sort()
      .join()
  const rulesUnder = (permutation: Permutation): string => {
    const learners = permutation.slice(voters)
    const wanted = changes.map((each) => setOf(each, permutation)).sort()
    const roles = [candidates ?? [], snapshotters, oldDisks, founder].map((nodes) => setOf(nodes, permutation))
    return `${[...learners].sort().join()}/${wanted.join(' ')}/${roles.join('/')}`
  }
  const all = permutationsOf(nodeCount(model))
  const [identity = []] = all
  return all.filter((permutation) => rulesUnder(permutation) === rulesUnder(identity))
}
