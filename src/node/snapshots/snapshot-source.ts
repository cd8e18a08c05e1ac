// Chooses where the chunks of a local snapshot come from. The states on disk are committed first. A checkpoint omits
// them, so it may be stored only once they are durable at its index. For a full snapshot, committing first means that
// no uncommitted changes have to be merged in.
import type { StateMachine } from '../../interfaces/state-machine.js'
import { ignore } from '../../base/promises.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { StateCommits } from './state-commits.js'

/**
 * Returns the source of the next local snapshot. Call its `snapshot` method synchronously, before another entry is
 * applied.
 */
export function snapshotSource(
  { options }: NodeRuntime,
  commits: StateCommits | null,
  isFull: boolean,
): Pick<StateMachine, 'snapshot'> {
  const state = options.stateMachine
  if (commits === null || state.disks?.isUsed !== true) return state
  return {
    snapshot(context) {
      const committed = commits.commitAll()
      if (isFull) {
        return committed.then(() => {
          // Stop if the snapshot was abandoned during the commit: applying has resumed, so the state may have moved
          // past the snapshot's index.
          context.signal.throwIfAborted()
          return state.snapshot(context)
        })
      }
      // Capture the in-memory state now, so that applying needn't wait for the commit to disk.
      committed.catch(ignore)
      return state.checkpoint(context, committed)
    },
  }
}
