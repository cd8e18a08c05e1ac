// The machine resources of a run: a directory, ports, a network, disks and passwords. `close` releases them all.
import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '../../../../../../test/support/free-addresses.js'
import type { Network } from '../network/network.js'
import { isolatedMembers, Namespaces } from '../network/namespaces.js'
import { Proxies } from '../network/proxies.js'
import { CertificateAuthority } from './certificate-authority.js'
import { Disks } from './disks.js'
import type { Login, Member } from './member.js'

const HOST = '127.0.0.1'
const IDS = ['node-1', 'node-2', 'node-3', 'node-4']

export interface RunResources {
  readonly directory: string
  /** Subdirectory for client histories. Together with the node logs, they show how a failure came about. */
  readonly histories: string
  /** The three initial members and a spare. */
  readonly nodes: readonly Member[]
  /** Certificate authority, or null if the run has no TLS. */
  readonly authority: CertificateAuthority | null
  readonly network: Network
  readonly disks: Disks
  /** Client credentials, of which the first has full access. Empty if the nodes have no passwords. */
  readonly logins: readonly Login[]
  readonly flags: readonly string[]
  /** Registers a cleanup callback that must finish before the resources are released. */
  onClose(end: () => Promise<void>): void
  /** @param keeps - whether to keep the histories, logs and data */
  close(keeps: boolean): Promise<void>
}

interface RunResourcesOptions {
  readonly hasPasswords: boolean
  /** Whether every port uses TLS. */
  readonly hasTls: boolean
  /** Whether this process is in private namespaces, where it can create networks and mount file systems. */
  readonly isIsolated: boolean
}

export async function openRunResources({
  hasPasswords,
  hasTls,
  isIsolated,
}: RunResourcesOptions): Promise<RunResources> {
  const directory = mkdtempSync(join(tmpdir(), 'helios-chaos-'))
  const histories = join(directory, 'histories')
  for (const path of [histories, join(directory, 'logs')]) mkdirSync(path)
  const plain = isIsolated ? isolatedMembers(IDS) : await localMembers()
  const authority = hasTls ? await CertificateAuthority.make(join(directory, 'certs'), plain) : null
  const members = plain.map((member) => ({ ...member, trust: authority?.trust ?? null }))
  const disks = Disks.make(join(directory, 'data'), members)
  const [first] = members
  if (isIsolated && first !== undefined) disks.mountSmall(first)
  const network = isIsolated ? await Namespaces.open(members) : await Proxies.open(members)
  const ends: (() => Promise<void>)[] = []
  return {
    directory,
    histories,
    nodes: members,
    authority,
    network,
    disks,
    ...(hasPasswords ? passwords(directory, hasTls) : { logins: [], flags: hasTls ? [] : ['--insecure'] }),
    onClose: (end) => void ends.push(end),
    async close(keeps) {
      await Promise.all(ends.map((end) => end()))
      await network.close()
      disks.close(keeps)
      if (!keeps) rmSync(directory, { recursive: true, force: true })
    },
  }
}

async function localMembers(): Promise<readonly Member[]> {
  const ports = await freePorts(3 * IDS.length)
  return IDS.map((id, at) => {
    const [resp = 0, raft = 0, http = 0] = ports.slice(3 * at)
    return { id, host: HOST, resp, raft, http, trust: null }
  })
}

/** Creates an admin login, a read/write login and, if the nodes have no certificates, a shared peer secret. */
function passwords(directory: string, hasTls: boolean): Pick<RunResources, 'logins' | 'flags'> {
  const operator = randomBytes(12).toString('hex')
  const application = randomBytes(12).toString('hex')
  const secret = hasTls ? {} : { 'raft-secret': `${randomBytes(32).toString('hex')}\n` }
  const files = { requirepass: `${operator}\n`, users: `app write ${application}\n`, ...secret }
  const flags = Object.entries(files).map(([name, text]) => {
    const path = join(directory, `${name}.txt`)
    writeFileSync(path, text, { mode: 0o600 })
    return `--${name}-file=${path}`
  })
  const logins = [
    { name: 'default', password: operator },
    { name: 'app', password: application },
  ]
  return { logins, flags }
}
