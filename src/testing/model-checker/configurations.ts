// The configurations of a model: the initial one, the changes that may be requested, and the node permutations that
// preserve both. The core decides when a configuration takes effect.
import { bootstrapConfiguration } from '../../core/configuration.js'
import type { MembershipChange } from '../../core/membership-change.js'
import type { LogTrail } from '../../core/log-trail.js'
import type { Quorum } from '../../core/quorum.js'
import { stateVersionOf } from '../../core/state-version.js'
import type { Configuration, Member, NodeId } from '../../core/types.js'
import { type Model, nodeCount, nodeId, nodeNumber } from './model.js'
import { type Permutation, permutationsOf } from './symmetry.js'

/** A configuration and the index of its entry; 0 for the initial configuration. */
export type HeldConfiguration = LogTrail['configurations'][number]

/** Maps a node id to its name in a text representation. */
export type NameOf = (id: NodeId) => string

/**
 * The boot number of a node's first start on a wiped disk, in models that include reads. Boot numbers on the original
 * disk stay below this value.
 */
export const WIPED_BOOT = 100

/**
 * Returns the id of the store that a node uses for a given boot number. Only ReadIndex requests are checked against
 * this id.
 */
export function storeOfBoot(boot: number): string {
  return boot < WIPED_BOOT ? 'first' : 'replacement'
}

/** Returns the configuration before the first entry: voters, then learners. */
export function initialConfiguration(model: Model): Configuration {
  const specs = Array.from({ length: nodeCount(model) }, (_, node) => {
    const id = nodeId(node)
    return { id, address: id, suffrage: node < model.voters ? 'voter' : 'learner' } as const
  })
  const configuration = bootstrapConfiguration(specs)
  if (!model.wipes || model.reads === 0) return configuration
  return { ...configuration, members: configuration.members.map((member) => ({ ...member, storeId: storeOfBoot(1) })) }
}

/**
 * Returns a cluster configuration with exactly these voters.
 * @param voters - the index of each voter in the model's list of nodes
 */
export function configurationOf(voters: readonly number[]): Configuration {
  return bootstrapConfiguration(voters.map((node) => ({ id: nodeId(node), address: nodeId(node) })))
}

/** Returns the membership change that makes these nodes the only voters. */
export function changeTo(voters: readonly number[], model: Model): MembershipChange {
  if (!model.demotes) return { type: 'set', members: configurationOf(voters).members }
  const members = initialConfiguration(model).members.map(
    (member, node): Member => ({ ...member, suffrage: voters.includes(node) ? 'voter' : 'learner' }),
  )
  return { type: 'set', members }
}

/** Returns a key that is equal for equal configurations. */
export function configurationText(configuration: Configuration, name: NameOf): string {
  const { members, votersOutgoing } = configuration
  const incoming = members.map((member) => memberText(member, name)).sort()
  const outgoing = votersOutgoing.map(({ id }) => name(id)).sort()
  return `{${incoming.join(' ')}${outgoing.length === 0 ? '' : ` from ${outgoing.join(' ')}`}${versionText(configuration)}}`
}

/** Formats the state machine version; empty for version 1. */
function versionText(configuration: Configuration): string {
  const version = stateVersionOf(configuration)
  return version === 1 ? '' : ` v${version}`
}

function memberText({ id, suffrage, addedAt }: Member, name: NameOf): string {
  return `${name(id)}${suffrage === 'learner' ? '?' : ''}${addedAt === undefined ? '' : `@${addedAt}`}`
}

/** Formats the configuration entries with their indexes, omitting the initial configuration. */
export function configurationsText(held: readonly HeldConfiguration[], name: NameOf): string {
  let text = ''
  for (const { index, configuration } of held) {
    if (index > 0) text += `${index}${configurationText(configuration, name)}`
  }
  return text
}

/** Returns the incoming and outgoing voters of a (possibly joint) quorum as bit sets, with one bit per node. */
export function quorumSets({ incoming, outgoing }: Quorum): { readonly incoming: number; readonly outgoing: number } {
  const setOf = (ids: readonly NodeId[]): number => ids.reduce((set, id) => set | (1 << nodeNumber(id)), 0)
  return { incoming: setOf(incoming), outgoing: setOf(outgoing) }
}

/**
 * Returns the permutations that leave a model unchanged: voters stay voters, learners stay learners, and the sets of
 * possible changes and of candidates stay the same. The identity comes first.
 */
export function symmetriesOf(model: Model): readonly Permutation[] {
  const { voters, changes, candidates, snapshotters, oldDisks, start } = model
  const bootstrapNode = start.type === 'unfounded' ? [0] : []
  const setOf = (nodes: readonly number[], permutation: Permutation): string =>
    nodes
      .map((node) => permutation[node])
      .sort()
      .join()
  const rulesUnder = (permutation: Permutation): string => {
    const learners = permutation.slice(voters)
    const wanted = changes.map((each) => setOf(each, permutation)).sort()
    const roles = [candidates ?? [], snapshotters, oldDisks, bootstrapNode].map((nodes) => setOf(nodes, permutation))
    return `${[...learners].sort().join()}/${wanted.join(' ')}/${roles.join('/')}`
  }
  const all = permutationsOf(nodeCount(model))
  const [identity = []] = all
  return all.filter((permutation) => rulesUnder(permutation) === rulesUnder(identity))
}
