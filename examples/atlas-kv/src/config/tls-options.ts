// Transport security settings: the TLS flags, the ports they apply to, and the nodes' shared secret. Validated against
// each other before any file is opened.
import { quote, variableOf } from './flags.js'
import { inSecurity, type Setting, setting } from './setting.js'
import type { SettingValues } from './setting-values.js'
import { UsageError } from './usage-error.js'

/** Paths of the PEM files, which are reloaded when they change. */
export interface CertificateFiles {
  readonly cert: string
  readonly key: string
  /** CA file; null to use the system trust store. */
  readonly ca: string | null
}

const PORTS = ['raft', 'resp', 'http'] as const
type SecuredPort = (typeof PORTS)[number]

export interface TlsOptions {
  readonly files: CertificateFiles
  readonly ports: ReadonlySet<SecuredPort>
}

const SECRET = 'raft-secret'
const SECRET_FILE = 'raft-secret-file'

export const TLS_SETTINGS: readonly Setting[] = [
  setting('tls-cert', 'FILE', 'PEM certificate of this node: TLS on every port; reloaded when it changes'),
  setting('tls-key', 'FILE', 'PEM key of that certificate'),
  setting('tls-ca', 'FILE', 'PEM certificate of the CA that verifies the other nodes'),
  setting('tls-ports', 'LIST', 'the ports that use TLS', { default: PORTS.join(',') }),
  setting(
    SECRET,
    'SECRET',
    'shared secret that encrypts Raft traffic without certificates; prefer a file or the environment',
    {
      isSecret: true,
    },
  ),
  setting(SECRET_FILE, 'FILE', 'file of secrets, one per line; the first is used, all are accepted'),
].map(inSecurity)

/** Returns the TLS options, or null if no certificate is configured. Throws UsageError. */
export function resolveTls(values: SettingValues): TlsOptions | null {
  const cert = values.text('tls-cert')
  const key = values.text('tls-key')
  const ca = values.text('tls-ca') ?? null
  if (cert === undefined && key === undefined) {
    const lonely = ['tls-ca', 'tls-ports'].find((name) => values.has(name))
    if (lonely === undefined) return null
    throw new UsageError(
      `${values.where(lonely)} needs a certificate for this node: add --tls-cert FILE and --tls-key FILE`,
    )
  }
  if (cert === undefined) {
    throw new UsageError(`${values.where('tls-key')} belongs to a certificate: add --tls-cert FILE`)
  }
  if (key === undefined) {
    throw new UsageError(`${values.where('tls-cert')} needs the key of that certificate: add --tls-key FILE`)
  }
  const ports = values.read('tls-ports', portsOf)
  if (ports.has('raft') && ca === null) {
    throw new UsageError(
      'TLS between the nodes needs the CA that issued their certificates: add --tls-ca FILE, or --tls-ports resp,http',
    )
  }
  return { files: { cert, key, ca }, ports }
}

/** Returns the `secret` option for TcpTransport, or null if there is none. Throws UsageError. */
export function resolveRaftSecret(values: SettingValues): string | { readonly file: string } | null {
  const secret = values.text(SECRET)
  const file = values.text(SECRET_FILE)
  if (secret !== undefined && file !== undefined) {
    throw new UsageError(`${values.where(SECRET)} and ${values.where(SECRET_FILE)} are both given: drop one of the two`)
  }
  // A deployment template with a missing secret must not leave Raft traffic unencrypted.
  const [mention] = values.mentions(SECRET)
  if (secret === undefined && file === undefined && mention !== undefined) {
    throw new UsageError(`${mention} is set but empty: give it a secret, or unset it`)
  }
  return secret ?? (file === undefined ? null : { file })
}

export function secretWarnings(values: SettingValues): readonly string[] {
  if (!values.isFlag(SECRET)) return []
  return [
    `--${SECRET} is visible in the process list, where everybody on this machine can read it: use --${SECRET_FILE} or ${variableOf(SECRET)}`,
  ]
}

/** Returns the names of the address flags whose ports require TLS. */
export function securedFlags(tls: TlsOptions | null): readonly string[] {
  const flags = { raft: ['raft-addr', 'raft-listen'], resp: ['listen'], http: ['http', 'metrics'] } as const
  return [...(tls?.ports ?? [])].flatMap((port) => flags[port])
}

function portsOf(text: string, where: string): ReadonlySet<SecuredPort> {
  return new Set(
    text.split(',').map((item) => {
      const port = PORTS.find((known) => known === item.trim())
      if (port !== undefined) return port
      throw new UsageError(`${where} holds ${quote(item)}, but each item must be one of ${PORTS.join(', ')}`)
    }),
  )
}
