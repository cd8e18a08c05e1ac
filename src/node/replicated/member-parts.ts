// The version of a combined state machine is a sum, which doesn't show which parts a member has. Where that matters, the
// members list their parts in the configuration. This is how the node and the state machine exchange those lists.

/** The key of a combined state machine's `MemberParts`. Registered globally, so that other copies of the library find it. */
export const MEMBER_PARTS: unique symbol = Symbol.for('helios-raft/member-parts')

export interface MemberParts {
  /** The names of this program's parts, and the paths of nested ones, such as `shop/orders`. */
  readonly own: readonly string[]
  /** Whether this program needs the lists while the cluster is at `version`. */
  isNeeded(version: number): boolean
  /** Returns the list of each other member, which is empty if it has given none. The node sets this. */
  ofPeers: () => readonly (readonly string[])[]
}

export function memberPartsOf(machine: object): MemberParts | undefined {
  return (machine as { readonly [MEMBER_PARTS]?: MemberParts })[MEMBER_PARTS]
}
