// Finds out from a stopped node's log whether the node has always been alone, and whether clients have written to it.
// Compaction discards that evidence, so a node that is alone keeps a summary of the compacted entries in a marker.
import type { Configuration, LogEntry, LogIndex, LogStore } from 'helios-raft'
import { decodeConfiguration } from 'helios-raft/core'
import { existingStorage, type NodeStorage } from '../node/storage.js'
import { kvCommandCodec } from '../state-machine/command-codec.js'

const PAGE_BYTES = 1024 * 1024
const MARKER = 'alone'
/** The index of the entry that bootstraps a cluster. A restore or a recovery gives its member another `addedAt`. */
const BOOTSTRAP_INDEX = 1

/**
 * - `empty`: the log has no cluster yet.
 * - `unused`: the node bootstrapped alone, has always been the only member, and no client has written.
 * - `written`: the same, but clients may have written.
 * - `other`: the cluster has had other members, or was restored or recovered, or the log can't rule that out.
 */
export type LogHistory = 'empty' | 'unused' | 'written' | 'other'

/** The history of the entries up to and including `lastIndex`. */
interface HistorySummary {
  readonly history: 'unused' | 'written'
  readonly lastIndex: LogIndex
}

/** Reads the history of the log in a directory. Never rejects. */
export async function readHistory(directory: string, nodeId: string): Promise<LogHistory> {
  let storage: NodeStorage | null = null
  try {
    storage = await existingStorage(directory, '--raft-data-dir')
    return await historyOf(storage, nodeId)
  } catch {
    // The log is locked or corrupt. Startup will report that.
    return 'other'
  } finally {
    await storage?.logStore.close().catch(() => {})
    await storage?.snapshotStore.close().catch(() => {})
  }
}

/** Durably replaces the summary. The store must be open. */
export async function writeSummary(logStore: LogStore, { history, lastIndex }: HistorySummary): Promise<void> {
  await logStore.markers?.write(MARKER, `${history} through ${lastIndex}\n`)
}

/** Returns whether the configuration has no member but the one that bootstrapped the cluster. */
export function hasOnlyCreator({ members, votersOutgoing }: Configuration, nodeId: string): boolean {
  return [...members, ...votersOutgoing].every(({ id, addedAt }) => id === nodeId && addedAt === BOOTSTRAP_INDEX)
}

async function historyOf({ logStore, snapshotStore, store }: NodeStorage, nodeId: string): Promise<LogHistory> {
  // To read LevelDB without a change, the store copies it to TMPDIR, which a container may not allow.
  const { firstIndex, lastIndex, configurations, identity } = await logStore.open({
    mustExist: true,
    readOnly: store !== 'level',
  })
  const snapshot = await snapshotStore.latest()
  if (identity !== null && identity.nodeId !== nodeId) return 'other'
  if (lastIndex === 0) return snapshot === null ? 'empty' : 'other'
  const known = configurations.map(({ data }) => decodeConfiguration(data))
  if (snapshot !== null) known.push(snapshot.meta.configuration)
  if (known.length === 0 || !known.every((each) => each !== null && hasOnlyCreator(each, nodeId))) return 'other'
  // Without a summary, the entry that bootstrapped the cluster proves that the node was alone if it is still in force.
  const hasNeverChanged = snapshot?.meta.configurationIndex === BOOTSTRAP_INDEX
  const compacted = (await compactedHistory(logStore, firstIndex - 1)) ?? (hasNeverChanged ? 'written' : 'other')
  if (compacted !== 'unused') return compacted
  for (let next = firstIndex; next <= lastIndex;) {
    const page = await logStore.read(next, lastIndex, PAGE_BYTES)
    if (page[0]?.index !== next) return 'other'
    if (page.some(isClientWrite)) return 'written'
    next += page.length
  }
  return 'unused'
}

/** Returns the history of the entries up to `compactedIndex`, which the log no longer has; null without a summary. */
async function compactedHistory(logStore: LogStore, compactedIndex: LogIndex): Promise<LogHistory | null> {
  if (compactedIndex === 0) return 'unused'
  const summary = /^(unused|written) through (\d+)\n$/.exec((await logStore.markers?.read(MARKER)) ?? '')
  // The summary stays behind once another member has joined, and while a release runs that doesn't write it.
  if (summary === null || Number(summary[2]) < compactedIndex) return null
  return summary[1] === 'unused' ? 'unused' : 'written'
}

function isClientWrite({ type, data }: LogEntry): boolean {
  return type === 'session' || (type === 'command' && kvCommandCodec.decode(data).type !== 'tick')
}
