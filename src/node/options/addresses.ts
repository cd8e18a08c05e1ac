// Member addresses that don't come from the configuration: those in the `addresses` option, and the `join` targets.
import { findMember, isNodeId } from '../../core/configuration.js'
import type { Configuration, NodeId } from '../../core/types.js'
import type { Transport } from '../../interfaces/transport.js'
import { refuse, show } from '../../base/option-checks.js'
import { checkAddress, checkDialable, isUnspecified } from './member-spec.js'

/** Validates the `addresses` option and returns it keyed by id. @throws RaftError RAFT_INVALID_OPTION */
export function resolveAddresses(
  given: Readonly<Record<NodeId, string>> | undefined,
  transport: Pick<Transport, 'addressProblem'>,
): ReadonlyMap<NodeId, string> {
  if (given === undefined) return new Map()
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    refuse(`addresses is ${show(given)}: use an object such as { 'node-2': '10.0.0.2:7000' }`)
  }
  const addresses = Object.entries(given)
  for (const [id, address] of addresses) {
    if (!isNodeId(id)) refuse(`addresses: ${show(id)} is not a node id (1 to 64 of A-Z a-z 0-9 . _ -)`)
    checkAddress(address, `addresses: the address of '${id}'`)
  }
  checkDialable(
    addresses.map(([id, address]) => ({ id, address })),
    transport,
  )
  return new Map(addresses)
}

/** The address at which other nodes reach this one, as given in its options; null if none was given. */
export function ownAddressIn(
  id: NodeId,
  addresses: ReadonlyMap<NodeId, string>,
  bootstrap: Configuration | null,
): string | null {
  const own = addresses.get(id) ?? findMember(bootstrap, id)?.address ?? null
  return own === null || isUnspecified(own) ? null : own
}

/**
 * Returns the addresses to contact for joining a running cluster; empty if none is given.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function resolveJoin(
  join: string | readonly string[] | undefined,
  transport: Pick<Transport, 'addressProblem' | 'whoIsAt'>,
): readonly string[] {
  if (join === undefined) return []
  const places: readonly unknown[] = Array.isArray(join) ? join : [join]
  if (places.length === 0) refuse('join is an empty list: give the address of a member, or leave it out')
  if (transport.whoIsAt === undefined) {
    refuse('join needs a transport with the method whoIsAt, as TcpTransport: let a member add this node with addMember')
  }
  return Object.freeze(
    places.map((address) => {
      checkAddress(address, 'join')
      const problem = transport.addressProblem?.(address) ?? null
      if (problem !== null) refuse(`join: the address ${show(address)} ${problem}`)
      if (isUnspecified(address)) {
        refuse(`join: ${address} is a wildcard address: give an address at which a member can be reached`)
      }
      return address
    }),
  )
}
