// A `ClusterState` for `testStateMachine`, which reaches the newest version.
import * as fc from 'fast-check'
import { type ClusterCommand, ClusterState, versionRequest } from '../../../../src/cluster/state/cluster-state.js'
import { ENTRY_KINDS } from '../../../../src/cluster/state/maps/entry.js'
import { NEWEST_VERSION } from '../../../../src/cluster/state/versions.js'

/** Returns a state in which the processes 'a' and 'b' are registered, and have requested the newest version. */
export function contractState(): ClusterState {
  const state = new ClusterState()
  const entry = { index: 1, term: 1, timestamp: 1_000 }
  for (const id of ['a', 'b']) {
    state.apply(['processes', { type: 'hello', id, after: 0, aliveMs: 10_000, foundingId: 'f' }], entry)
  }
  state.apply(['orders', 1, versionRequest(NEWEST_VERSION)], entry)
  return state
}

/** Adds commands that older versions refuse. */
export function withNewerCommand(command: fc.Arbitrary<ClusterCommand>): fc.Arbitrary<ClusterCommand> {
  const newer = fc.constantFrom<ClusterCommand>(
    ['maps', 1, { type: 'mark', map: 'settings', keys: ['none'], kind: ENTRY_KINDS[0] }],
    ['orders', 1, { type: 'delete', prefix: 'x', olderThanMs: 0 }],
  )
  return fc.oneof({ arbitrary: command, weight: 9 }, { arbitrary: newer, weight: 1 })
}
