// How a cluster is bootstrapped: one member, the founder, creates it. The founder's log begins with a configuration in which it is the only
// voter, so it becomes leader immediately and adds the others with an ordinary membership change. Until that is in force it accepts no
// proposals. A store without a configuration never votes and never campaigns, so that nobody else can create the cluster.
import { assert } from './assert.js'
import { type Core, currentConfiguration } from './core.js'
import { bringIntoForce } from './members.js'
import { becomeFollower } from './roles.js'
import { isTermDurable } from './send.js'
import type { Member } from './types.js'

/** Where the log of every cluster begins, and with it the replication sessions of its first members. */
const FIRST_INDEX = 1

/**
 * The caller has heard from all listed members that their stores are empty, as this one is. The founder's term becomes
 * durable before its first entry exists. If that entry is lost in a crash, the next attempt has a later term, so no two
 * entries share index and term.
 */
export function onFound(core: Core, members: readonly Member[]): void {
  const { state, options } = core
  assert(currentConfiguration(state) === null && state.log.lastIndex === 0, 'only an empty store creates a cluster')
  assert(
    members.some(({ id, suffrage }) => id === options.id && suffrage === 'voter'),
    'the founder of a cluster votes in it',
  )
  state.founding = members
  becomeFollower(core, state.currentTerm + 1, 'founds the cluster')
}

/** Called when a write is durable: once the founder's term is, its log begins. Does nothing on any other node. */
export function continueFounding(core: Core): void {
  const { state } = core
  if (state.founding === null || currentConfiguration(state) !== null || !isTermDurable(state)) return
  const members = state.founding.map((each) => asFirst(core, each))
  const index = bringIntoForce(core, { members, votersOutgoing: [] })
  assert(index === FIRST_INDEX, 'the log begins with it')
}

/** The others begin as learners, because none of them has any entry yet. */
function asFirst({ options }: Core, member: Member): Member {
  return { ...member, suffrage: member.id === options.id ? 'voter' : 'learner', addedAt: FIRST_INDEX }
}
