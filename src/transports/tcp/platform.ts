// All that the transport takes from the machine: sockets, time and randomness. The simulator gives it others, so that
// the same code runs on virtual sockets and a virtual clock. Not part of the public API: reached by a symbol in the
// options.
import { type AddressInfo, connect, createServer, type NetConnectOpts } from 'node:net'
import type { Timer } from '../../interfaces/clock.js'
import { after, monotonicNow } from '../../timers.js'
import { KEEP_ALIVE_MS } from './limits.js'
import { DnsCache } from './dns-cache.js'
import type { HostPort } from './options.js'
import type { Proof, SecurityMode } from './security/credentials.js'
import { TCP_RULES, type TcpRules } from './rules.js'

/** Key of a `TcpPlatform` in the options of a TcpTransport. */
export const TCP_PLATFORM: unique symbol = Symbol.for('helios-raft/tcp-platform')

/** What the transport uses of a socket of `node:net`, with the same meaning. */
export interface TcpSocket {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  /** What the other end has proven; nothing on a plain socket. */
  readonly proof?: Proof | null
  /** The security mode being tried or in use; nothing on a plain socket. */
  readonly way?: SecurityMode | null
  readonly closed: boolean
  /** Bytes that were written and that the kernel has not taken yet. */
  readonly writableLength: number
  /** The listener may keep the chunk. */
  on(event: 'data', listener: (chunk: Uint8Array) => void): unknown
  on(event: 'error', listener: (error: NodeJS.ErrnoException) => void): unknown
  once(event: 'connect' | 'end' | 'close', listener: () => void): unknown
  write(bytes: Uint8Array): unknown
  cork(): void
  uncork(): void
  destroy(): unknown
  /** Ends it when everything written has left. */
  destroySoon(): void
}

export interface TcpServer {
  /** The bound port. */
  readonly port: number
  /** Whether it takes IPv6. One for all addresses doesn't on a machine without IPv6. */
  readonly hasIPv6?: boolean
  /** Resolves when the port is free and every accepted socket is closed. */
  close(): Promise<void>
}

export interface TcpPlatform {
  /** Begins to connect; the socket tells how that went. */
  connect(place: HostPort): TcpSocket
  /** Rejects with an error that has a `code` when the place can't be bound. */
  listen(place: HostPort, onSocket: (socket: TcpSocket) => void): Promise<TcpServer>
  /**
   * The addresses that a name resolves to; none if they aren't known within a moment. Omitted where there are no names.
   */
  lookUp?(host: string): Promise<readonly string[]>
  /** Monotonic, ms. */
  now(): number
  /** Fires once. */
  after(ms: number, fire: () => void): Timer
  /** Fires repeatedly. */
  every(ms: number, fire: () => void): Timer
  /** From [0, 1). */
  random(): number
  readonly rules: TcpRules
}

const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS } as const

/** The one in the options of a transport, or the machine that this program runs on. */
export function platformOf(options: object): TcpPlatform {
  return (options as { readonly [TCP_PLATFORM]?: TcpPlatform })[TCP_PLATFORM] ?? systemPlatform()
}

function systemPlatform(): TcpPlatform {
  const names = new DnsCache()
  const lookup: NonNullable<Extract<NetConnectOpts, { port: number }>['lookup']> = (host, options, done) =>
    names.lookup(host, options, done)
  return {
    connect: (place) => connect({ ...place, ...SOCKET_OPTIONS, lookup }),
    listen,
    lookUp: (host) => names.all(host),
    now: monotonicNow,
    after: (ms, fire) => ({ cancel: after(ms, fire) }),
    every: (ms, fire) => {
      const timer = setInterval(fire, ms)
      return { cancel: () => clearInterval(timer) }
    },
    random: () => Math.random(),
    rules: TCP_RULES,
  }
}

async function listen(place: HostPort, onSocket: (socket: TcpSocket) => void): Promise<TcpServer> {
  const server = createServer(SOCKET_OPTIONS, onSocket)
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    // Without a host Node binds `::` for both families, or `0.0.0.0` where that fails.
    server.listen({ port: place.port, ...(place.host === '' ? {} : { host: place.host }), exclusive: true }, resolve)
  })
  server.removeAllListeners('error')
  // Too many open files, for instance: the connection that could not be accepted is lost, the listener lives on.
  server.on('error', () => undefined)
  const bound = server.address() as AddressInfo
  return {
    port: bound.port,
    hasIPv6: bound.family === 'IPv6',
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
      }),
  }
}
