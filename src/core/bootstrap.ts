// Cluster bootstrap. One initial member, the bootstrap node, creates the cluster. Its log starts with a configuration
// in which it is the only voter, so it becomes leader immediately and adds the others with an ordinary membership
// change. It accepts no proposals until that change takes effect. A node without a configuration never votes or
// campaigns, so no other node can create the cluster.
import { assert } from './assert.js'
import { type Core, currentConfiguration } from './core.js'
import type { FoundEvent } from './event.js'
import { appendAndAdopt } from './members.js'
import { becomeFollower } from './roles.js'
import { isTermDurable } from './send.js'
import type { Member } from './types.js'

/**
 * Index of the first entry in every cluster's log. It is also the `addedAt` of the initial members: the index of the
 * entry that added them.
 */
const FIRST_INDEX = 1

/**
 * Starts the bootstrap. The caller has confirmed that the stores of all listed members are empty. The new term is
 * persisted before the first entry is created. If a crash loses that entry, the next attempt uses a later term, so no
 * two entries share an index and term.
 */
export function onBootstrap(core: Core, { members, stateVersion = 1 }: FoundEvent): void {
  const { state, options } = core
  assert(
    currentConfiguration(state) === null && state.log.lastIndex === 0,
    'bootstrap on a used store, with lastIndex %1; expected: only an empty store creates a cluster',
    state.log.lastIndex,
  )
  assert(
    members.some(({ id, suffrage }) => id === options.id && suffrage === 'voter'),
    "%1 isn't an initial voter; expected: the node that bootstraps a cluster is one of its voters",
    options.id,
  )
  state.founding = members
  state.initialVersion = stateVersion
  becomeFollower(core, state.currentTerm + 1, 'bootstraps the cluster')
}

/**
 * Appends the first configuration once the bootstrap node's term is durable. Called after each durable write; a no-op
 * on other nodes.
 */
export function continueBootstrap(core: Core): void {
  const { state } = core
  if (state.founding === null || currentConfiguration(state) !== null || !isTermDurable(state)) return
  const members = state.founding.map((each) => asInitialMember(core, each))
  const { initialVersion: stateVersion } = state
  const index = appendAndAdopt(core, { members, votersOutgoing: [], ...(stateVersion > 1 && { stateVersion }) })
  assert(index === FIRST_INDEX, 'the initial configuration is entry %1, not the first entry', index)
}

/**
 * Returns a member's record for the first configuration. Other members start as learners, because their logs are still
 * empty.
 */
function asInitialMember({ options }: Core, member: Member): Member {
  return { ...member, suffrage: member.id === options.id ? 'voter' : 'learner', addedAt: FIRST_INDEX }
}
