// Majorities, simple and joint (§5.2, §6). Every decision that needs one, votes, pre-votes, commit, ReadIndex and
// CheckQuorum, asks the same Quorum, so that none of them can forget the second half (H41).
import { assert } from './assert.js'
import type { Configuration, NodeId } from './types.js'

/** The voters whose majority decides. During a membership change the majorities of both lists must agree. */
export interface Quorum {
  readonly incoming: readonly NodeId[]
  /** Not empty while the cluster is in joint consensus: both majorities must agree. */
  readonly outgoing: readonly NodeId[]
}

const NOBODY: Quorum = { incoming: [], outgoing: [] }

/** The quorum of a configuration; one without voters if no configuration is known. */
export function quorumOf(configuration: Configuration | null): Quorum {
  if (configuration === null) return NOBODY
  const incoming = configuration.members.filter((member) => member.suffrage === 'voter').map((member) => member.id)
  return { incoming, outgoing: configuration.votersOutgoing.map((member) => member.id) }
}

/** Whether the votes of `id` count. */
export function isVoter(quorum: Quorum, id: NodeId): boolean {
  return quorum.incoming.includes(id) || quorum.outgoing.includes(id)
}

/** Whether `id` alone is a quorum, and so waits for nobody but its own disk. */
export function isSoleVoter(quorum: Quorum, id: NodeId): boolean {
  const { incoming, outgoing } = quorum
  return incoming.length === 1 && incoming[0] === id && outgoing.every((voter) => voter === id)
}

/** Whether the voters in `supporters` are a quorum. Other nodes in the set are ignored (H4). */
export function hasQuorum(quorum: Quorum, supporters: ReadonlySet<NodeId>): boolean {
  return quorumValue(quorum, (id) => (supporters.has(id) ? 1 : 0)) === 1
}

/**
 * The largest value that a quorum has reached: with matchIndex as `valueOf` the committed index, with contact times the
 * newest moment since which a quorum was heard, with rounds the newest confirmed round. -Infinity where nobody votes.
 */
export function quorumValue(quorum: Quorum, valueOf: (id: NodeId) => number): number {
  if (quorum.incoming.length === 0) return Number.NEGATIVE_INFINITY
  const incoming = majorityValue(quorum.incoming, valueOf)
  return quorum.outgoing.length === 0 ? incoming : Math.min(incoming, majorityValue(quorum.outgoing, valueOf))
}

function majorityValue(voters: readonly NodeId[], valueOf: (id: NodeId) => number): number {
  // In descending order, by insertion: a sort costs more than the rest of most steps, and each step of a leader does
  // this.
  const values: number[] = []
  for (const voter of voters) {
    const value = valueOf(voter)
    let place = values.length
    for (; place > 0 && (values[place - 1] as number) < value; place--) values[place] = values[place - 1] as number
    values[place] = value
  }
  const value = values[Math.floor(values.length / 2)]
  assert(value !== undefined, 'a majority has a voter')
  return value
}
