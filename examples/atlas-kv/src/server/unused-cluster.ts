// Lets a standalone node join or bootstrap another cluster, provided it has never been written to. That is decided from
// its log alone, read while the node is stopped. The log is never deleted: a single rename moves it aside, and the node
// starts with a new store, as if it had never voted. After a crash, the next start finds either the whole old log or
// none.
import { lstat, readdir, rename, rm } from 'node:fs/promises'
import { basename, dirname, join as pathOf, resolve } from 'node:path'
import type { Logger } from 'helios-raft'
import { logKindIn } from 'helios-raft/files'
import type { AtlasOptions } from '../config/options.js'
import { isLoopback } from '../config/values.js'
import { errorText } from '../log/error-text.js'
import { retryWhileInUse, syncDirectory } from '../node/files.js'
import { BOOTSTRAP_FILE, readBootstrapRecord } from './bootstrap-record.js'
import { readHistory } from './log-history.js'

/** The only entries that a node creates in its log directory. */
const OWN_NAMES: readonly string[] = ['log', 'wal', 'snapshots', BOOTSTRAP_FILE]

type NodeSettings = Pick<
  AtlasOptions,
  'join' | 'peers' | 'nodeId' | 'dataDirectory' | 'raftDirectory' | 'raftListen' | 'tls' | 'raftSecret' | 'insecure'
>

/**
 * Leaves an unused single-node cluster before startup, if --raft-join or peers are set. Throws StartError and changes
 * nothing if the directory is unreadable.
 */
export async function leaveUnusedCluster(settings: NodeSettings, logger: Logger): Promise<void> {
  // Bootstrapping waits until all peers are up with empty stores, so a peer that has data can't lead to a second
  // cluster.
  if (settings.join.length > 0 ? authenticatesLeaders(settings) : settings.peers.length > 0) {
    await leaveCluster(settings, logger)
  }
}

/**
 * Leaves the single-node cluster if it is unused; the node must be stopped. Returns whether the node is now without a
 * cluster.
 */
export async function leaveCluster(settings: NodeSettings, logger: Logger): Promise<boolean> {
  const { nodeId, dataDirectory, raftDirectory } = settings
  const initialMembers = readBootstrapRecord(dataDirectory)
  // A node that bootstrapped with peers or joined a cluster never leaves it this way.
  if (initialMembers === null || initialMembers?.some(({ id }) => id !== nodeId) === true) return false
  const hasLog = (await logKindIn(raftDirectory).catch(() => 'unreadable')) !== null
  if (hasLog && !(await moveAside(raftDirectory, nodeId, logger))) return false
  // If the directories are the same, the record was moved along with the log.
  if (initialMembers === undefined || resolve(dataDirectory) === resolve(raftDirectory)) return true
  // Remove the record last. Left without a log, it would make the node bootstrap a single-node cluster again.
  await retryWhileInUse(() => rm(pathOf(dataDirectory, BOOTSTRAP_FILE), { force: true }))
  await syncDirectory(dataDirectory)
  return true
}

/**
 * Returns whether a leader that contacts this node is authenticated. Merely reaching the port must not be enough to
 * take over the node.
 */
export function authenticatesLeaders({ raftListen, tls, raftSecret, insecure }: NodeSettings): boolean {
  return isLoopback(raftListen) || (!insecure && (tls?.ports.has('raft') === true || raftSecret !== null))
}

/**
 * Moves the log directory aside if no client has written to the log. Returns whether the node is now free to join a
 * cluster.
 */
async function moveAside(given: string, nodeId: string, logger: Logger): Promise<boolean> {
  // Strip any trailing slash, which would put the new path inside the directory.
  const directory = pathOf(dirname(given), basename(given))
  const history = await readHistory(directory, nodeId)
  // Leave an empty store in place, because a peer that is creating a cluster with this node may already have recorded
  // this store's id.
  if (history !== 'unused') return history === 'empty'
  if ((await lstat(directory)).isSymbolicLink()) {
    // Renaming would move only the symlink, and the new log would be created on the wrong disk.
    const text = "The unused log can't be moved aside: --raft-data-dir is a link, give its target"
    logger.warn({ directory }, text)
    return false
  }
  const other = (await readdir(directory)).find((name) => !OWN_NAMES.includes(name))
  if (other !== undefined) {
    // Unrelated files, such as certificates or passwords, would be moved with the log and go missing.
    const text = "The unused log can't be moved aside: there are other files in --raft-data-dir"
    logger.warn({ directory, other }, text)
    return false
  }
  const aside = `${directory}.unused-${Date.now()}`
  try {
    await retryWhileInUse(() => rename(directory, aside))
  } catch (error) {
    logger.warn({ directory, reason: errorText(error) }, "The unused log can't be moved aside")
    return false
  }
  // Check again, because another process may have used the log since it was read.
  if ((await readHistory(aside, nodeId)) !== 'unused') {
    await retryWhileInUse(() => rename(aside, directory))
    return false
  }
  await syncDirectory(dirname(directory))
  logger.warn({ kept: aside }, 'Leaving an unused single-node cluster to form a cluster with other nodes')
  return true
}
