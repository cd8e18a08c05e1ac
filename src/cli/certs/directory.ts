// Manages the certificate directory: ca.crt, ca.key, and a .crt and a .key per node. No key is ever overwritten,
// nor another issuer's certificate. Files are replaced atomically, because running nodes may read them at any time.
import { createPrivateKey, X509Certificate } from 'node:crypto'
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import { textOf } from '../../base/errors.js'
import { hasRootIn } from '../../transports/tcp/security/chain.js'
import { NOT_PEM, textIn } from '../../transports/tcp/security/credential-text.js'
import { retryWhileInUse } from '../../stores/files/exhaustion.js'
import { attempt } from '../../base/thrown.js'
import { UsageError } from '../command.js'
import {
  clusterOf,
  DAY_MS,
  expiryOf,
  extensionOf,
  hostsOf,
  isIssuedTo,
  issueCertificate,
  type KeyAndCertificate,
  makeAuthority,
  OWN_AUTHORITY,
} from './certificates.js'

/** Base name of the authority's files, ca.crt and ca.key. */
export const AUTHORITY = 'ca'
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

export interface CertificateRequest {
  readonly directory: string
  /** Node ids. If empty, all nodes that already have a certificate in the directory. */
  readonly nodes: readonly string[]
  readonly cluster?: string | undefined
  /** @defaultValue the hosts in the node's existing certificate, if any */
  readonly hosts?: readonly string[] | undefined
  readonly days: number
  /** Whether to give these nodes new keys as well. Each previous key is kept as `ID.key.old-N`. */
  readonly newKeys: boolean
}

type Warn = (text: string) => void

export interface CertificateResult {
  readonly name: string
  readonly what: 'made' | 'renewed' | 'kept'
  readonly until: Date
}

/**
 * Creates or renews the requested certificates, and returns the outcome for each, the authority first.
 * @throws UsageError if the request is invalid, before anything is written
 */
export async function fillDirectory(
  order: CertificateRequest,
  warn: Warn = (text) => process.emitWarning(text),
): Promise<readonly CertificateResult[]> {
  const { directory, cluster } = order
  const former = readAuthority(order)
  const present = nodesIn(order, former, warn)
  const nodes = order.nodes.length > 0 ? order.nodes : present
  if (nodes.length === 0) throw new UsageError('--nodes is needed: ids of nodes, as in --nodes node-1,node-2,node-3')
  const hosts = new Map(
    present.map((node) => [node, hostsOf(readFileSync(fileOf(directory, node, 'crt'), 'utf8'), node)]),
  )
  for (const node of nodes) hosts.set(node, order.hosts ?? hosts.get(node) ?? [])
  checkHosts(hosts)
  const authority = former ?? (await makeAuthority({ cluster }))
  if (former === null) {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    create(fileOf(directory, AUTHORITY, 'key'), authority.key)
    await replace(fileOf(directory, AUTHORITY, 'crt'), authority.cert, warn)
  }
  const made: CertificateResult[] = [
    { name: AUTHORITY, what: former === null ? 'made' : 'kept', until: expiryOf(authority.cert) },
  ]
  for (const node of nodes) {
    const until = await makeNode(order, authority, { node, hosts: hosts.get(node) ?? [], warn })
    made.push({ name: node, what: present.includes(node) ? 'renewed' : 'made', until })
  }
  if (expiryOf(authority.cert).getTime() < Date.now() + order.days * DAY_MS) {
    warn(
      `the authority expires in less than ${order.days} days, and the certificates with it: before then, rotate it with --out`,
    )
  }
  if (extensionOf(authority.cert, 'nameConstraints') !== undefined) {
    warn('the authority has name constraints, which may exclude these certificates: check them with openssl verify')
  }
  const authorityFile = fileOf(directory, AUTHORITY, 'crt')
  if (!hasRootIn(certificatesIn(readPem(authorityFile)), new X509Certificate(authority.cert))) {
    warn(
      `the authority is an intermediate one, and nodes refuse each other unless its root is in tls.ca too: append the root, and any authority between the two, to ${authorityFile}`,
    )
  }
  return made
}

/** Reads and validates the existing authority. Returns null if there is none yet. */
function readAuthority({ directory, cluster }: CertificateRequest): KeyAndCertificate | null {
  const certFile = fileOf(directory, AUTHORITY, 'crt')
  const keyFile = fileOf(directory, AUTHORITY, 'key')
  if (!existsSync(certFile) && !existsSync(keyFile)) return null
  for (const file of [certFile, keyFile]) {
    if (!existsSync(file)) {
      throw new UsageError(`${file} is missing: put it back, or start over in another directory with --out`)
    }
  }
  const keyText = readKey(keyFile)
  const key = createPrivateKey(keyText)
  // During a rotation, the file holds two authorities.
  const cert = certificatesIn(readPem(certFile)).find((each) => each.checkPrivateKey(key))
  if (cert === undefined || key.asymmetricKeyDetails?.namedCurve !== 'prime256v1') {
    throw new UsageError(`${keyFile} is not the P-256 key of ${certFile}: use another directory with --out`)
  }
  const authority = { cert: cert.toString(), key: keyText }
  if (expiryOf(authority.cert).getTime() < Date.now()) {
    throw new UsageError(`the authority in ${certFile} has expired: make a new one in another directory with --out`)
  }
  // OpenSSL accepts a root without basic constraints.
  if (!cert.ca && extensionOf(authority.cert, 'basicConstraints') !== undefined) {
    throw new UsageError(`${certFile} may not issue certificates: use another directory with --out`)
  }
  const own = clusterOf(authority.cert)
  if (cluster !== undefined && cluster !== own && OWN_AUTHORITY.test(cert.subject)) {
    const has = own === undefined ? 'names no cluster' : `is for cluster ${own}`
    throw new UsageError(
      `the authority in ${certFile} ${has}: leave --cluster out, or use another directory with --out`,
    )
  }
  return authority
}

/** Writes a node's certificate, and its key if needed. Resolves with the expiry date. */
async function makeNode(
  { directory, days, newKeys, cluster }: CertificateRequest,
  authority: KeyAndCertificate,
  { node, hosts, warn }: { readonly node: string; readonly hosts: readonly string[]; readonly warn: Warn },
): Promise<Date> {
  const keyFile = fileOf(directory, node, 'key')
  const hasKey = existsSync(keyFile)
  // Another tool's authority names no cluster, so a renewal takes it from the previous certificate.
  const previous = attempt(() => new X509Certificate(readFileSync(fileOf(directory, node, 'crt'))))
  const names = previous && !OWN_AUTHORITY.test(previous.issuer) ? previous.subjectAltName : undefined
  const { key, cert } = await issueCertificate(authority, node, {
    cluster: cluster ?? names?.match(/URI:raft:\/\/([^/]+)/)?.[1],
    hosts,
    notAfter: new Date(Date.now() + days * DAY_MS),
    key: hasKey && !newKeys ? readKey(keyFile) : undefined,
  })
  if (!hasKey) create(keyFile, key)
  else if (newKeys) await replaceKey(keyFile, key, warn)
  await replace(fileOf(directory, node, 'crt'), cert, warn)
  return expiryOf(cert)
}

/**
 * Rejects a host name that is another node's id. Without a cluster id in the certificates, nodes identify each other by
 * DNS name.
 */
function checkHosts(hosts: ReadonlyMap<string, readonly string[]>): void {
  for (const [node, names] of hosts) {
    const other = names.find((name) => name !== node && hosts.has(name))
    if (other === undefined) continue
    throw new UsageError(
      `${other} is a node and can't be a host of ${node}, too: leave it out, its own certificate names it`,
    )
  }
}

/** Lists the nodes that have a certificate. Any other `.crt`, such as a bundle or a web server's, is left alone. */
function nodesIn(
  { directory, nodes }: CertificateRequest,
  authority: KeyAndCertificate | null,
  warn: Warn,
): readonly string[] {
  const files = existsSync(directory) ? readdirSync(directory).filter((name) => name.endsWith('.crt')) : []
  return files
    .map((name) => basename(name, '.crt'))
    .filter((name) => {
      if (name === AUTHORITY) return false
      const file = fileOf(directory, name, 'crt')
      const [certificate] = certificatesIn(attempt(() => readFileSync(file, 'utf8')) ?? '')
      if (certificate !== undefined && isIssuedTo(name, certificate, authority?.cert)) return true
      const text = `${file} is not a readable certificate for the node '${name}' from this authority`
      if (nodes.includes(name)) {
        throw new UsageError(`${text}: move it and its key aside, or use another directory with --out`)
      }
      if (nodes.length === 0) warn(`${text}, and was left as it is`)
      return false
    })
}

/** Returns the certificates in a PEM text, and skips whatever else it holds. */
function certificatesIn(text: string): readonly X509Certificate[] {
  return (text.match(PEM_CERTIFICATE) ?? []).flatMap((block) => attempt(() => new X509Certificate(block)) ?? [])
}

function readPem(file: string): string {
  const text = textIn(readFileSync(file))
  if (text === null) throw new UsageError(`${file} ${NOT_PEM}`)
  return text
}

function readKey(file: string): string {
  const text = readPem(file)
  try {
    createPrivateKey(text)
  } catch (error) {
    throw new UsageError(`${file} is not an unencrypted PEM key (${textOf(error)}): decrypt it, or put back a copy`)
  }
  return text
}

function fileOf(directory: string, name: string, kind: 'crt' | 'key'): string {
  return join(directory, `${name}.${kind}`)
}

/** Creates an owner-only file durably. Fails if it exists. */
function create(file: string, text: string): void {
  writeFileSync(file, text, { mode: 0o600, flag: 'wx', flush: true })
}

async function replaceKey(file: string, key: string, warn: Warn): Promise<void> {
  let number = 1
  while (existsSync(`${file}.old-${number}`)) number += 1
  create(`${file}.old-${number}`, readFileSync(file, 'utf8'))
  await replace(file, key, warn)
}

/** Replaces a file, or the target of a link. It keeps its owner and mode, so that its node can still read it. */
async function replace(path: string, text: string, warn: Warn): Promise<void> {
  const former = statSync(path, { throwIfNoEntry: false })
  const file = former === undefined ? path : realpathSync(path)
  const next = `${file}.new`
  // A leftover file would keep its permissions.
  rmSync(next, { force: true })
  create(next, text)
  try {
    if (former !== undefined) chownSync(next, former.uid, former.gid)
    if (former !== undefined) chmodSync(next, former.mode)
  } catch (error) {
    // Failing here could leave a new key with the old certificate.
    warn(`only you can read the new ${file}, because its owner can't be kept (${textOf(error)}): let its node read it`)
  }
  await retryWhileInUse(async () => renameSync(next, file))
}
