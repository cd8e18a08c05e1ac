// Counts the faults that meet calls in flight, because a fault in an idle cluster shows nothing about transactions.
import type { NodeId } from '../../../../dist/core/types.js'
import type { CallRecord } from './call-record.js'
import type { Fleet } from './fleet.js'
import { FAULTS_IN_FLIGHT } from './transaction-settings.js'

/** Takes the cluster's hooks `onInject` and `onStep`. */
export function countFaultsInFlight(fleet: Fleet): void {
  const { cluster } = fleet
  const { coverage, invariants } = cluster
  const count = coverage.count.bind(coverage)
  coverage.count = (bucket) => {
    count(bucket)
    const name = FAULTS_IN_FLIGHT.get(bucket)
    if (name !== undefined && openTransactions(fleet).length > 0) fleet.count(`inFlight.${name}`)
  }
  cluster.onInject = (fault) => {
    const isImmediate = fault.type === 'stop' || (fault.type === 'crash' && fault.afterEffects === undefined)
    const process = isImmediate ? cluster.process(fault.node) : null
    if (process === null || !process.isUp || process.isPaused) return
    countAtCaller(fleet, process.id, fault.type)
    if (process === cluster.leader && openTransactions(fleet).length > 0) fleet.count(`inFlight.${fault.type}.leader`)
  }
  let version = 1
  cluster.onStep = (id, event) => {
    // The installation itself ends the calls, so this counts them at its beginning.
    if (event.type === 'snapshotReceived') countAtCaller(fleet, id, 'install')
    const { stateVersion = 1 } = invariants.configurations.newest?.configuration ?? {}
    if (stateVersion > Math.max(version, 2)) fleet.count('migration')
    version = stateVersion
  }
}

/** Counts a fault of one member, if that member waits for a transaction. */
export function countAtCaller(fleet: Fleet, id: NodeId, fault: string): void {
  if (openTransactions(fleet).some(({ node }) => node === id)) fleet.count(`inFlight.${fault}.caller`)
}

function openTransactions(fleet: Fleet): readonly CallRecord[] {
  return fleet.openCalls.filter(({ operation }) => operation !== null && operation.name !== 'deposit')
}
