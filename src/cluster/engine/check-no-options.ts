// Refuses options where a call takes none, because the call would otherwise do something other than what it says.
import { isOptions, refuse } from '../../base/option-checks.js'

const ADVICE = {
  'cluster.map': 'a map has no encodings or defaults, so pass ttlMs to each set',
  'map.update': "it keeps a key's expiry. To change that, use set with ttlMs and ifVersion",
  'a read of a map': 'it is always local. To see every acknowledged write, await cluster.sync() first',
  'writes.map': 'pass them to set or delete',
  'writes.queue': 'pass them to add',
  'cluster.lock': 'pass waitMs and signal to run',
}

/**
 * Accepts what isn't an object, such as the index that `Array.map` passes, and `consistency: 'local'`, which every call
 * satisfies.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function checkNoOptions(call: keyof typeof ADVICE, given: unknown): void {
  if (!isOptions(given)) return
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || (name === 'consistency' && value === 'local')) continue
    refuse(`${call} takes no options, but got ${name}: ${ADVICE[call]}`)
  }
}
