// An immutable set of credentials: what this node presents, what it accepts, and whether a connection opened under
// earlier credentials is still allowed. A change replaces the whole object.
import type { X509Certificate } from 'node:crypto'
import {
  type ConnectionOptions,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
  type TlsOptions,
} from 'node:tls'
import { RaftError, textOf } from '../../../base/errors.js'
import type { Claim } from './certificate-ids.js'
import { Certificates } from './certificates.js'
import type { TcpCredentials } from './credential-options.js'
import { CERTIFICATE_PROTOCOL, EITHER_PROTOCOL, SECRET_PROTOCOL } from './protocols.js'
import { type SharedKey, sharedKeysOf } from './shared-secrets.js'
import { type CredentialTexts, withFiles } from './text-sources.js'

/** How the two sides of a connection authenticate each other. */
export type SecurityMode = 'certificate' | 'secret' | 'plain'

/** The credential that a peer authenticated with before its hello. */
export type Proof =
  | { readonly securityMode: 'certificate'; readonly certificate: X509Certificate }
  | { readonly securityMode: 'secret'; readonly keyId: string }
  | { readonly securityMode: 'plain' }

export class Credentials {
  /** The security modes used for accepting and dialling, strongest first. */
  readonly modes: readonly SecurityMode[]
  /** The options that these were loaded from. */
  readonly options: TcpCredentials
  readonly #certificates: Certificates | null
  readonly #keys: readonly SharedKey[]
  readonly #secretContext: SecureContext | null

  private constructor(certificates: Certificates | null, keys: readonly SharedKey[], options: TcpCredentials) {
    this.options = options
    this.#certificates = certificates
    this.#keys = keys
    this.#secretContext = keys.length === 0 ? null : createSecureContext(SECRET_PROTOCOL)
    const modes: SecurityMode[] = []
    if (certificates !== null) modes.push('certificate')
    if (keys.length > 0) modes.push('secret')
    if (options.insecure === true || modes.length === 0) modes.push('plain')
    this.modes = modes
  }

  /** @throws RaftError RAFT_INVALID_OPTION when a PEM or secret is invalid, or the key doesn't match the certificate */
  static async of(options: TcpCredentials, texts: CredentialTexts): Promise<Credentials> {
    const { tls } = options
    try {
      const certificates = tls === undefined || texts.tls === null ? null : new Certificates(tls, texts.tls)
      const keys = texts.secrets === null ? [] : await sharedKeysOf(texts.secrets)
      return new Credentials(certificates, keys, options)
    } catch (error) {
      throw new RaftError('RAFT_INVALID_OPTION', withFiles(textOf(error), options))
    }
  }

  /** Whether only plain connections are used. */
  get isPlainOnly(): boolean {
    return this.modes[0] === 'plain'
  }

  /**
   * Returns options for a TLS server that completes every handshake except one with a wrong secret; the caller verifies
   * certificates. `onKey` is called with the key id that a client claims, before the client has proven that it has the
   * key.
   */
  serverOptions(onKey: (socket: TLSSocket, keyId: string) => void): TlsOptions {
    const pskCallback = (socket: TLSSocket, keyId: string): Buffer | null => {
      onKey(socket, keyId)
      return this.#keys.find(({ id }) => id === keyId)?.key ?? null
    }
    if (this.#certificates === null) return { ...SECRET_PROTOCOL, pskCallback }
    const common = { ...this.#certificates.pems, requestCert: true, rejectUnauthorized: false }
    const hasKeys = this.#keys.length > 0
    return hasKeys ? { ...common, ...EITHER_PROTOCOL, pskCallback } : { ...common, ...CERTIFICATE_PROTOCOL }
  }

  /** Id of the shared key that this node presents; null without a secret. */
  get presentedKeyId(): string | null {
    return this.#keys[0]?.id ?? null
  }

  /** Returns options for a TLS client. Host names aren't verified, because the hello identifies the peer. */
  clientOptions(securityMode: 'certificate' | 'secret'): ConnectionOptions {
    const common = { rejectUnauthorized: true, checkServerIdentity: () => undefined }
    if (securityMode === 'certificate' && this.#certificates !== null) {
      return { ...common, secureContext: this.#certificates.context }
    }
    const [shown] = this.#keys
    if (this.#secretContext === null || shown === undefined) throw new Error(`There is no ${securityMode} to show.`)
    const pskCallback = (): { identity: string; psk: Buffer } => ({ identity: shown.id, psk: shown.key })
    return { ...common, secureContext: this.#secretContext, pskCallback }
  }

  /** The certificate that this node presents; null without one. */
  get certificate(): X509Certificate | null {
    return this.#certificates?.own ?? null
  }

  /** The cluster that the certificate of this node names; empty when it names none. */
  get clusterId(): string {
    return this.#certificates?.clusterId ?? ''
  }

  /** A warning if peers are likely to reject this node's certificate; otherwise null. */
  get warning(): string | null {
    return this.#certificates?.warning ?? null
  }

  /**
   * Returns why peers would reject this node's certificate for the identity `claim`. Null if they would accept it, or
   * there is none.
   */
  problemOfOwn(claim: Claim): string | null {
    return this.#certificates?.problemOfOwn(claim) ?? null
  }

  /**
   * Returns why a peer's credential is not accepted, or null. Also checks it against `claim` if the hello has arrived.
   */
  problemOf(proof: Proof, claim: Claim | null): string | null {
    if (!this.modes.includes(proof.securityMode)) return `a connection by ${proof.securityMode} is not accepted here`
    if (proof.securityMode === 'plain') return null
    if (proof.securityMode === 'secret') {
      return this.#keys.some(({ id }) => id === proof.keyId) ? null : 'its secret is not accepted here'
    }
    const certificates = this.#certificates
    if (certificates === null) return null
    const problem = certificates.problemOf(proof.certificate)
    return problem ?? (claim === null ? null : certificates.problemOfClaim(proof.certificate, claim))
  }
}
