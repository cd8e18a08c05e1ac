// The clients that a cluster protected by certificates and a secret must refuse, and how each of them connects.
import { connect as connectPlain, type Socket } from 'node:net'
import { connect, type ConnectionOptions, createSecureContext } from 'node:tls'
import type { TcpCounters } from 'helios-raft/tcp'
import type { KeyAndCertificate } from '../../support/certificates.js'
import { makeAuthority, tlsFor } from './certificates.js'
import { helloWithBootCount } from './support.js'

export interface Intruder {
  readonly kind: string
  readonly counter: keyof TcpCounters
  /** The warning that the node logs for this client. */
  readonly warning: RegExp
  /** Undefined for one without TLS. */
  readonly tls?: ConnectionOptions
}

const DAY_MS = 86_400_000
const PSK: ConnectionOptions = { minVersion: 'TLSv1.2', maxVersion: 'TLSv1.2', ciphers: 'ECDHE-PSK-CHACHA20-POLY1305' }

/**
 * Returns the unauthorized clients, which all claim to be node 'b' of cluster 'c'. `authority` is that cluster's CA.
 */
export async function intrudersOf(authority: KeyAndCertificate): Promise<readonly Intruder[]> {
  const counter = 'rejectedCertificates'
  const ca = authority.cert
  const stranger = await makeAuthority({ cluster: 'c' })
  const now = new Date()
  const before = new Date(Date.now() - DAY_MS)
  const expired = await tlsFor('b', authority, { notBefore: before, notAfter: now })
  const wrongSecret = { ...PSK, pskCallback: () => ({ identity: 'b', psk: Buffer.alloc(32) }) }
  const intruders: readonly Intruder[] = [
    { kind: 'no certificate', counter, warning: /presented no certificate/, tls: { ca } },
    {
      kind: 'another authority',
      counter,
      warning: /authority .* not in/,
      tls: { ...(await tlsFor('b', stranger)), ca },
    },
    { kind: "another node's certificate", counter, warning: /c\/c, .* not .*c\/b/, tls: await tlsFor('c', authority) },
    { kind: 'an expired certificate', counter, warning: /has expired/, tls: expired },
    {
      kind: 'a certificate of another cluster',
      counter,
      warning: /raft:\/\/d\/b, .* not .*c\/b/,
      tls: await tlsFor('b', authority, { cluster: 'd' }),
    },
    { kind: 'a wrong secret', counter: 'rejectedSecrets', warning: /does not know a secret/, tls: wrongSecret },
    { kind: 'plain text', counter: 'rejectedPlain', warning: /does not use TLS/ },
  ]
  // Create each secure context once, for all attempts.
  return intruders.map(({ tls, ...rest }) =>
    tls === undefined ? rest : { ...rest, tls: { ...tls, secureContext: createSecureContext(tls) } },
  )
}

/**
 * Connects and immediately sends the hello of node 'b'. Resolves with the received bytes once the connection is closed.
 * Uses a different source address for each `number` if the system has several loopback addresses.
 */
export async function attemptConnection(address: string, { tls }: Intruder, number = 0): Promise<Buffer> {
  const localAddress = process.platform === 'linux' ? `127.0.0.${(number % 100) + 1}` : '127.0.0.1'
  const place = { host: '127.0.0.1', port: Number(address.split(':')[1]), localAddress }
  const socket: Socket =
    tls === undefined ? connectPlain(place) : connect({ ...place, ...tls, checkServerIdentity: () => undefined })
  const heard: Buffer[] = []
  socket.on('data', (chunk: Buffer) => heard.push(chunk))
  // Some are refused by an alert of TLS, some by a reset.
  socket.on('error', () => undefined)
  socket.once(tls === undefined ? 'connect' : 'secureConnect', () => socket.write(helloWithBootCount('b', 1)))
  if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve))
  return Buffer.concat(heard)
}
