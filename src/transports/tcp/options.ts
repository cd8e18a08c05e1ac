// Validates the options of TcpTransport, and parses and formats `host:port`. Prevents accidentally opening an
// unprotected listener that other machines can reach.
import { BlockList, isIP } from 'node:net'
import { inCurrentContext } from '../../base/async-context.js'
import { RaftError } from '../../base/errors.js'
import { checkKeys } from '../../base/option-checks.js'
import { CREDENTIAL_KEYS, checkCredentials, type TcpCredentials } from './security/credential-options.js'

/** Options of `TcpTransport`. */
export interface TcpTransportOptions extends TcpCredentials {
  /**
   * `host:port` to listen on, `[host]:port` for IPv6, or `:port` for all IPv4 and IPv6 addresses; port 0 picks a free
   * one. Peers dial `Member.address`, which may differ.
   */
  listen: string
  /** Maximum frame size, including the header, 4 KiB to 16 MiB. Use the same value on all nodes. @defaultValue 8 MiB */
  maxFrameBytes?: number | undefined
  /** Bytes of bulk messages queued per peer before new ones are dropped; at least maxFrameBytes. @defaultValue 16 MiB */
  maxQueuedBytes?: number | undefined
  /**
   * Called with a one-line warning when something is rejected, such as an invalid hello or a corrupt frame. Limited to
   * one warning of each kind every ten seconds. Must not throw.
   * @defaultValue the node's `logger`; without one, the first problem of each kind goes to stderr
   */
  onWarning?: ((warning: string) => void) | undefined
}

/** A host and port to listen on or dial. */
export interface HostPort {
  /** Host name or IP address. Empty to listen on all addresses of every available family. */
  readonly host: string
  readonly port: number
}

export interface ResolvedTcpOptions {
  readonly listen: HostPort
  /** The `listen` option as given, for error messages. */
  readonly listenText: string
  readonly isLoopback: boolean
  readonly credentials: TcpCredentials
  readonly maxFrameBytes: number
  readonly maxQueuedBytes: number
  readonly onWarning: ((warning: string) => void) | null
}

const MiB = 1024 * 1024
const DEFAULTS = { maxFrameBytes: 8 * MiB, maxQueuedBytes: 16 * MiB } as const
const KEYS: readonly string[] = ['listen', ...CREDENTIAL_KEYS, 'maxFrameBytes', 'maxQueuedBytes', 'onWarning']
const MIN_FRAME_BYTES = 4096
const MAX_FRAME_BYTES = 16 * MiB

/** @throws RaftError RAFT_INVALID_OPTION that names the option and the value */
export function resolveOptions(options: TcpTransportOptions): ResolvedTcpOptions {
  checkKeys(options, KEYS, 'option of TcpTransport')
  const { listen: listenText, tls, secret, insecure, onWarning } = options
  const { maxFrameBytes = DEFAULTS.maxFrameBytes, maxQueuedBytes = DEFAULTS.maxQueuedBytes } = options
  const listen = typeof listenText === 'string' ? parseListen(listenText) : null
  if (listen === null) {
    invalid('listen', listenText, "not 'host:port', like '127.0.0.1:7001', '[::1]:7001' or ':7001' for all addresses")
  }
  const isLoopback = isLoopbackHost(listen.host)
  const credentials = resolveCredentials({ tls, secret, insecure }, isLoopback, listenText)
  if (!isWithin(maxFrameBytes, MIN_FRAME_BYTES, MAX_FRAME_BYTES)) {
    invalid('maxFrameBytes', maxFrameBytes, `not a whole number from ${MIN_FRAME_BYTES} to ${MAX_FRAME_BYTES}`)
  }
  if (!isWithin(maxQueuedBytes, maxFrameBytes, Number.MAX_SAFE_INTEGER)) {
    invalid('maxQueuedBytes', maxQueuedBytes, `not a whole number of at least maxFrameBytes (${maxFrameBytes})`)
  }
  if (onWarning !== undefined && typeof onWarning !== 'function') invalid('onWarning', onWarning, 'not a function')
  return Object.freeze({
    listen,
    listenText,
    isLoopback,
    credentials,
    maxFrameBytes,
    maxQueuedBytes,
    onWarning: onWarning === undefined ? null : inCurrentContext(onWarning),
  })
}

/**
 * Validates the credentials, which are required if other machines can reach the port.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function resolveCredentials(given: TcpCredentials, isLoopback: boolean, listenText: string): TcpCredentials {
  checkCredentials(given)
  const { tls, secret, insecure = false } = given
  if (!isLoopback && !insecure && tls === undefined && secret === undefined) {
    const advice =
      'give it tls or a secret, listen on 127.0.0.1, or set insecure: true on a network that only trusted machines can reach'
    invalid('listen', listenText, `reachable from other machines and nothing protects it: ${advice}`)
  }
  return { tls, secret, insecure }
}

/** Returns whether these credentials allow unauthenticated connections from anyone who can reach the port. */
export function acceptsPlain({ tls, secret, insecure }: TcpCredentials): boolean {
  return insecure === true || (tls === undefined && secret === undefined)
}

/** Parses `host:port` or `[IPv6]:port`. Returns null for anything else. */
export function parseHostPort(text: string): HostPort | null {
  const match = /^(?:\[([:.%\w-]+)\]|([^\s:[\]/@]+)):(\d{1,5})$/.exec(text)
  if (match === null) return null
  const [, ipv6, name, digits] = match
  const host = ipv6 ?? name ?? ''
  const port = Number(digits)
  if (port > 0xffff || (ipv6 !== undefined && isIP(ipv6) !== 6)) return null
  return { host, port }
}

function parseListen(text: string): HostPort | null {
  if (!/^:\d+$/.test(text)) return parseHostPort(text)
  const place = parseHostPort(`[::]${text}`)
  return place === null ? null : { host: '', port: place.port }
}

/**
 * Formats the remote address of an accepted socket. Strips the prefix that a dual-stack listener adds, as in
 * ::ffff:10.0.0.1.
 */
export function formatRemote({ remoteAddress = 'unknown', remotePort = 0 }: Remote): string {
  return formatHostPort({ host: remoteAddress.replace(/^::ffff:(?=[\d.]+$)/, ''), port: remotePort })
}

interface Remote {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
}

/** The inverse of `parseHostPort`. */
export function formatHostPort({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

const LOOPBACK = new BlockList()
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4')
LOOPBACK.addAddress('::1', 'ipv6')

/** Returns whether `host` is a loopback address. Names other than `localhost` aren't resolved. */
export function isLoopbackHost(host: string): boolean {
  const family = isIP(host)
  return family === 0 ? host === 'localhost' : LOOPBACK.check(host, family === 4 ? 'ipv4' : 'ipv6')
}

function isWithin(value: unknown, min: number, max: number): boolean {
  return Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max
}

function invalid(option: string, value: unknown, problem: string): never {
  throw new RaftError('RAFT_INVALID_OPTION', `The TcpTransport option ${option} (${String(value)}) is ${problem}.`)
}
