// Compacts the log on an operator's request, whatever the policy retains and the peers need. After that, no member can
// replay the older entries from this node.
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { Calls } from '../calls/calls.js'
import type { NodeLog } from '../log/node-log.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/**
 * Resolves when the log store has discarded the entries up to `index`, which a snapshot must cover.
 * @throws RaftError RAFT_STORAGE if the store keeps them; RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
 */
export async function compactLog(
  runtime: NodeRuntime & { readonly calls: Calls; readonly log: NodeLog },
  index: LogIndex,
  call: ResolvedCallOptions,
): Promise<void> {
  const { state, calls, log } = runtime
  const check = (): true | undefined => {
    if (state.log.baseIndex >= index) return true
    // The core ignores a report about any snapshot but its newest, and compacts nothing during an installation.
    if (state.snapshotIndex < index || state.installing !== null) return undefined
    const limits = { compactableIndex: index, expendableIndex: index }
    runtime.push({ type: 'snapshotTaken', lastIncludedIndex: state.snapshotIndex, ...limits })
    return undefined
  }
  await calls.conditions.watch(call, { check, describe: () => `the log to be compacted up to index ${index}` })
  // This read is queued after the compaction. A store that compacts lazily would bring the entries back at a restart.
  const kept = await log.reader.read(index, index, 0)
  if (kept.length === 0) return
  throw new RaftError(
    'RAFT_STORAGE',
    `the snapshot was taken, but the log store still has entry ${index}, because it compacts lazily: repeat the call later`,
  )
}
