// The addresses at which clients reach a node. They are replicated with the membership: each node writes its own
// addresses to its member metadata, so any node can report the leader's address without having it configured.
import type { Member } from 'helios-raft'

/** `host:port`, without the characters that end a line or a field of CLUSTER NODES, or that control a terminal. */
const ENDPOINT = /^[^\s\p{C},@]*:\d{1,5}$/u

/** Each address is `host:port`, or empty if that server is disabled or its address is not known yet. */
export interface NodeAddresses {
  readonly resp: string
  readonly http: string
}

/** Returns the addresses in a member's metadata, or empty addresses if there is no member. */
export function addressesOf(member: Pick<Member, 'metadata'> | null | undefined): NodeAddresses {
  const { resp = '', http = '' } = member?.metadata ?? {}
  return { resp, http }
}

/** An address in the form that Redis gives to clients, which use it verbatim: the host has no brackets. */
export interface Endpoint {
  readonly host: string
  readonly port: number
}

/**
 * Returns a member's RESP endpoint, or null if it is not known yet. Metadata may hold any text, and replies carry an
 * endpoint unescaped, so anything but `host:port` counts as unknown.
 */
export function endpointOf(member: Pick<Member, 'metadata'> | null | undefined): Endpoint | null {
  const { resp } = addressesOf(member)
  return ENDPOINT.test(resp) ? parseEndpoint(resp) : null
}

/** Parses `host:port` or `[IPv6]:port`. */
export function parseEndpoint(address: string): Endpoint {
  const colon = address.lastIndexOf(':')
  return { host: address.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), port: Number(address.slice(colon + 1)) }
}
