// The transport's platform dependencies: sockets, time and randomness. The simulator replaces them, so that the same
// code runs on virtual sockets and a virtual clock. Not part of the public API; injected through a symbol in the
// options.
import { type AddressInfo, createServer, type NetConnectOpts } from 'node:net'
import { freeBuffer } from '../../base/buffers.js'
import type { Timer } from '../../interfaces/clock.js'
import { after, monotonicNow } from '../../base/timers.js'
import { KEEP_ALIVE_MS } from './limits.js'
import { dial } from './dial.js'
import { DnsCache } from './dns-cache.js'
import type { HostPort } from './options.js'
import type { Proof, SecurityMode } from './security/credentials.js'
import { TCP_RULES, type TcpRules } from './rules.js'

/** Key of a `TcpPlatform` in the options of a TcpTransport. */
export const TCP_PLATFORM: unique symbol = Symbol.for('helios-raft/tcp-platform')

/** The part of a `node:net` socket that the transport uses, with the same semantics. */
export interface TcpSocket {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  /** The credential that the peer authenticated with; absent on a plain socket. */
  readonly proof?: Proof | null
  /** The security mode being tried or in use; absent on a plain socket. */
  readonly securityMode?: SecurityMode | null
  readonly closed: boolean
  readonly destroyed?: boolean
  /** Bytes written that the kernel has not yet accepted. */
  readonly writableLength: number
  /**
   * Subscribes to incoming data. The socket never reuses a chunk's memory, so the listener may keep the chunk without
   * copying it.
   */
  on(event: 'data', listener: (chunk: Uint8Array) => void): unknown
  on(event: 'error', listener: (error: NodeJS.ErrnoException) => void): unknown
  once(event: 'connect' | 'end' | 'close', listener: () => void): unknown
  /** Calls `onWritten` without an error once the socket no longer uses `bytes`. */
  write(bytes: Uint8Array, onWritten?: (error?: Error | null) => void): unknown
  cork(): void
  uncork(): void
  destroy(): unknown
  /** Closes the socket once all written data has been flushed. */
  destroySoon(): void
}

export interface TcpServer {
  /** The bound port. */
  readonly port: number
  /** Whether the server accepts IPv6. False for a wildcard listener on a machine without IPv6. */
  readonly hasIPv6?: boolean
  /** Resolves when the port is free and every accepted socket is closed. */
  close(): Promise<void>
}

export interface TcpPlatform {
  /** Starts connecting. The socket's events report the outcome. */
  connect(place: HostPort): TcpSocket
  /** Starts listening. Rejects with an error that has a `code` if the address can't be bound. */
  listen(place: HostPort, onSocket: (socket: TcpSocket) => void): Promise<TcpServer>
  /**
   * Resolves a host name to its addresses, or to none after a short timeout. Omitted on platforms without host names.
   */
  lookUp?(host: string): Promise<readonly string[]>
  /**
   * Frees a received chunk or a written frame that the transport no longer uses. Omitted on platforms whose sockets
   * share that memory with the other side.
   */
  free?(bytes: Uint8Array): void
  /** Returns monotonic time in ms. */
  now(): number
  /** Starts a one-shot timer. */
  after(ms: number, fire: () => void): Timer
  /** Starts a repeating timer. */
  every(ms: number, fire: () => void): Timer
  /** Returns a random number in [0, 1). */
  random(): number
  readonly rules: TcpRules
}

const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS } as const

/** Returns the platform injected in a transport's options, or the real one. */
export function platformOf(options: object): TcpPlatform {
  return (options as { readonly [TCP_PLATFORM]?: TcpPlatform })[TCP_PLATFORM] ?? systemPlatform()
}

function systemPlatform(): TcpPlatform {
  const names = new DnsCache()
  const lookup: NonNullable<Extract<NetConnectOpts, { port: number }>['lookup']> = (host, options, done) =>
    names.lookup(host, options, done)
  return {
    connect: (place) => dial({ ...place, ...SOCKET_OPTIONS, lookup }),
    listen,
    lookUp: (host) => names.all(host),
    free: freeBuffer,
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
  // Ignore accept errors, such as too many open files. That connection is lost, but the listener keeps running.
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
