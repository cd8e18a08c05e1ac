// Translates the deprecated API names of `helios-raft/wal`, so that the rest of the code uses only the current ones.
import { renamedValue } from '../../base/renamed-options.js'
import type { LogFiles } from './log-files.js'

/**
 * Returns the `defer` method of the files, unbound, under whichever name they have it.
 * @throws RaftError RAFT_INVALID_OPTION if they have different methods under the two names
 */
export function deferOf(files: LogFiles): LogFiles['defer'] {
  return renamedValue(files, { from: 'inAWhile', to: 'defer' }) as LogFiles['defer']
}
