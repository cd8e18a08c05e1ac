// Opens one LevelState for reading: from a backup, from a stopped node's folder for it, or from that node's snapshot if
// the snapshot is newer. Log entries are never applied, because that takes the application's state machine.
import type { LevelStore } from '../../abstract-level/state/level-store.js'
import type { LogEntry, LogIndex } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { DiskStates } from '../../node/states-on-disk/disk-states.js'
import { damageText } from '../../node/failures/failures.js'
import { ignore } from '../../base/promises.js'
import { lastTimestamp } from '../../node/recovery/stored-log.js'
import { type LogKind, logKindIn } from '../../stores/files/log-kind.js'
import { CommandError, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { type BackupSummary, readBackup } from './backup-file.js'
import { commandsIn, decoded } from './entry-text.js'
import { LevelCopy } from './level-copy.js'
import { MAIN, type SnapshotParts, type StateVisitor, walkSnapshot } from './snapshot-parts.js'
import { statesIn, withState } from './states.js'
import {
  asDamage,
  entriesOf,
  findNode,
  type NodeDirectory,
  snapshotOf,
  type StoppedNode,
  storageOf,
  withNode,
} from './stopped-node.js'

const NO_LEVEL_STATE =
  'there is no LevelState here. To export a state from createStateMachine, save a backup of the running member ' +
  'with `helios-raft backup FILE --member ID`, and export that file'

export interface LevelSource {
  readonly store: LevelStore
  /** The last entry that the state holds. */
  readonly index: LogIndex
  /** The log time at which the source was last written. */
  readonly timestamp: number
}

interface SourceRequest {
  readonly state: string | undefined
  readonly allowsStale: boolean
  readonly terminal: Terminal
}

type Use = (source: LevelSource) => Promise<void>

/** Opens a LevelState in a stopped node's directory. @throws CommandError; RaftError */
export async function withLevelOfNode(directory: string, request: SourceRequest, use: Use): Promise<void> {
  const found = await findNode(directory, storeIn)
  let isOpen = false
  await withNode(found, request.terminal, (node) => {
    isOpen = true
    return fromNode(node, request, use)
  }).catch((error: unknown) => {
    if (isOpen) throw error
    return withoutLog({ ...found, damage: isRaftError(error, 'RAFT_IDENTITY') ? error : asDamage(error) }, request, use)
  })
}

/** Opens one of the `levelStates` of a backup. @throws CommandError; RaftError */
export async function withLevelOfBackup(
  { file, index, timestamp }: BackupSummary,
  { name, terminal }: { readonly name: string; readonly terminal: Terminal },
  use: Use,
): Promise<void> {
  const read = (onState: StateVisitor): Promise<SnapshotParts> => readBackup(file, terminal, onState)
  await withRestored(name, read, (store) => use({ store, index, timestamp }))
}

/** Returns the name that a flag gives, or the only one. @throws CommandError */
export function choose(
  names: readonly string[],
  { flag, given }: { readonly flag: 'state' | 'database'; readonly given: string | undefined },
): string {
  const [first] = names
  if (first === undefined) {
    throw new CommandError(flag === 'state' ? NO_LEVEL_STATE : 'this LevelState has no keys')
  }
  if (given === undefined ? names.length === 1 : names.includes(given)) return given ?? first
  const problem = given === undefined ? `Which ${flag}?` : `There is no ${flag} '${given}' with data.`
  throw new UsageError(`${problem} Give --${flag} with one of: ${names.join(', ')}`)
}

async function fromNode(node: StoppedNode, request: SourceRequest, use: Use): Promise<void> {
  const { terminal } = request
  // A state's folder is worth exporting even if the snapshot is damaged.
  const found = await snapshotOf(node).catch(asDamage)
  const snapshot = isRaftError(found) ? null : found
  const meta = snapshot?.stored.meta ?? null
  const snapshotIndex = meta?.lastIncludedIndex ?? 0
  const read = async (onState?: StateVisitor): Promise<SnapshotParts> => {
    if (isRaftError(found)) throw found
    if (found === null) return { parts: [], levelStates: [] }
    const { stored } = found
    return await walkSnapshot(terminal.reading('reading the snapshot', stored.read(), stored.sizeBytes), onState)
  }
  const onDisk = await levelStatesIn(node)
  const name = choose(onDisk.length > 0 ? onDisk : (await read()).levelStates, { flag: 'state', given: request.state })
  const useAt = async (store: LevelStore, index: LogIndex): Promise<void> => {
    const later = await laterEntries(node, { name, index }, terminal)
    if (later !== null) refuseStale({ name, index, later }, request)
    await use({ store, index, timestamp: await lastTimestamp(node, node.log, meta) })
  }
  if (onDisk.includes(name)) {
    terminal.begin(`opening the state '${name}'`)
    const copy = new LevelCopy({ verifiesTables: true })
    const useIfNewest = async ({ disks }: { disks: DiskStates }): Promise<boolean> => {
      if (snapshot?.omitted.includes(name) !== true && disks.index < snapshotIndex) return false
      await useAt(copy.store, disks.index)
      return true
    }
    if (await withState(node, name, useIfNewest, copy)) return
  }
  await withRestored(name, read, (store) => useAt(store, snapshotIndex))
}

/** Rescues a state whose log can't be opened. No node can start there either, so the log's lock isn't needed. */
async function withoutLog(
  found: NodeDirectory & { readonly damage: Error },
  request: SourceRequest,
  use: Use,
): Promise<void> {
  const names = await levelStatesIn(found)
  if (names.length === 0) throw found.damage
  const name = choose(names, { flag: 'state', given: request.state })
  request.terminal.begin(`opening the state '${name}'`)
  const copy = new LevelCopy({ verifiesTables: true })
  const useStale = async ({ disks: { index } }: { disks: DiskStates }): Promise<void> => {
    const problem = isRaftError(found.damage, 'RAFT_IDENTITY') ? 'missing' : `damaged (${damageText(found.damage)})`
    refuseStale({ name, index, later: `the log is ${problem}` }, request)
    await use({ store: copy.store, index, timestamp: Date.now() })
  }
  await withState(storageOf(found), name, useStale, copy)
}

/** Also accepts a directory that has lost its log, but has a LevelState. Either store finds the state's folder. */
async function storeIn(directory: string): Promise<LogKind | null> {
  return (await logKindIn(directory)) ?? ((await levelStatesIn({ directory })).length > 0 ? 'wal' : null)
}

async function levelStatesIn({ directory }: Pick<NodeDirectory, 'directory'>): Promise<readonly string[]> {
  return (await statesIn(directory)).filter(({ isLevel }) => isLevel).map(({ name }) => name)
}

/** Restores one LevelState from a snapshot into a temporary folder. `use` is called once all of it is verified. */
async function withRestored(
  name: string,
  read: (onState: StateVisitor) => Promise<SnapshotParts>,
  use: (store: LevelStore) => Promise<void>,
): Promise<void> {
  const copy = new LevelCopy()
  try {
    await copy.open({ folder: undefined, reportCorruption: ignore })
    const { levelStates } = await read(async (found, chunks) => {
      if (found.name === name && found.format === 'level') await copy.state.restore(chunks)
    })
    if (!levelStates.includes(name)) {
      throw new CommandError(`the snapshot is newer than the state '${name}', and doesn't name it: export a backup`)
    }
    await use(copy.store)
  } finally {
    await copy.close()
  }
}

/** Refuses a state that may lack writes, or only warns of that if the operator allows it. */
function refuseStale(
  { name, index, later }: { readonly name: string; readonly index: LogIndex; readonly later: string },
  { allowsStale, terminal }: SourceRequest,
): void {
  const text = `the state '${name}' ends at entry ${index}, and may lack acknowledged writes: ${later}`
  if (allowsStale) return terminal.warn(text)
  throw new CommandError(`${text}. Export a backup or a node that was stopped cleanly, or add --allow-stale`)
}

/** Describes the entries after `index` that could change the state; null if there are none. */
async function laterEntries(
  node: StoppedNode,
  { name, index }: { readonly name: string; readonly index: LogIndex },
  terminal: Terminal,
): Promise<string | null> {
  const { firstIndex, lastIndex } = node.log
  if (index < firstIndex - 1) return `the entries up to ${firstIndex - 1} are compacted`
  terminal.begin('reading the log', { unit: 'entries', total: lastIndex - index })
  try {
    for await (const page of entriesOf(node, { first: index + 1, last: lastIndex })) {
      const entry = page.find((each) => mayChange(each, name))
      if (entry !== undefined) return `the log has commands for it from entry ${entry.index} on`
      terminal.advance(page.length)
    }
    return null
  } catch (error) {
    return `the log after it is damaged (${damageText(asDamage(error))})`
  }
}

/** Returns false only if every command of the entry is known to be for another part. */
function mayChange(entry: LogEntry, name: string): boolean {
  const [top] = name.split('/')
  const isForState = (command: Uint8Array): boolean => {
    const { part, $part } = (decoded(command) ?? {}) as { readonly part?: unknown; readonly $part?: unknown }
    // The commands of a lone or adopted state machine have no envelope, and its folder doesn't reveal its part's name.
    return top === MAIN || typeof ($part ?? part) !== 'string' || ($part ?? part) === top
  }
  return commandsIn(entry)?.some(isForState) ?? true
}
