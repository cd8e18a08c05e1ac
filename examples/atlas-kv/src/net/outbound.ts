// Outgoing connections to a node's client port. They use TLS if the cluster does, and verify the server's identity
// against its certificate. Plaintext is used only if allowed.
import { once } from 'node:events'
import { connect as connectPlain, type Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { type Address, withoutZone } from '../config/values.js'
import { identityProblem } from './server-name.js'

const UNTRUSTED = /^(SELF_SIGNED_CERT|DEPTH_ZERO_SELF_SIGNED_CERT|UNABLE_TO_|CERT_SIGNATURE_FAILURE)/

/** Settings for verifying a server. */
export interface Trust {
  /** Trusted CAs in PEM format; undefined for the system trust store. */
  readonly ca: string | undefined
  /** Whether certificates identify node ids, as those for Raft do. Other certificates may name only hosts. */
  readonly namesNodes: boolean
  /** Whether to fall back to plaintext if the server doesn't support TLS yet. */
  readonly takesPlain: boolean
}

/** The node that a request is sent to. */
export interface Target {
  readonly address: Address
  /** Node id; null if only the address is known. */
  readonly id: string | null
}

/** Returns the connection options for node:tls and node:https. */
export function tlsOptions({ ca, namesNodes }: Trust, { address, id }: Target): ConnectionOptions {
  return {
    ...(ca === undefined ? {} : { ca }),
    minVersion: 'TLSv1.2',
    checkServerIdentity: (_host, certificate) =>
      identityProblem({ host: withoutZone(address.host), id, namesNodes }, certificate),
  }
}

/** Returns whether a handshake failed because the server doesn't support TLS. */
export function isPlainServer(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  return /^(ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|UNSUPPORTED_PROTOCOL)|EPROTO)$/.test(code)
}

/** Returns whether a RESP reply or an HTTP response body says that the port requires TLS. */
export function isTlsOnly(answer: string): boolean {
  return /^(ERR )?this port takes TLS only/.test(answer)
}

/** Describes a TLS error and how to fix it. Returns null for other errors. */
export function tlsReason(error: unknown): string | null {
  if (!(error instanceof Error)) return null
  const code = 'code' in error ? String(error.code) : ''
  if (isPlainServer(error)) {
    return `the server does not use TLS on that port (${code}): omit --tls-ca for a cluster without it`
  }
  if (UNTRUSTED.test(code)) return `its certificate was not issued by the authority of --tls-ca (${code})`
  if (code === 'CERT_HAS_EXPIRED') return `its certificate has expired (${code}): renew it`
  if (code === 'CERT_NOT_YET_VALID') {
    return `its certificate is not valid yet (${code}): compare the clocks of both machines`
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `${error.message}: renew it with that host among its names`
  return /^the certificate of the server/.test(error.message) ? error.message : null
}

/** Resolves with a connected socket. Rejects with a system error or the signal's reason. */
export async function dial(trust: Trust | null, target: Target, signal?: AbortSignal): Promise<Socket> {
  if (trust === null) return open(target, null, signal)
  try {
    return await open(target, tlsOptions(trust, target), signal)
  } catch (error) {
    if (!trust.takesPlain || !isPlainServer(error)) throw error
    return open(target, null, signal)
  }
}

/** Like `dial`, but with the given TLS options, and without a fallback to plaintext. */
export async function open({ address }: Target, tls: ConnectionOptions | null, signal?: AbortSignal): Promise<Socket> {
  signal?.throwIfAborted()
  const socket = await connected(connectTcp(address), 'connect', signal)
  if (tls === null) return socket
  return await connected(connectTls({ host: address.host, ...tls, socket }), 'secureConnect', signal)
}

/** Like `net.connect`, but a connection to itself fails with ECONNREFUSED. */
export function connectTcp({ host, port }: Address): Socket {
  const socket = connectPlain({ host, port })
  socket.once('connect', () => {
    // If nothing listens on a port of this machine, the kernel may pick it as the source, and the socket reaches itself.
    const { localAddress, localPort, remoteAddress, remotePort } = socket
    if (localPort === undefined || localPort !== remotePort || localAddress !== remoteAddress) return
    // After an orderly close, TIME-WAIT would keep the port's owner from listening for a minute.
    socket.resetAndDestroy()
    socket.emit('error', Object.assign(new Error(`connect ECONNREFUSED ${host}:${port}`), { code: 'ECONNREFUSED' }))
  })
  return socket
}

/** Waits for `event`, and destroys the socket if it fails or `signal` aborts first. */
async function connected(socket: Socket, event: string, signal: AbortSignal | undefined): Promise<Socket> {
  try {
    await once(socket, event, { signal })
    return socket
  } catch (error) {
    socket.destroy()
    throw signal?.aborted === true ? signal.reason : error
  }
}
