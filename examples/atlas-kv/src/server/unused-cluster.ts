// A node that ran alone may join another cluster, or bootstrap one with peers, if nobody ever wrote to it. Only its log decides that, and
// the log is read while no node runs on it. The log is never deleted: one rename moves it aside, and the node starts with a new store, as
// one that has never voted. After a crash in between, the next start finds either the whole old log or none.
import { lstat, readdir, rename, rm } from 'node:fs/promises'
import { basename, dirname, join as pathOf, resolve } from 'node:path'
import type { Logger, LogEntry, RaftStorage } from 'helios-raft'
import { decodeConfiguration } from 'helios-raft/core'
import { logKindIn } from 'helios-raft/files'
import type { AtlasOptions } from '../config/options.js'
import { isLoopback } from '../config/values.js'
import { errorText } from '../log/error-text.js'
import { storageIn } from '../node/storage.js'
import { kvCommandCodec } from '../state-machine/command-codec.js'
import { FOUNDING_FILE, readFounding, syncNames } from './founding-record.js'

const PAGE_BYTES = 1024 * 1024
/** All that a node ever makes there. */
const OWN_NAMES: readonly string[] = ['log', 'wal', 'snapshots', FOUNDING_FILE]

type Place = Pick<
  AtlasOptions,
  'join' | 'peers' | 'nodeId' | 'dataDirectory' | 'raftDirectory' | 'raftListen' | 'tls' | 'raftSecret' | 'insecure'
>

/** Before a start; only one with --raft-join or peers leaves. Throws StartError when the directory can't be read; changes nothing then. */
export async function leaveUnusedCluster(place: Place, logger: Logger): Promise<void> {
  // With peers it creates no cluster until all of them are up with empty stores, so a peer that has data can't cause a second cluster.
  if (place.join.length > 0 ? provesLeaders(place) : place.peers.length > 0) await leaveCluster(place, logger)
}

/** While no node runs there. Returns whether the node has no cluster any more. */
export async function leaveCluster(place: Place, logger: Logger): Promise<boolean> {
  const { nodeId, dataDirectory, raftDirectory } = place
  const founders = readFounding(dataDirectory)
  // A node that was bootstrapped with others, or has joined them, belongs to them.
  if (founders === null || founders?.some(({ id }) => id !== nodeId) === true) return false
  const hasLog = (await logKindIn(raftDirectory).catch(() => 'unreadable')) !== null
  if (hasLog && !(await moveAside(raftDirectory, nodeId, logger))) return false
  // In the same directory the record went with the log.
  if (founders === undefined || resolve(dataDirectory) === resolve(raftDirectory)) return true
  // Last, because without a log this record would make the node create a single-node cluster again.
  await rm(pathOf(dataDirectory, FOUNDING_FILE), { force: true })
  await syncNames(dataDirectory)
  return true
}

/** Whether a leader is authenticated by the time it is heard: merely reaching the port must not be enough to take over the node. */
export function provesLeaders({ raftListen, tls, raftSecret, insecure }: Place): boolean {
  return isLoopback(raftListen) || (!insecure && (tls?.ports.has('raft') === true || raftSecret !== null))
}

/** Whether the log is out of the way. */
async function moveAside(given: string, nodeId: string, logger: Logger): Promise<boolean> {
  // With a trailing slash, the new path would be inside it.
  const directory = pathOf(dirname(given), basename(given))
  if (!(await isUnused(directory, nodeId))) return false
  if ((await lstat(directory)).isSymbolicLink()) {
    // Only the link would move, and the new log would begin on another disk than the one that was chosen for it.
    const text =
      "The unused log can't be moved aside, so the node stays alone: --raft-data-dir is a link, give its target"
    logger.warn({ directory }, text)
    return false
  }
  const other = (await readdir(directory)).find((name) => !OWN_NAMES.includes(name))
  if (other !== undefined) {
    // It would go with the log, and certificates or passwords would be missing from then on.
    const text =
      "The unused log can't be moved aside, so the node stays alone: there are other files in --raft-data-dir"
    logger.warn({ directory, other }, text)
    return false
  }
  const aside = `${directory}.unused-${Date.now()}`
  try {
    await rename(directory, aside)
  } catch (error) {
    logger.warn({ directory, reason: errorText(error) }, "The unused log can't be moved aside, so the node stays alone")
    return false
  }
  // Another process may have begun to use it since it was read.
  if (!(await isUnused(aside, nodeId))) {
    await rename(aside, directory)
    return false
  }
  await syncNames(dirname(directory))
  logger.warn({ kept: aside }, 'Leaves its cluster of one, which nobody has ever written to, to be in one with others')
  return true
}

/** Whether the node has been the only member since the first entry, and no entry came from a client. False when in doubt. */
async function isUnused(directory: string, nodeId: string): Promise<boolean> {
  let storage: RaftStorage | null = null
  try {
    storage = await storageIn(directory, '--raft-data-dir')
    const { logStore, snapshotStore } = storage
    const { firstIndex, lastIndex, configurations, identity } = await logStore.open()
    // What a snapshot has replaced can't be looked at.
    if (firstIndex !== 1 || configurations.length === 0 || (await snapshotStore.latest()) !== null) return false
    if (identity?.nodeId !== nodeId) return false
    for (let next = 1; next <= lastIndex; ) {
      const page = await logStore.read(next, lastIndex, PAGE_BYTES)
      if (page[0]?.index !== next || !page.every((entry) => isOwn(entry, nodeId))) return false
      next += page.length
    }
    return true
  } catch {
    // It is in use or damaged: the start says so.
    return false
  } finally {
    await storage?.logStore.close().catch(() => {})
    await storage?.snapshotStore.close().catch(() => {})
  }
}

/** Whether the node has written that entry by itself, alone. */
function isOwn({ type, data }: LogEntry, nodeId: string): boolean {
  if (type === 'noop') return true
  if (type === 'command') return kvCommandCodec.decode(data).type === 'tick'
  if (type !== 'configuration') return false
  const configuration = decodeConfiguration(data)
  if (configuration === null) return false
  const { members, votersOutgoing } = configuration
  return [...members, ...votersOutgoing].every(({ id }) => id === nodeId)
}
