// Lets a node with an automatically chosen address move from loopback to a network address. The node can tell that this
// is needed only from the members' addresses, which it learns after its transport has started.
import type { Logger } from '../../interfaces/logger.js'

export interface Relocation {
  /** The address that the node has moved to; null while it hasn't moved. */
  readonly address: string | null
  /**
   * Moves to an address that the members can reach, if they can't use the current address. Never rejects.
   * @param addresses - the members' addresses, the leader's first
   * @returns false if the same call is worth repeating later, for example because a name didn't resolve
   */
  follow(addresses: readonly string[], logger: Logger): Promise<boolean>
}

/** The relocation hook of each transport that has one. A WeakMap keeps it out of the public transport interface. */
export const relocationOf: WeakMap<object, Relocation> = new WeakMap()

interface AddressOptions {
  readonly ownAddress: string | null
  readonly transport?: object | undefined
}

/** Returns the address that the node announces; null if it has none. */
export function ownAddressOf({ ownAddress, transport }: AddressOptions): string | null {
  return (transport && relocationOf.get(transport)?.address) ?? ownAddress
}

/** Returns the addresses of the members other than `own`, with the leader's first, as `Relocation.follow` expects. */
export function peerAddresses(
  members: readonly { readonly id: string; readonly address: string }[],
  { own, leader }: { readonly own: string; readonly leader: string | null },
): readonly string[] {
  const peers = members.filter(({ id }) => id !== own)
  return [...peers.filter(({ id }) => id === leader), ...peers.filter(({ id }) => id !== leader)].map(
    ({ address }) => address,
  )
}
