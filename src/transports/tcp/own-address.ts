// Finds the address of this machine at which the members of a cluster can reach it: the one from which it reaches them. The system is
// asked for its route, so nothing is sent, and no member has to run yet.
import dgram from 'node:dgram'
import { isIP } from 'node:net'
import os from 'node:os'
import { refuse } from '../../option-checks.js'
import { DnsCache } from './dns-cache.js'
import { formatHostPort, type HostPort, isLoopbackHost, parseHostPort } from './options.js'

/** How long a name or a route may be missing, as while a machine starts, and the pause between two checks, ms. */
const PATIENCE_MS = 30_000
const PAUSE_MS = 500
/** What the system takes to reach its own loopback. */
const OWN_LOOPBACK: readonly string[] = ['127.0.0.1', '::1']

/**
 * `host:0`, to listen on; null if the members are on loopback. While no name is known and no route leads to them, a machine with one
 * address takes that, and one with several waits.
 * @param members - those that are not `host:port` are left to the node, which refuses them
 * @throws RaftError RAFT_INVALID_OPTION after half a minute of that
 */
export async function ownAddressTowards(
  members: readonly unknown[],
  onWarning: (warning: string) => void,
): Promise<string | null> {
  const places = members.flatMap((member) => (typeof member === 'string' ? (parseHostPort(member) ?? []) : []))
  const remote = places.filter(({ host }) => !isLoopbackHost(host))
  if (remote.length === 0) return null
  const names = new DnsCache()
  const until = performance.now() + PATIENCE_MS
  for (let isFirst = true; ; isFirst = false) {
    const routed = (await Promise.all(remote.map((place) => sourcesTowards(place, names)))).flat()
    const own = routed.length > 0 ? routed.filter((host) => !OWN_LOOPBACK.includes(host)) : addressesOfMachine()
    if (routed.length > 0 && own.length === 0) return null
    // A member of an older release that is given by a name listens on IPv4 only.
    const likeliest = own.some((host) => isIP(host) === 4) ? own.filter((host) => isIP(host) === 4) : own
    const [host] = likeliest
    if (host !== undefined && (routed.length > 0 || likeliest.length === 1)) return formatHostPort({ host, port: 0 })
    const problem =
      `this machine finds no way to ${remote.map(formatHostPort).join(', ')}, so it can't tell at which address the members reach it ` +
      `(it has ${likeliest.join(', ') || 'only loopback'})`
    if (performance.now() >= until) refuse(`${problem}: check the name in join, or give listen`)
    if (isFirst) onWarning(`Waiting up to ${PATIENCE_MS / 1000} s: ${problem}. With listen it would start at once`)
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  }
}

/** One address of each family is enough to ask for. */
async function sourcesTowards({ host, port }: HostPort, names: DnsCache): Promise<readonly string[]> {
  const hosts = isIP(host) === 0 ? await names.all(host) : [host]
  const samples = [4, 6].flatMap((family) => hosts.find((each) => isIP(each) === family) ?? [])
  const sources = await Promise.all(samples.map((each) => sourceTowards({ host: each, port: Math.max(1, port) })))
  return sources.filter((source) => source !== null)
}

/** Connecting a datagram socket only chooses its route. Null if there is none. */
function sourceTowards({ host, port }: HostPort): Promise<string | null> {
  const family = isIP(host)
  const socket = dgram.createSocket({
    type: family === 6 ? 'udp6' : 'udp4',
    // It would pass even addresses to `dns.lookup`, which a program may have replaced.
    lookup: (address, _, done) => process.nextTick(done, null, address, family),
  })
  return new Promise<string | null>((resolve) => {
    socket.once('error', () => resolve(null))
    socket.once('connect', () => resolve(socket.address().address))
    socket.connect(port, host)
  }).finally(() => socket.close())
}

/** Without those that mean something only on this machine or on one link. */
function addressesOfMachine(): readonly string[] {
  const all = Object.values(os.networkInterfaces()).flatMap((each) => each ?? [])
  return all.flatMap(({ address, internal }) => (internal || /^(169\.254\.|fe80:)/i.test(address) ? [] : address))
}
