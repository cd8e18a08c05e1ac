// Keys expire by log time, which advances only with new entries. If a key is due and there are no writes, the leader
// proposes a tick.
import { DueTicker, type RaftNode } from 'helios-raft'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'

/** Creates the ticker, which runs until it is stopped. */
export function expiryTicker(node: RaftNode<KvCommand, KvResult>, machine: KvStateMachine): DueTicker {
  return new DueTicker({
    node,
    nextDue: () => machine.state.nextExpiry(),
    logTime: () => machine.state.logTime,
    tick: () => node.propose({ type: 'tick' }),
  })
}
