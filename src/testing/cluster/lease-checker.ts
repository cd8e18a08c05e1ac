// Checks that no node becomes leader while another still serves lease reads (thesis §6.4.1). Runs whenever a node is
// elected.
import { hasJumped } from '../../core/clocks.js'
import type { NodeId, Term } from '../../core/types.js'
import type { RaftNode } from '../../node/raft-node.js'
import type { Incarnation } from './incarnation.js'
import type { Invariants } from '../checkers/invariants.js'

type Watched = Pick<Incarnation<never, never, unknown>, 'observer' | 'gate' | 'clock'> & {
  readonly node: Pick<RaftNode, 'status'>
}

interface Process {
  readonly id: NodeId
  readonly current: Watched | null
}

export function checkLeases(elected: NodeId, processes: readonly Process[], invariants: Invariants): void {
  const term = processes.find(({ id }) => id === elected)?.current?.observer.state?.currentTerm ?? 0
  for (const { id, current } of processes) {
    const leaseTerm = id === elected || current === null ? null : leaseTermOf(current)
    if (leaseTerm === null || leaseTerm >= term) continue
    const problem = `${elected} leads term ${term} while ${id} holds a lease of term ${leaseTerm}`
    invariants.fail('lease-exclusivity', `${problem}`) // H117
  }
}

/** Returns the term of the lease under which the node currently serves reads, or null if it has none or is paused. */
function leaseTermOf({ observer, gate, clock, node }: Watched): Term | null {
  const { coreState } = observer
  if (coreState === null || gate.isPaused || gate.isDead) return null
  // A node that was suspended will notice the gap between its clocks before it serves a read, so it doesn't count as
  // holding a lease.
  if (hasJumped(coreState, { now: clock.now(), wallTime: clock.wallTime() })) return null
  const { leaseRemainingMs, currentTerm } = node.status()
  return leaseRemainingMs > 0 ? currentTerm : null
}
