// Parsers for durations, addresses and peer lists in flags and environment variables. They never guess: an error states
// the value received and the format expected.
import { quote } from './flags.js'
import { UsageError } from './usage-error.js'

export interface Address {
  /** Host without IPv6 brackets; empty for all interfaces. */
  readonly host: string
  readonly port: number
}

export interface Peer {
  readonly id: string
  /** `host:port`. */
  readonly address: string
}

const UNITS: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
])
/** Alternative spellings of the units that settings accept. */
const UNIT_NAMES: readonly (readonly [RegExp, string])[] = [
  [/(?<=\d)(msecs?|milliseconds?|millis)(?![a-z])/g, 'ms'],
  [/(?<=\d)(secs?|seconds?)(?![a-z])/g, 's'],
  [/(?<=\d)(mins?|minutes?)(?![a-z])/g, 'm'],
  [/(?<=\d)(hrs?|hours?)(?![a-z])/g, 'h'],
  [/(?<=\d)days?(?![a-z])/g, 'd'],
]
/** The longest delay of a timer, ms; about 24 days (H107). */
export const MAX_DURATION_MS: number = 2 ** 31 - 1
const NODE_ID = /^[A-Za-z0-9._-]{1,64}$/

/** Parses a duration such as `500ms`, `1.5s`, `5m` or `1h30m` into milliseconds. Returns null if it is invalid. */
export function parseDuration(text: string): number | null {
  if (!/^(\d+(\.\d+)?(ms|s|m|h|d))+$/.test(text)) return null
  let total = 0
  for (const [, amount, , unit] of text.matchAll(/(\d+(\.\d+)?)(ms|s|m|h|d)/g)) {
    total += Number(amount) * (UNITS.get(unit ?? '') ?? 0)
  }
  return Number.isSafeInteger(Math.round(total)) ? Math.round(total) : null
}

/** Like `parseDuration`, but also accepts spaces and longer unit names: `5 min`, `1 h 30 m`. */
export function parseWrittenDuration(text: string): number | null {
  const close = text.toLowerCase().replace(/(?<=[\da-z])\s+(?=[\da-z])/g, '')
  return parseDuration(UNIT_NAMES.reduce((short, [name, unit]) => short.replace(name, unit), close))
}

/** Parses a whole number such as `10000` or `10_000`. Returns null if it is invalid. */
export function parseCount(text: string): number | null {
  if (!/^\d+(_\d+)*$/.test(text)) return null
  const count = Number(text.replaceAll('_', ''))
  return Number.isSafeInteger(count) ? count : null
}

/** `off` disables a limit and is returned as Infinity. */
export function countOf(text: string, where: string): number {
  const count = text === 'off' ? Number.POSITIVE_INFINITY : parseCount(text)
  if (count !== null) return count
  throw new UsageError(`${where} is ${quote(text)}, but a whole number like 10000 is needed, or off`)
}

/** Parses a duration setting, which must be at least 1 ms. */
export function durationOf(text: string, where: string): number {
  const ms = parseWrittenDuration(text)
  if (ms === null || ms < 1 || ms > MAX_DURATION_MS) {
    throw new UsageError(`${where} is ${quote(text)}, but a duration like 500ms, 2s or 5m is needed (up to 24 days)`)
  }
  return ms
}

/** The size units of redis.conf in lower case, plus the equivalent kib, mib and gib. */
const SIZE_UNITS: ReadonlyMap<string, number> = new Map([
  ['', 1],
  ['b', 1],
  ['k', 1000],
  ['kb', 1024],
  ['kib', 1024],
  ['m', 1000 ** 2],
  ['mb', 1024 ** 2],
  ['mib', 1024 ** 2],
  ['g', 1000 ** 3],
  ['gb', 1024 ** 3],
  ['gib', 1024 ** 3],
])

/** Parses a size such as `100mb`, `1.5 GB` or `1048576` into bytes, using the units of redis.conf. */
export function sizeOf(text: string, where: string): number {
  const match = /^(\d[\d_]{0,19}(?:\.\d{1,3})?) ?([a-z]{0,3})$/.exec(text.toLowerCase())
  const bytes = Math.round(Number(match?.[1]?.replaceAll('_', '')) * (SIZE_UNITS.get(match?.[2] ?? '') ?? Number.NaN))
  if (Number.isSafeInteger(bytes)) return bytes
  throw new UsageError(`${where} is ${quote(text)}, but a size like 512kb, 100mb or 2gb is needed`)
}

/**
 * Parses `host:port`, `:port` (all interfaces) or `[ipv6]:port`. A link-local address may have a `%interface` suffix.
 */
export function addressOf(text: string, where: string): Address {
  const match = /^(?:\[([0-9A-Fa-f:.]+(?:%[\w.-]+)?)\]|([^\s:[\]/]*)):(\d{1,5})$/.exec(text)
  const port = Number(match?.[3])
  if (match === null || port > 65_535) {
    throw new UsageError(`${where} is ${quote(text)}, but HOST:PORT is needed, e.g. 127.0.0.1:6379 or [::1]:6379`)
  }
  return { host: match[1] ?? match[2] ?? '', port }
}

/** Formats an address as `host:port`, with brackets around an IPv6 host. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/**
 * Strips the IPv6 zone (`%interface`), which is only meaningful locally. Use it before sending a host name or matching
 * it against a certificate.
 */
export function withoutZone(host: string): string {
  return host.replace(/%.*/, '')
}

/**
 * Formats an address for the Raft configuration, which requires a host. An empty host becomes 0.0.0.0, which means
 * unknown in any address family.
 */
export function memberAddress(address: Address): string {
  return formatAddress(address.host === '' ? { ...address, host: '0.0.0.0' } : address)
}

/** Whether only this machine can reach an address. An IPv6 socket shows 127.0.0.1 as ::ffff:127.0.0.1. */
export function isLoopback({ host }: Pick<Address, 'host'>): boolean {
  return host === 'localhost' || host === '::1' || /^(::ffff:)?127\.\d+\.\d+\.\d+$/.test(host)
}

export function isWildcard({ host }: Address): boolean {
  return host === '' || host === '0.0.0.0' || host === '::'
}

export function nodeIdOf(text: string, where: string): string {
  if (NODE_ID.test(text)) return text
  throw new UsageError(`${where} is ${quote(text)}, but an id of 1 to 64 letters, digits, dots, - and _ is needed`)
}

/**
 * Splits `ID=HOST:PORT` or `ID:HOST:PORT` at the first separator, so that IPv6 addresses work. Validates neither part.
 * Returns null if there is no id.
 */
export function splitMember(text: string): Peer | null {
  const at = text.search(/[=:]/)
  return at < 1 ? null : { id: text.slice(0, at), address: text.slice(at + 1) }
}

/** Parses a peer list such as `node-2:127.0.0.1:7001,node-3=127.0.0.1:7002`. */
export function peersOf(text: string, where: string): readonly Peer[] {
  const peers: Peer[] = []
  for (const part of text.split(',').map((item) => item.trim())) {
    const member = splitMember(part)
    if (member === null) {
      throw new UsageError(`${where} holds ${quote(part)}, but ID:HOST:PORT is needed, e.g. node-2:127.0.0.1:7001`)
    }
    const id = nodeIdOf(member.id, `the id in ${where}`)
    const address = addressOf(member.address, `the address of ${id} in ${where}`)
    if (address.host === '') throw new UsageError(`${where} gives ${id} no host: other nodes can't dial a bare port`)
    if (address.port === 0) throw new UsageError(`${where} gives ${id} port 0: name the port that it listens on`)
    if (peers.some((peer) => peer.id === id)) throw new UsageError(`${where} lists ${id} twice: keep one of them`)
    peers.push({ id, address: formatAddress(address) })
  }
  return peers
}
