// Finds the local address at which the cluster's members can reach this machine: the source address of its route to
// them. Only the routing table is consulted, so nothing is sent and no member needs to be running.
import dgram from 'node:dgram'
import { isIP } from 'node:net'
import os from 'node:os'
import { refuse } from '../../base/option-checks.js'
import { DnsCache } from './dns-cache.js'
import { formatHostPort, type HostPort, isLoopbackHost, parseHostPort } from './options.js'

/**
 * How long to wait, in ms, for a member's host name to resolve or a network route to appear, for example while the
 * machine boots. PAUSE_MS is the polling interval.
 */
const ROUTE_TIMEOUT_MS = 30_000
const PAUSE_MS = 500
/** Source addresses that the system uses to reach its own loopback interface. */
const OWN_LOOPBACK: readonly string[] = ['127.0.0.1', '::1']

/**
 * Finds the local address to listen on. Resolves to `host:0`, or to null if all members are on loopback. If no member's
 * address can be resolved and routed to, a machine with only one address uses that one, and a machine with several
 * keeps retrying.
 * @param members - member addresses; values that are not `host:port` are skipped here and rejected by the node
 * @throws RaftError RAFT_INVALID_OPTION after waiting for half a minute
 */
export async function ownAddressTowards(
  members: readonly unknown[],
  onWarning: (warning: string) => void,
): Promise<string | null> {
  const peerAddresses = members.flatMap((member) => (typeof member === 'string' ? (parseHostPort(member) ?? []) : []))
  const remote = peerAddresses.filter(({ host }) => !isLoopbackHost(host))
  if (remote.length === 0) return null
  const names = new DnsCache()
  const until = performance.now() + ROUTE_TIMEOUT_MS
  for (let isFirst = true; ; isFirst = false) {
    const routed = (await Promise.all(remote.map((place) => sourcesTowards(place, names)))).flat()
    const own = routed.length > 0 ? routed.filter((host) => !OWN_LOOPBACK.includes(host)) : addressesOfMachine()
    if (routed.length > 0 && own.length === 0) return null
    // Prefer IPv4, because some members may have no IPv6.
    const likeliest = own.some((host) => isIP(host) === 4) ? own.filter((host) => isIP(host) === 4) : own
    const [host] = likeliest
    if (host !== undefined && (routed.length > 0 || likeliest.length === 1)) return formatHostPort({ host, port: 0 })
    const problem =
      `this machine has no route to ${remote.map(formatHostPort).join(', ')}, so it can't tell at which address the members reach it ` +
      `(it has ${likeliest.join(', ') || 'only loopback'})`
    if (performance.now() >= until) refuse(`${problem}: check the name in join, or give listen`)
    if (isFirst) onWarning(`Waiting up to ${ROUTE_TIMEOUT_MS / 1000} s: ${problem}. Set listen to start immediately`)
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  }
}

/** The local address from which this machine reaches a member on another machine. */
export interface Route {
  readonly member: string
  readonly source: string
}

/**
 * Returns the route to the first member that is on another machine. Returns `none` if all members are on this machine,
 * and `unknown` if a member's address can't be resolved or routed to.
 */
export async function routeToOtherMachine(members: readonly string[]): Promise<Route | 'none' | 'unknown'> {
  const names = new DnsCache()
  const routes = await Promise.all(members.map((member) => routeTo(member, names)))
  return routes.find((route) => typeof route !== 'string') ?? (routes.includes('unknown') ? 'unknown' : 'none')
}

async function routeTo(member: string, names: DnsCache): Promise<Route | 'none' | 'unknown'> {
  const place = parseHostPort(member)
  if (place === null || isLoopbackHost(place.host)) return 'none'
  const hosts = isIP(place.host) === 0 ? await names.all(place.host) : [place.host]
  const sources = await sourcesTowards(place, names)
  // An address belongs to this machine if the route to it has that same address as its source.
  const source = sources.find((each) => !isLoopbackHost(each) && !hosts.includes(each))
  if (source !== undefined) return { member, source }
  return sources.length === 0 ? 'unknown' : 'none'
}

/** Returns the local source addresses for reaching a host. One destination per address family is enough. */
async function sourcesTowards({ host, port }: HostPort, names: DnsCache): Promise<readonly string[]> {
  const hosts = isIP(host) === 0 ? await names.all(host) : [host]
  const samples = [4, 6].flatMap((family) => hosts.find((each) => isIP(each) === family) ?? [])
  const sources = await Promise.all(samples.map((each) => sourceTowards({ host: each, port: Math.max(1, port) })))
  return sources.filter((source) => source !== null)
}

/**
 * Returns the source address for a destination, or null without a route. Connecting a UDP socket selects the route
 * without sending anything.
 */
function sourceTowards({ host, port }: HostPort): Promise<string | null> {
  const family = isIP(host)
  const socket = dgram.createSocket({
    type: family === 6 ? 'udp6' : 'udp4',
    // By default, dgram passes even IP addresses to `dns.lookup`, which the application may have replaced.
    lookup: (address, _, done) => process.nextTick(done, null, address, family),
  })
  return new Promise<string | null>((resolve) => {
    socket.once('error', () => resolve(null))
    socket.once('connect', () => resolve(socket.address().address))
    socket.connect(port, host)
  }).finally(() => socket.close())
}

/** Returns this machine's addresses, excluding loopback and link-local ones. */
function addressesOfMachine(): readonly string[] {
  const all = Object.values(os.networkInterfaces()).flatMap((each) => each ?? [])
  return all.flatMap(({ address, internal }) => (internal || /^(169\.254\.|fe80:)/i.test(address) ? [] : address))
}
