// `helios-raft restore`: shows what restoring a backup would do and, on request, creates the first member of a new
// cluster from it. The backup is verified first, so that a damaged one leaves nothing behind.
import { basename, dirname, join, resolve } from 'node:path'
import { systemFolders } from '../../cluster/startup/folders.js'
import { isRaftError } from '../../base/errors.js'
import { resolveClusterId } from '../../node/options/options.js'
import { requireEmpty, restoreVerified } from '../../node/recovery/restore-backup.js'
import { logKindIn } from '../../stores/files/log-kind.js'
import { parseSnapshotFileName } from '../../stores/files/snapshot-names.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { backupLines, type BackupSummary, bytesOf, isFile, readBackup } from './backup-file.js'
import { carryOut, soleMember } from './plan.js'
import { statesIn } from './states.js'
import { type NodeDirectory, type StoppedNode, storageOf, withNode } from './stopped-node.js'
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

const FLAGS = ['id', 'address', 'store', 'cluster-id', 'exact', 'yes', 'json'] as const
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
  const folder = `node-${member.id}`
  const isNested = backup.parts.includes(CLUSTER_PART) && flags.exact !== true
  if (isNested && store !== 'wal') {
    throw new UsageError('openCluster uses the store wal: leave --store out, or add --exact if you give it a storage')
  }
  // A wrong guess would put the backup where the process doesn't look, and it would start an empty cluster.
  if (isNested && basename(resolve(given)) === folder) {
    throw new UsageError(
      `if '${given}' is the option directory of openCluster, give '${join(given, folder)}' and --exact; if its parent is, give the parent`,
    )
  }
  const directory = isNested ? join(given, folder) : given
  if (isNested) await refuseData(directory, terminal)
  const target: NodeDirectory = { directory, store }
  const isOpenCluster =
    backup.parts.includes(CLUSTER_PART) && store === 'wal' && basename(resolve(directory)) === folder
  const clusterId = newClusterId ?? backup.clusterId
  const start = isOpenCluster
    ? `with openCluster({ id: '${member.id}', directory: '${dirname(resolve(directory))}' }) and its usual options`
    : `on ${store}Storage({ directory: '${directory}' })`
  const plan = {
    directory,
    facts: { backup, directory, store, member, clusterId },
    lines: backupLines(backup),
    action: `create a new cluster ${clusterId} in '${directory}', with ${member.id}=${member.address} as its only voter`,
    losses: [
      `every write after entry ${backup.index} (${dateText(backup.timestamp)}), and all sessions`,
      'the meaning of later indexes, which are used again: discard those that clients have saved',
    ],
    before: 'Stop every process of the old cluster.',
    after: `Start ${member.id} ${start}. Then start the other nodes with empty directories, and let them join.`,
  }
  await carryOut(plan, { ...flags, terminal }, async () => {
    const bytes = bytesOf(file, 'restoring the backup', terminal)
    await restoreVerified({ ...storageOf(target), member, backup: bytes, clusterId: newClusterId })
  })
  return EXIT.ok
}

function onlyIdIn({ configuration: { members } }: BackupSummary): string {
  const [only, second] = members
  if (only !== undefined && second === undefined) return only.id
  throw new UsageError(`give --id, the node that will start there, such as ${members.map(({ id }) => id).join(' or ')}`)
}

/** Refuses a directory with a node's data. What an interrupted restore has left doesn't count. */
async function refuseData(directory: string, terminal: Terminal): Promise<void> {
  const refusal = (what: string): CommandError =>
    new CommandError(`'${directory}' holds ${what}, and a backup is never restored over data: move it aside first`)
  const store = await logKindIn(directory)
  const isInterrupted = async (node: StoppedNode): Promise<boolean> => {
    await requireEmpty(node, node.log).catch((error: unknown) => {
      throw isRaftError(error, 'RAFT_IDENTITY')
        ? refusal(node.log.identity?.bootCount === 0 ? 'a restored backup' : "a node's log")
        : error
    })
    return node.log.identity !== null
  }
  // A node that has refused to start after an interrupted restore has created empty states.
  if (store !== null && (await withNode({ directory, store }, terminal, isInterrupted))) return
  const names = await systemFolders.namesIn(join(directory, 'snapshots'))
  if (names.some((name) => parseSnapshotFileName(name) !== null)) throw refusal('a snapshot')
  const [state] = await statesIn(directory)
  if (state !== undefined) throw refusal(`the state '${state.name}'`)
}
