// Outgoing connections to a node's client port. They use TLS if the cluster does, and then only reach the server named
// in the certificate. Plain connections are made only where allowed.
import { connect as connectPlain, type Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { type Address, withoutCard } from '../config/values.js'
import { identityProblem } from './server-name.js'

const UNTRUSTED = /^(SELF_SIGNED_CERT|DEPTH_ZERO_SELF_SIGNED_CERT|UNABLE_TO_|CERT_SIGNATURE_FAILURE)/

/** What makes a server trusted. */
export interface Trust {
  /** PEM of the trusted authorities; undefined for the system's. */
  readonly ca: string | undefined
  /** Whether certificates name nodes, as those that protect Raft do; others may name hosts only. */
  readonly namesNodes: boolean
  /** Takes a plain connection where the other side has no TLS yet. */
  readonly takesPlain: boolean
}

/** Where a request goes. */
export interface Target {
  readonly address: Address
  /** Null when only the address is known. */
  readonly id: string | null
}

/** For node:tls and node:https. */
export function tlsOptions({ ca, namesNodes }: Trust, { address, id }: Target): ConnectionOptions {
  return {
    ...(ca === undefined ? {} : { ca }),
    minVersion: 'TLSv1.2',
    checkServerIdentity: (_host, certificate) =>
      identityProblem({ host: withoutCard(address.host), id, namesNodes }, certificate),
  }
}

/** Whether a handshake failed because the other side speaks no TLS. */
export function isPlainServer(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  return /^(ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|UNSUPPORTED_PROTOCOL)|EPROTO)$/.test(code)
}

/** Whether a port refused a plain connection because it has TLS: the whole answer of RESP, or the body of HTTP's. */
export function isTlsOnly(answer: string): boolean {
  return /^(ERR )?this port takes TLS only/.test(answer)
}

/** What went wrong with TLS, and what to do; null for an error of another kind. */
export function tlsReason(error: unknown): string | null {
  if (!(error instanceof Error)) return null
  const code = 'code' in error ? String(error.code) : ''
  if (isPlainServer(error)) return `the server speaks no TLS there (${code}): omit --tls-ca for a cluster without it`
  if (UNTRUSTED.test(code)) return `its certificate was not issued by the authority of --tls-ca (${code})`
  if (code === 'CERT_HAS_EXPIRED') return `its certificate has expired (${code}): renew it`
  if (code === 'CERT_NOT_YET_VALID')
    return `its certificate is not valid yet (${code}): compare the clocks of both machines`
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `${error.message}: renew it with that host among its names`
  return /^the certificate of the server/.test(error.message) ? error.message : null
}

/** A connection that is ready. Rejects with the system's error, or the signal's reason. */
export async function dial(trust: Trust | null, target: Target, signal?: AbortSignal): Promise<Socket> {
  if (trust === null) return open(target, null, signal)
  try {
    return await open(target, tlsOptions(trust, target), signal)
  } catch (error) {
    if (!trust.takesPlain || !isPlainServer(error)) throw error
    return open(target, null, signal)
  }
}

function open({ address }: Target, tls: ConnectionOptions | null, signal?: AbortSignal): Promise<Socket> {
  const { host, port } = address
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    const socket = tls === null ? connectPlain({ host, port }) : connectTls({ host, port, ...tls })
    const fail = (error: Error): void => {
      signal?.removeEventListener('abort', onAbort)
      socket.destroy()
      reject(error)
    }
    const onAbort = (): void => fail(signal?.reason as Error)
    signal?.addEventListener('abort', onAbort)
    socket.once('error', fail)
    socket.once(tls === null ? 'connect' : 'secureConnect', () => {
      signal?.removeEventListener('abort', onAbort)
      socket.off('error', fail)
      resolve(socket)
    })
  })
}
