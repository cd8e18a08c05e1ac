// Sets up TLS termination for the client ports according to the options.
import type { Logger } from 'helios-raft'
import type { TcpCredentials } from 'helios-raft/tcp'
import type { AtlasOptions } from '../config/options.js'
import { type CertificateExpiry, certificateExpiry } from '../net/certificate-expiry.js'
import { Certificates } from '../net/certificates.js'
import type { ClientFaults } from '../net/client-faults.js'
import { TlsTerminator } from '../net/tls-terminator.js'
import type { Trust } from '../net/outbound.js'

const RESP_REFUSAL = '-ERR this port takes TLS only: redis-cli --tls --cacert FILE\r\n'
const HTTP_REFUSAL =
  'HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nthis port takes TLS only: use https://\n'

export class ClientTls {
  /** TLS termination for the RESP port; null if the port is plaintext only. */
  readonly resp: TlsTerminator | null = null
  readonly http: TlsTerminator | null = null
  readonly #certificates: Certificates | null = null
  readonly #options: Pick<AtlasOptions, 'tls' | 'insecure'>

  /** Reads the certificates. Throws StartError. */
  constructor(options: Pick<AtlasOptions, 'tls' | 'insecure'>, logger: Logger, faults: ClientFaults) {
    const { tls, insecure } = options
    this.#options = options
    if (tls === null) return
    const certificates = new Certificates({ files: tls.files, logger })
    const terminator = (refusal: string): TlsTerminator =>
      new TlsTerminator({ certificates, takesPlain: insecure, refusal, faults })
    if (tls.ports.has('resp')) this.resp = terminator(RESP_REFUSAL)
    if (tls.ports.has('http')) this.http = terminator(HTTP_REFUSAL)
    certificates.watch()
    this.#certificates = certificates
  }

  /** Returns the certificate expiry times, or null without TLS. */
  certificateEnds(): CertificateExpiry | null {
    return this.#certificates === null ? null : certificateExpiry(this.#certificates.current)
  }

  /**
   * Returns the settings for verifying another node's port, assuming that it is configured like this node's. Null
   * without TLS.
   */
  trustFor(port: 'resp' | 'http'): Trust | null {
    const { tls, insecure } = this.#options
    if (tls?.ports.has(port) !== true || this.#certificates === null) return null
    return { ca: this.#certificates.current.ca, namesNodes: tls.ports.has('raft'), takesPlain: insecure }
  }

  /** Stops polling the certificates, and closes connections that are still in their handshake. */
  close(): void {
    this.#certificates?.stop()
    this.resp?.close()
    this.http?.close()
  }
}

/** Returns the credentials that the nodes authenticate each other with. */
export function raftCredentials({
  tls,
  raftSecret,
  insecure,
}: Pick<AtlasOptions, 'tls' | 'raftSecret' | 'insecure'>): TcpCredentials {
  const { cert, key, ca } = tls?.ports.has('raft') === true ? tls.files : { cert: '', key: '', ca: null }
  return {
    ...(ca === null ? {} : { tls: { cert: { file: cert }, key: { file: key }, ca: { file: ca } } }),
    ...(raftSecret === null ? {} : { secret: raftSecret }),
    insecure,
  }
}

/**
 * Returns a callback that logs Raft transport warnings: refused connections in either direction, and problems with this
 * node's credentials.
 */
export function raftWarnings(logger: Logger): (warning: string) => void {
  return (warning) => {
    // Skip plain disconnects. The node already logs once that a peer is down, starting peers close connections too, and
    // a real refusal includes a reason.
    if (!/ was closed: (E[A-Z]+\b|the other side ended it)/.test(warning)) logger.warn({}, warning)
  }
}
