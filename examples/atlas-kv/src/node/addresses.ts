// Where clients reach a node. It travels with the membership: each node writes its own addresses into its member's
// metadata, so that every node can name the leader's without being configured with it.
import type { Member } from 'helios-raft'

/** `host:port`; empty where that server is off, or not known yet. */
export interface NodeAddresses {
  readonly resp: string
  readonly http: string
}

/** What the membership says of a member; empty addresses for no member. */
export function addressesOf(member: Pick<Member, 'metadata'> | null | undefined): NodeAddresses {
  const { resp = '', http = '' } = member?.metadata ?? {}
  return { resp, http }
}

/** As Redis gives it to clients, which connect to it as it is: a host without brackets. */
export interface Endpoint {
  readonly host: string
  readonly port: number
}

/** Where Redis clients reach a member; null while that isn't known. */
export function endpointOf(member: Pick<Member, 'metadata'> | null | undefined): Endpoint | null {
  const { resp } = addressesOf(member)
  return resp.includes(':') ? endpointIn(resp) : null
}

/** Of `host:port` or `[IPv6]:port`. */
export function endpointIn(address: string): Endpoint {
  const colon = address.lastIndexOf(':')
  return { host: address.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), port: Number(address.slice(colon + 1)) }
}
