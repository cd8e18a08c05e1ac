// A `ClusterState` for `testStateMachine`, which reaches the newest version.
import { createHash } from 'node:crypto'
import fc from 'fast-check'
import { type ClusterCommand, ClusterState, versionRequest } from '../../../../src/cluster/state/cluster-state.js'
import { ENTRY_KINDS } from '../../../../src/cluster/state/maps/entry.js'
import { NEWEST_VERSION } from '../../../../src/cluster/state/versions.js'

/**
 * Adds the records of the processes and maps to the digest. The real digest omits their names, and its formula can change
 * only with a new state version.
 */
class ContractState extends ClusterState {
  override digest(): string {
    const records = JSON.stringify(
      [...this.processes.save(), ...this.parts.maps.save()].map((each) => JSON.stringify(each)).sort(),
    )
    return `${super.digest()} ${createHash('sha1').update(records).digest('hex')}`
  }
}

/** Returns a state in which the processes 'a' and 'b' are registered, and have requested the newest version. */
export function contractState(): ClusterState {
  const state = new ContractState()
  const entry = { index: 1, term: 1, timestamp: 1_000 }
  for (const id of ['a', 'b'])
    state.apply(['processes', { type: 'hello', id, after: 0, aliveMs: 10_000, foundingId: 'f' }], entry)
  state.apply(['orders', 1, versionRequest(NEWEST_VERSION)], entry)
  return state
}

/** Adds a command that version 3 refuses. */
export function withNewerCommand(command: fc.Arbitrary<ClusterCommand>): fc.Arbitrary<ClusterCommand> {
  const newer = fc.constant<ClusterCommand>([
    'maps',
    1,
    { type: 'mark', map: 'settings', keys: ['none'], kind: ENTRY_KINDS[0] },
  ])
  return fc.oneof({ arbitrary: command, weight: 9 }, { arbitrary: newer, weight: 1 })
}
