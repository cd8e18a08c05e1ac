// Simple and joint majorities (§5.2, §6). Votes, pre-votes, commits, ReadIndex and CheckQuorum all use the same Quorum,
// so that none of them can overlook the outgoing half of a joint configuration (H41).
import { assert } from './assert.js'
import type { Configuration, NodeId } from './types.js'

/** The voters that form majorities. In joint consensus, a decision needs a majority of both lists. */
export interface Quorum {
  readonly incoming: readonly NodeId[]
  /** Voters of the old configuration during joint consensus; otherwise empty. */
  readonly outgoing: readonly NodeId[]
}

const EMPTY_QUORUM: Quorum = { incoming: [], outgoing: [] }

/** Returns the quorum of a configuration, or an empty quorum if no configuration is known. */
export function quorumOf(configuration: Configuration | null): Quorum {
  if (configuration === null) return EMPTY_QUORUM
  const incoming = configuration.members.filter((member) => member.suffrage === 'voter').map((member) => member.id)
  return { incoming, outgoing: configuration.votersOutgoing.map((member) => member.id) }
}

/** Returns whether `id` is an incoming or outgoing voter. */
export function isVoter(quorum: Quorum, id: NodeId): boolean {
  return quorum.incoming.includes(id) || quorum.outgoing.includes(id)
}

/** Returns whether `id` alone is a quorum, so that it waits only for its own disk. */
export function isSoleVoter(quorum: Quorum, id: NodeId): boolean {
  const { incoming, outgoing } = quorum
  return incoming.length === 1 && incoming[0] === id && outgoing.every((voter) => voter === id)
}

/** Returns whether the voters in `supporters` form a quorum. Other nodes in the set are ignored (H4). */
export function hasQuorum(quorum: Quorum, supporters: ReadonlySet<NodeId>): boolean {
  return quorumValue(quorum, (id) => (supporters.has(id) ? 1 : 0)) === 1
}

/**
 * Returns the largest value that a quorum has reached, or -Infinity if there are no voters. With matchIndex as
 * `valueOf`, this is the highest replicated index; with contact times, the time of the last quorum contact; with
 * rounds, the latest confirmed round.
 */
export function quorumValue(quorum: Quorum, valueOf: (id: NodeId) => number): number {
  if (quorum.incoming.length === 0) return Number.NEGATIVE_INFINITY
  const incoming = majorityValue(quorum.incoming, valueOf)
  return quorum.outgoing.length === 0 ? incoming : Math.min(incoming, majorityValue(quorum.outgoing, valueOf))
}

function majorityValue(voters: readonly NodeId[], valueOf: (id: NodeId) => number): number {
  // Insertion sort in descending order. This runs on every leader step, and `Array.sort` would cost more than the rest
  // of most steps.
  const values: number[] = []
  for (const voter of voters) {
    const value = valueOf(voter)
    let place = values.length
    for (; place > 0 && (values[place - 1] as number) < value; place--) values[place] = values[place - 1] as number
    values[place] = value
  }
  const value = values[Math.floor(values.length / 2)]
  assert(value !== undefined, 'the quorum has no voters')
  return value
}
