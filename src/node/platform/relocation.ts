// Lets a node whose address was chosen automatically move from loopback to a network address. Whether that is needed
// shows only once the node has seen the members' addresses, which is after its transport has started.
import type { Logger } from '../../interfaces/logger.js'

export interface Relocation {
  /** The address that the node has moved to; null while it hasn't moved. */
  readonly address: string | null
  /**
   * Moves to an address that the members can reach, if the current one is no use to them. Never rejects.
   * @param addresses - the members' addresses, the leader's first
   * @returns false if the same call is worth repeating later, for example because a name didn't resolve
   */
  follow(addresses: readonly string[], logger: Logger): Promise<boolean>
}

/** Keyed by transport, because this is not part of the transport interface. */
export const relocationOf: WeakMap<object, Relocation> = new WeakMap()

interface AddressOptions {
  readonly ownAddress: string | null
  readonly transport?: object | undefined
}

/** Returns the address that the node announces; null if it has none. */
export function ownAddressOf({ ownAddress, transport }: AddressOptions): string | null {
  return (transport && relocationOf.get(transport)?.address) ?? ownAddress
}

/** Returns the addresses of the members other than `own`, in the order that `Relocation.follow` takes. */
export function peerAddresses(
  members: readonly { readonly id: string; readonly address: string }[],
  { own, leader }: { readonly own: string; readonly leader: string | null },
): readonly string[] {
  const peers = members.filter(({ id }) => id !== own)
  return [...peers.filter(({ id }) => id === leader), ...peers.filter(({ id }) => id !== leader)].map(
    ({ address }) => address,
  )
}
