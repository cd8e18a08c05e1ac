// `helios-atlasd --check-config`: loads the files that valid settings name, with the server's own code. An unusable file
// is only a warning, because the check may run as another user, or before the secrets are deployed.
import { access, constants } from 'node:fs/promises'
import type { Logger } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { readCredentials } from '../access/credentials.js'
import { isPath, UnreadableFile } from '../config/credential-text.js'
import type { AtlasOptions } from '../config/options.js'
import { errorText } from '../log/error-text.js'
import { oneLine } from '../log/one-line.js'
import { Certificates } from '../net/certificates.js'
import { unreadableError } from '../node/start-error.js'
import { raftCredentials } from './client-tls.js'

/** Files that are loaded together. */
interface FileGroup {
  readonly settings: readonly string[]
  /** Resolves to warnings. Rejects if the server couldn't start. */
  readonly load: (options: AtlasOptions) => Promise<readonly string[]>
}

const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {} }

const FILE_GROUPS: readonly FileGroup[] = [
  {
    settings: ['requirepass-file', 'users-file'],
    load: async ({ passwords }) => (await readCredentials(passwords)).warnings,
  },
  { settings: ['tls-cert', 'tls-key', 'tls-ca'], load: loadCertificates },
  { settings: ['raft-secret-file'], load: (options) => loadRaftCredentials({ ...options, tls: null }) },
]

/** Returns the report. Touches neither the data directory nor a configured port, which a running server may hold. */
export async function checkConfig(options: AtlasOptions): Promise<string> {
  const warnings = [...options.warnings]
  const problems: string[] = []
  for (const { settings, load } of FILE_GROUPS) {
    // Loading would stop at the first unreadable file.
    const readProblems = await unreadableFiles(settings, options)
    problems.push(...readProblems)
    if (readProblems.length > 0) continue
    try {
      warnings.push(...(await load(options)))
    } catch (error) {
      problems.push(errorText(error))
    }
  }
  const lines = [...warnings, ...problems].map((warning) => `warning: ${oneLine(warning)}\n`)
  const caveat = problems.length === 0 ? '' : ', but a server would not start here with these credentials'
  return `${lines.join('')}The settings are valid${caveat}.\n`
}

async function unreadableFiles(settings: readonly string[], { given }: AtlasOptions): Promise<readonly string[]> {
  const problems: string[] = []
  for (const { text: path, where } of settings.flatMap((name) => given.get(name) ?? [])) {
    // Reading would drain a pipe, which `load` still needs.
    await access(path, constants.R_OK).catch((error: unknown) => {
      problems.push(unreadableError(new UnreadableFile(error, isPath(path) ? path : undefined), where).message)
    })
  }
  return problems
}

async function loadCertificates(options: AtlasOptions): Promise<readonly string[]> {
  if (options.tls === null) return []
  // The constructor throws if the client ports can't use the files.
  new Certificates({ files: options.tls.files, logger: SILENT })
  return await loadRaftCredentials({ ...options, raftSecret: null })
}

/** A transport loads its credentials when it listens. Until it is started, it closes every connection. */
async function loadRaftCredentials(options: AtlasOptions): Promise<readonly string[]> {
  const { tls, secret } = raftCredentials(options)
  if (tls === undefined && secret === undefined) return []
  const warnings: string[] = []
  const transport = new TcpTransport({ listen: '127.0.0.1:0', tls, secret, onWarning: (text) => warnings.push(text) })
  await transport.listen().finally(() => transport.stop())
  return warnings
}
