// Creates a certificate authority and the node certificates that it signs. Keys are ECDSA P-256, and everything is
// PEM-encoded. No file I/O.
import 'reflect-metadata'
import { createPrivateKey, createPublicKey, KeyObject, webcrypto } from 'node:crypto'
import { isIP } from 'node:net'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'

type CryptoKey = webcrypto.CryptoKey

/** A private key and its certificate, both PEM-encoded. */
export interface KeyAndCertificate {
  readonly key: string
  readonly cert: string
}

interface Validity {
  /** @defaultValue an hour ago, to allow for clock skew */
  readonly notBefore?: Date | undefined
  readonly notAfter?: Date | undefined
}

export interface AuthorityOptions extends Validity {
  /** The cluster that the authority is restricted to. @defaultValue none */
  readonly cluster?: string | undefined
}

export interface CertificateOptions extends Validity {
  /**
   * Cluster id, embedded as `raft://<cluster>/<node>`.
   * @defaultValue the authority's cluster; without one, the DNS name identifies the node
   */
  readonly cluster?: string | undefined
  /** Names and addresses that clients use to reach the node, in addition to its id and this machine's own names. */
  readonly hosts?: readonly string[] | undefined
  /** An existing private key to reuse, PEM. @defaultValue a new one */
  readonly key?: string | undefined
}

export const DAY_MS = 86_400_000
const HOUR_MS = 3_600_000
const AUTHORITY_DAYS = 3_650
const NODE_DAYS = 365
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const AUTHORITY_NAME = 'helios-certs authority'
/** Included in every certificate, because a node is also reached from its own machine. */
const OWN_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1']

/** Creates a private certificate authority. @defaultValue of `notAfter`: ten years from now */
export async function makeAuthority(options: AuthorityOptions = {}): Promise<KeyAndCertificate> {
  const key = await newKey()
  const organization = options.cluster === undefined ? [] : [{ O: [options.cluster] }]
  const name = [...organization, { CN: [AUTHORITY_NAME] }]
  const cert = await X509CertificateGenerator.create({
    ...validityOf(options, AUTHORITY_DAYS),
    ...{ subject: name, issuer: name, signingAlgorithm: ALGORITHM },
    signingKey: await toSign(key),
    publicKey: await toVerify(key),
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(await toVerify(key)),
    ],
  })
  return { key, cert: pem(cert) }
}

/**
 * Issues a client and server certificate for one node. It expires no later than its authority.
 * @defaultValue of `notAfter`: a year from now
 */
export async function issueCertificate(
  authority: KeyAndCertificate,
  node: string,
  options: CertificateOptions = {},
): Promise<KeyAndCertificate> {
  const issuer = new X509Certificate(authority.cert)
  const key = options.key ?? (await newKey())
  const { notBefore, notAfter } = validityOf(options, NODE_DAYS)
  const cert = await X509CertificateGenerator.create({
    subject: [{ CN: [node] }],
    issuer: issuer.subjectName.toJSON(),
    notBefore,
    notAfter: new Date(Math.min(notAfter.getTime(), issuer.notAfter.getTime())),
    signingAlgorithm: ALGORITHM,
    signingKey: await toSign(authority.key),
    publicKey: await toVerify(key),
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
      namesOf(node, options.cluster ?? clusterOf(authority.cert), options.hosts ?? []),
      await SubjectKeyIdentifierExtension.create(await toVerify(key)),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  })
  return { key, cert: pem(cert) }
}

/** Returns the cluster that an authority was created for, if any. */
export function clusterOf(authority: string): string | undefined {
  return new X509Certificate(authority).subjectName.getField('O')[0]
}

/** Returns the hosts that a certificate was issued for, excluding the node's id and the loopback names. */
export function hostsOf(certificate: string, node: string): readonly string[] {
  const names = new X509Certificate(certificate).getExtension(SubjectAlternativeNameExtension)?.names.items ?? []
  return names
    .filter(({ type, value }) => ['dns', 'ip'].includes(type) && value !== node && !OWN_HOSTS.includes(value))
    .map(({ value }) => value)
}

function namesOf(node: string, cluster: string | undefined, hosts: readonly string[]): Extension {
  const names = [...new Set([node, ...OWN_HOSTS, ...hosts])]
  return new SubjectAlternativeNameExtension([
    ...(cluster === undefined ? [] : [{ type: 'url' as const, value: `raft://${cluster}/${node}` }]),
    // The node id is always a DNS name, even if it looks like an IP address.
    ...names.map((value) => ({
      type: isIP(value) === 0 || value === node ? ('dns' as const) : ('ip' as const),
      value,
    })),
  ])
}

function validityOf({ notBefore, notAfter }: Validity, days: number): { notBefore: Date; notAfter: Date } {
  const now = Date.now()
  return { notBefore: notBefore ?? new Date(now - HOUR_MS), notAfter: notAfter ?? new Date(now + days * DAY_MS) }
}

async function newKey(): Promise<string> {
  const { privateKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  return KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }).toString()
}

function toSign(key: string): Promise<CryptoKey> {
  const bytes = createPrivateKey(key).export({ type: 'pkcs8', format: 'der' })
  return webcrypto.subtle.importKey('pkcs8', bytes, ALGORITHM, false, ['sign'])
}

function toVerify(key: string): Promise<CryptoKey> {
  const bytes = createPublicKey(key).export({ type: 'spki', format: 'der' })
  return webcrypto.subtle.importKey('spki', bytes, ALGORITHM, true, ['verify'])
}

function pem(certificate: X509Certificate): string {
  return `${certificate.toString('pem')}\n`
}
