// Checks that a leader announces a new commit index to each fully caught-up peer, either immediately or within five
// milliseconds (H30). The next heartbeat would deliver a missed announcement, so no other check would detect this bug.
import type { CoreView, LogIndex, NodeId, Output } from '../../core/index.js'

const MAX_DELAY_MS = 5

export class CommitBroadcastChecker {
  /** For each peer, the highest commit index that it can learn from the messages this leader has sent in its term. */
  readonly #announced = new Map<NodeId, LogIndex>()

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe({ role, progress, commitIndex, log, now }: CoreView, output: Output | null): string | null {
    if (role !== 'leader') this.#announced.clear()
    if (role !== 'leader' || output === null) return null
    for (const { to, message } of output.messages) {
      if (message.type !== 'heartbeat' && message.type !== 'appendRange') continue
      const verified = message.type === 'heartbeat' ? message.prevLogIndex : message.last
      this.#announced.set(to, Math.max(this.#announced.get(to) ?? 0, Math.min(message.leaderCommit, verified)))
    }
    if (output.deadline <= now + MAX_DELAY_MS) return null
    for (const [peer, { matchIndex }] of progress) {
      if (matchIndex < log.lastIndex || (this.#announced.get(peer) ?? 0) >= commitIndex) continue
      return `${peer} holds its whole log, and is not told that ${commitIndex} is committed` // H30
    }
    return null
  }
}
