// Checks at the start that the codec can decode the newest committed command. A snapshot may cover all commands, so the
// replay wouldn't notice a changed codec, and this node's first write would then stop every other member.
import { RaftError, textOf } from '../../base/errors.js'
import { stateVersionOf } from '../../core/state-version.js'
import type { Configuration, LogEntry, LogIndex } from '../../core/types.js'
import { decodeSessionEntry, type SessionCommand } from '../replicated/session-entry.js'
import type { RunningOptions } from '../runtime/runtime.js'

/** Limits of the search for a command, which keep the start short on any log. */
const SEARCH = { entryCount: 10_000, sizeBytes: 16 * 1024 * 1024 }
/** Limits of each read. */
const PAGE = { entryCount: 256, sizeBytes: 1024 * 1024 }

interface CommittedLog {
  readonly firstIndex: LogIndex
  /** The last index that the restored snapshot covers; 0 without one. */
  readonly snapshotIndex: LogIndex
  /** The last index that this node knows to be committed. The state machine has accepted every entry up to it. */
  readonly commitIndex: LogIndex
  /** The newest configuration. */
  readonly configuration: Configuration | null
  /** Throws if the startup was cancelled. */
  readonly check: () => void
}

/**
 * Passes if the log has no such command, or none within the limits of the search. Call it once the snapshot is restored.
 * @throws RaftError RAFT_STATE_MACHINE. RAFT_CORRUPTION would make `openCluster` replace an intact directory.
 */
export async function checkCodec(options: RunningOptions, log: CommittedLog): Promise<void> {
  const { codec, stateMachine } = options
  // A program that is too old may lack commands too, and RAFT_VERSION explains that better.
  if (stateVersionOf(log.configuration) > stateMachine.newestVersion) return
  let failure: RaftError | undefined
  for await (const entry of newestFirst(options, log)) {
    const step = sessionCommandOf(entry)
    if (step === null && entry.type !== 'command') continue
    try {
      codec.decode(step === null ? entry.data : (step.batch?.at(-1) ?? step.command))
      return
    } catch (error) {
      failure ??= changedCodecError(entry.index, error)
    }
    // A session may have refused the command without decoding it. Then an earlier one decides.
    if (step === null || stateMachine.hasResultOf(step, entry.index)) break
  }
  if (failure !== undefined && !(await canBeginReplay(options, log))) throw failure
}

/**
 * Whether the codec decodes the first committed command after the snapshot. Then the replay decides, because a later
 * command may need what an earlier one adds to the state, such as a schema.
 */
async function canBeginReplay(options: RunningOptions, log: CommittedLog): Promise<boolean> {
  const { snapshotIndex, commitIndex } = log
  if (commitIndex === snapshotIndex) return false
  const last = Math.min(commitIndex, snapshotIndex + SEARCH.entryCount)
  const page = await readOrSkip(options, { first: snapshotIndex + 1, last })
  log.check()
  const entry = page.find((each) => each.type === 'command' || sessionCommandOf(each) !== null)
  if (entry === undefined) return false
  const step = sessionCommandOf(entry)
  try {
    options.codec.decode(step === null ? entry.data : (step.batch?.[0] ?? step.command))
    return true
  } catch {
    return false
  }
}

async function* newestFirst(options: RunningOptions, log: CommittedLog): AsyncGenerator<LogEntry> {
  const oldest = Math.max(log.firstIndex, log.commitIndex - SEARCH.entryCount + 1)
  let readBytes = 0
  let count = 1
  for (let last = log.commitIndex; last >= oldest && readBytes < SEARCH.sizeBytes;) {
    const first = Math.max(oldest, last - count + 1)
    const page = await readOrSkip(options, { first, last })
    log.check()
    if (page.length === 0) return
    for (const { data } of page) readBytes += data.length
    // A store ends a large page early, and then leaves out the newest entries.
    if (page.at(-1)?.index !== last) {
      count = 1
      continue
    }
    yield* page.toReversed()
    last = first - 1
    count = Math.min(2 * count, PAGE.entryCount)
  }
}

/** Damage to entries that the snapshot covers must not prevent a start, and the replay reports any other. */
async function readOrSkip(
  { id, logger, logStore }: RunningOptions,
  { first, last }: Record<'first' | 'last', LogIndex>,
): Promise<readonly LogEntry[]> {
  try {
    return await logStore.read(first, last, PAGE.sizeBytes)
  } catch (error) {
    logger.info({ node: id, index: last, reason: textOf(error) }, 'Codec not checked, an entry is unreadable')
    return []
  }
}

function sessionCommandOf({ type, data }: LogEntry): SessionCommand | null {
  if (type !== 'session') return null
  try {
    const step = decodeSessionEntry(data)
    return step.type === 'command' ? step : null
  } catch {
    // A later release wrote the entry, which says nothing about the codec.
    return null
  }
}

/** Omits the message of the cause, which may quote the command (H110). */
function changedCodecError(index: LogIndex, cause: unknown): RaftError {
  return new RaftError(
    'RAFT_STATE_MACHINE',
    `the codec can't decode the committed command at index ${index}, so this node does not start. A codec is fixed for ` +
      'the life of the log: start the node with the one that wrote that command; its data is intact',
    { cause },
  )
}
