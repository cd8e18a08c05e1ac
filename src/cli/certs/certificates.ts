// Creates a certificate authority and the node certificates that it signs. Keys are ECDSA P-256, and everything is
// PEM-encoded. No file I/O.
import { createHash, createPublicKey, generateKeyPair, randomBytes, sign, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import { childrenOf, contentOf, element, objectId, sequence, TAG, time } from './der.js'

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

/** The form of a node's or a cluster's id. */
export const ID: RegExp = /^[A-Za-z0-9._-]{1,64}$/
export const DAY_MS = 86_400_000
const HOUR_MS = 3_600_000
const AUTHORITY_DAYS = 3_650
const NODE_DAYS = 365
const AUTHORITY_NAME = 'helios-raft authority'
export const OWN_AUTHORITY: RegExp = /^CN=helios-(raft|certs) authority$/m
/** Included in every certificate, because a node is also reached from its own machine. */
const OWN_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1']

/** Object identifiers from RFC 5280 and RFC 5758. */
const OID = {
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  commonName: '2.5.4.3',
  organization: '2.5.4.10',
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  authorityKeyIdentifier: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
} as const
/** The context-specific tags of RFC 5280's structures. */
const FIELD = {
  version: 0xa0,
  extensions: 0xa3,
  keyIdentifier: 0x80,
  dnsName: 0x82,
  uri: 0x86,
  ipAddress: 0x87,
} as const
const TRUE = element(TAG.boolean, Buffer.of(0xff))
/** Key usages as bit strings, whose first byte counts the unused bits. */
const SIGNS_CERTIFICATES = element(TAG.bitString, Buffer.of(1, 0b0000_0110))
const SIGNS_HANDSHAKES = element(TAG.bitString, Buffer.of(7, 0b1000_0000))

/** Creates a private certificate authority. @defaultValue of `notAfter`: ten years from now */
export async function makeAuthority(options: AuthorityOptions = {}): Promise<KeyAndCertificate> {
  const key = await newKey()
  const organization = options.cluster === undefined ? [] : [attribute(OID.organization, options.cluster)]
  const name = sequence(...organization, attribute(OID.commonName, AUTHORITY_NAME))
  const extensions = [
    // The path length of 0 rules out intermediate authorities.
    criticalExtension(OID.basicConstraints, sequence(TRUE, element(TAG.integer, Buffer.of(0)))),
    criticalExtension(OID.keyUsage, SIGNS_CERTIFICATES),
  ]
  const fields = { issuer: name, subject: name, key, ...validityOf(options, AUTHORITY_DAYS), extensions }
  return { key, cert: signed(fields, key) }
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
  const key = options.key ?? (await newKey())
  const { notBefore, notAfter } = validityOf(options, NODE_DAYS)
  // Tools derive the identifier in different ways, so it must be copied (RFC 5280, section 4.2.1.2).
  const givenKeyId = extensionOf(authority.cert, 'subjectKeyIdentifier')
  const authorityKeyId = givenKeyId === undefined ? keyIdOf(authority.key) : contentOf(givenKeyId)
  const fields = {
    issuer: subjectOf(authority.cert),
    subject: sequence(attribute(OID.commonName, node)),
    key,
    notBefore,
    notAfter: new Date(Math.min(notAfter.getTime(), expiryOf(authority.cert).getTime())),
    extensions: [
      criticalExtension(OID.basicConstraints, sequence()),
      criticalExtension(OID.keyUsage, SIGNS_HANDSHAKES),
      extension(OID.extendedKeyUsage, sequence(objectId(OID.serverAuth), objectId(OID.clientAuth))),
      extension(OID.subjectAltName, namesOf(node, options.cluster ?? clusterOf(authority.cert), options.hosts ?? [])),
      extension(OID.authorityKeyIdentifier, sequence(element(FIELD.keyIdentifier, authorityKeyId))),
    ],
  }
  return { key, cert: signed(fields, authority.key) }
}

/** Whether this is a certificate for that node from `authority`, or from an earlier authority that this tool made. */
export function isIssuedTo(node: string, certificate: X509Certificate, authority: string | undefined): boolean {
  if (certificate.ca || certificate.subject !== `CN=${node}`) return false
  if (OWN_AUTHORITY.test(certificate.issuer)) return true
  return authority !== undefined && certificate.verify(new X509Certificate(authority).publicKey)
}

/** Returns the cluster that an authority was created for, if any. Other tools put a company in that field. */
export function clusterOf(authority: string): string | undefined {
  if (!OWN_AUTHORITY.test(new X509Certificate(authority).subject)) return undefined
  return [new X509Certificate(authority).toLegacyObject().subject.O ?? []].flat().find((name) => ID.test(name))
}

/** Returns the hosts that a certificate was issued for, excluding the node's id and the loopback names. */
export function hostsOf(certificate: string, node: string): readonly string[] {
  return (new X509Certificate(certificate).subjectAltName?.split(', ') ?? [])
    .flatMap((name) => /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1] ?? [])
    .map((host) => (isIP(host) === 6 ? canonicalIpv6(host) : host))
    .filter((host) => host !== node && !OWN_HOSTS.includes(host))
}

export function expiryOf(certificate: string): Date {
  return new Date(new X509Certificate(certificate).validTo)
}

/** Returns the encoded value of a certificate's extension, if it has that extension. */
export function extensionOf(certificate: string, name: keyof typeof OID): Buffer | undefined {
  const [body] = childrenOf(new X509Certificate(certificate).raw)
  const field = childrenOf(body as Buffer).find(([tag]) => tag === FIELD.extensions)
  const extensions = field === undefined ? [] : childrenOf(contentOf(field)).map(childrenOf)
  const value = extensions.find(([id]) => id?.equals(objectId(OID[name])))?.at(-1)
  return value && contentOf(value)
}

interface Fields {
  readonly issuer: Buffer
  readonly subject: Buffer
  /** The subject's private key, PEM. */
  readonly key: string
  readonly notBefore: Date
  readonly notAfter: Date
  readonly extensions: readonly Buffer[]
}

/** Encodes and signs an X.509 v3 certificate (RFC 5280, section 4.1). */
function signed({ issuer, subject, key, notBefore, notAfter, extensions }: Fields, issuerKey: string): string {
  const algorithm = sequence(objectId(OID.ecdsaWithSha256))
  const keyId = extension(OID.subjectKeyIdentifier, element(TAG.octetString, keyIdOf(key)))
  const body = sequence(
    element(FIELD.version, element(TAG.integer, Buffer.of(2))),
    // The fixed first byte keeps the serial number positive, and its encoding minimal.
    element(TAG.integer, Buffer.of(1), randomBytes(16)),
    algorithm,
    issuer,
    sequence(time(notBefore), time(notAfter)),
    subject,
    publicKeyOf(key),
    element(FIELD.extensions, sequence(...extensions, keyId)),
  )
  const signature = element(TAG.bitString, Buffer.of(0), sign('sha256', body, issuerKey))
  return new X509Certificate(sequence(body, algorithm, signature)).toString()
}

/** Returns a certificate's subject as it is encoded there, because some verifiers compare names byte by byte. */
function subjectOf(certificate: string): Buffer {
  const [body] = childrenOf(new X509Certificate(certificate).raw)
  // The subject follows the serial number, the algorithm, the issuer and the validity.
  return childrenOf(body as Buffer).filter(([tag]) => tag !== FIELD.version)[4] as Buffer
}

function namesOf(node: string, cluster: string | undefined, hosts: readonly string[]): Buffer {
  const uris = cluster === undefined ? [] : [element(FIELD.uri, Buffer.from(`raft://${cluster}/${node}`))]
  const names = [...new Set([node, ...OWN_HOSTS, ...hosts])].map((name) =>
    // The node id is always a DNS name, even if it looks like an IP address.
    isIP(name) === 0 || name === node
      ? element(FIELD.dnsName, Buffer.from(name))
      : element(FIELD.ipAddress, addressBytes(name)),
  )
  return sequence(...uris, ...names)
}

function addressBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number))
  const hexOf = (groups: string): string =>
    groups
      .split(':')
      .map((group) => group.padStart(4, '0'))
      .join('')
  const [head = '', tail = ''] = canonicalIpv6(address).split('::').map(hexOf)
  return Buffer.from(head.padEnd(32 - tail.length, '0') + tail, 'hex')
}

/** Returns the shortest form, which has only hexadecimal groups. */
function canonicalIpv6(address: string): string {
  return new URL(`http://[${address}]`).hostname.slice(1, -1)
}

function attribute(id: string, value: string): Buffer {
  return element(TAG.set, sequence(objectId(id), element(TAG.utf8String, Buffer.from(value))))
}

function extension(id: string, value: Buffer): Buffer {
  return sequence(objectId(id), element(TAG.octetString, value))
}

function criticalExtension(id: string, value: Buffer): Buffer {
  return sequence(objectId(id), TRUE, element(TAG.octetString, value))
}

function validityOf({ notBefore, notAfter }: Validity, days: number): { notBefore: Date; notAfter: Date } {
  const now = Date.now()
  return { notBefore: notBefore ?? new Date(now - HOUR_MS), notAfter: notAfter ?? new Date(now + days * DAY_MS) }
}

async function newKey(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)('ec', { namedCurve: 'P-256' })
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
}

function publicKeyOf(key: string): Buffer {
  return createPublicKey(key).export({ type: 'spki', format: 'der' })
}

/** Returns the SHA-1 of the public key's bits (RFC 5280, section 4.2.1.2). */
function keyIdOf(key: string): Buffer {
  const [, bits] = childrenOf(publicKeyOf(key))
  return createHash('sha1')
    .update(contentOf(bits as Buffer).subarray(1))
    .digest()
}
