// Where a write enters the core (§8): a leader appends its clients' commands and sends them to its peers, and any other
// node forwards them. `replication.ts` commits them once a majority has answered.
import type { Core } from './core.js'
import type { ProposeEvent } from './event.js'
import { forwardProposal } from './forwarding.js'
import { appendToOwnLog } from './replication.js'
import { broadcastAppends } from './send-entries.js'

/** Handles commands from local clients. */
export function onPropose(core: Core, event: Omit<ProposeEvent, 'type'>): void {
  const { state, output, rules } = core
  const { id, entryType, commands } = event
  if (state.role !== 'leader') {
    if (state.leaderId === null) output.results.push({ type: 'noLeader', id })
    else forwardProposal(core, state.leaderId, event)
  } else if (rules.takesProposals(state)) {
    const firstIndex = appendToOwnLog(core, entryType, commands)
    broadcastAppends(core)
    output.results.push({ type: 'appended', id, firstIndex, term: state.currentTerm })
  } else {
    output.results.push({ type: 'transferring', id })
  }
}
