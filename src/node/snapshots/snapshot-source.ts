// Chooses where the chunks of a local snapshot come from. States on disk commit first: a checkpoint may be stored only
// once they are durable at its index, and for a full snapshot they then have no uncommitted changes to merge in.
import type { StateMachine } from '../../interfaces/state-machine.js'
import { ignore } from '../platform/promises.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { StateCommits } from './state-commits.js'

/** Returns the source of the next local snapshot. Call its `snapshot` in the same turn, before another entry is applied. */
export function snapshotSource(
  { options, rules }: NodeRuntime,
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
          // Applying resumes when a snapshot is abandoned, so the state may no longer be the state at the snapshot's index.
          context.signal.throwIfAborted()
          return state.snapshot(context)
        })
      }
      // The parts in memory are captured now, so that applying needn't wait for the disk.
      committed.catch(ignore)
      return state.checkpoint(context, rules.checkpointAwaitsCommit() ? committed : Promise.resolve())
    },
  }
}
