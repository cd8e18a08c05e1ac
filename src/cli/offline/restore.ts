// `helios-raft restore`: shows what restoring a backup would do and, on request, creates the first member of a new
// cluster from it. The backup is verified first, so that a damaged one leaves nothing behind.
import { readdir } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import type { MemberSpec } from '../../core/types.js'
import { resolveClusterId } from '../../node/options/options.js'
import { requireEmpty, restoreBackup } from '../../node/recovery/restore-backup.js'
import { logKindIn } from '../../stores/files/log-kind.js'
import { hasCode } from '../../values.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { backupLines, type BackupSummary, bytesOf, isFile, readBackup } from './backup-file.js'
import { carryOut, soleMember } from './plan.js'
import { statesIn } from './states.js'
import { type NodeDirectory, storageOf, withNode } from './stopped-node.js'
import { dateText } from './summary.js'

export const HELP: string = `Usage: helios-raft restore BACKUP DIRECTORY [OPTION...]

Creates a new cluster with one voter from a backup, in an empty directory. A backup of openCluster goes into DIRECTORY/node-ID.
Without --yes, it only checks the backup and shows what it would do and what is lost.

  --id ID               the node that will start there (default: the backup's only member)
  --address HOST:PORT   where the others will reach it (default: its address in the backup)
  --store wal|level     for walStorage (default) or levelStorage
  --cluster-id ID       the id of the new cluster (default: the backup's)
  --exact               use DIRECTORY itself, even for a backup of openCluster
  --yes                 do it
  --json                report as JSON`

const FLAGS = {
  id: 'string',
  address: 'string',
  store: 'string',
  'cluster-id': 'string',
  exact: 'boolean',
  yes: 'boolean',
  json: 'boolean',
} as const
/** The part that `openCluster` adds to the application's states. */
const CLUSTER_PART = 'cluster'

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, FLAGS, ['BACKUP', 'DIRECTORY'])
  const { BACKUP: file, DIRECTORY: given } = operands
  const { store = 'wal' } = flags
  if (store !== 'wal' && store !== 'level') throw new UsageError(`--store is '${store}': use wal or level`)
  const newClusterId = resolveClusterId(flags['cluster-id']) ?? undefined
  if (!(await isFile(file))) throw new UsageError(`'${file}' is a directory: give the backup first, then the directory`)
  await refuseData(given, terminal)
  const backup = await readBackup(file, terminal)
  const member = soleMember(backup.configuration, { id: flags.id ?? onlyIdIn(backup), address: flags.address })
  const isOpenCluster = backup.parts.includes(CLUSTER_PART) && flags.exact !== true
  if (isOpenCluster && store !== 'wal')
    throw new UsageError('openCluster uses the store wal: leave --store out, or add --exact if you give it a storage')
  const target: NodeDirectory = { directory: isOpenCluster ? await nodeFolderIn(given, member) : given, store }
  if (target.directory !== given) await refuseData(target.directory, terminal)
  const { directory } = target
  const clusterId = newClusterId ?? backup.clusterId
  const start = isOpenCluster
    ? `with openCluster({ id: '${member.id}', directory: '${dirname(directory)}' }) and its usual options`
    : `on ${store}Storage({ directory: '${directory}' }), without bootstrap`
  const plan = {
    facts: { backup, directory, store, member, clusterId },
    lines: backupLines(backup),
    action: `create a new cluster ${clusterId} in '${directory}', with ${member.id}=${member.address} as its only voter`,
    losses: [
      `every write after entry ${backup.index} (${dateText(backup.timestamp)}), and all sessions`,
      'the meaning of later indexes, which are used again: discard those that clients have saved',
    ],
    before: 'Stop every process of the old cluster, and restore on one machine only.',
    after: `Start ${member.id} ${start}. Then add the other nodes with empty directories.`,
  }
  await carryOut(plan, { ...flags, terminal }, async () => {
    const bytes = bytesOf(file, 'restoring the backup', terminal)
    await restoreBackup({ ...storageOf(target), member, backup: bytes, clusterId: newClusterId })
  })
  return EXIT.ok
}

function onlyIdIn({ configuration: { members } }: BackupSummary): string {
  const [only, second] = members
  if (only !== undefined && second === undefined) return only.id
  throw new UsageError(`give --id, the node that will start there, such as ${members.map(({ id }) => id).join(' or ')}`)
}

/** Returns the folder in which `openCluster` looks for a member's data. `given` may be that folder already. */
async function nodeFolderIn(given: string, { id }: MemberSpec): Promise<string> {
  const folder = `node-${id}`
  const isParent = (await namesIn(given)).some((name) => name.startsWith(folder))
  return basename(resolve(given)) === folder && !isParent ? resolve(given) : join(given, folder)
}

/** Refuses a directory with a node's data. What an interrupted restore has left doesn't count. */
async function refuseData(directory: string, terminal: Terminal): Promise<void> {
  const refusal = (what: string): CommandError =>
    new CommandError(`'${directory}' holds ${what}, and a backup is never restored over data: move it aside first`)
  const store = await logKindIn(directory)
  if (store !== null) await withNode({ directory, store }, terminal, (node) => requireEmpty(node, node.log))
  if ((await namesIn(join(directory, 'snapshots'))).some((name) => name.endsWith('.snap'))) throw refusal('a snapshot')
  const [state] = await statesIn(directory)
  if (state !== undefined) throw refusal(`the state '${state.name}'`)
}

function namesIn(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return []
    throw error
  })
}
