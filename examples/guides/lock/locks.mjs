// A state machine for locks that expire according to the leader's timestamps in the log entries (log time). The fencing
// token of a grant is the log index of its command.
import { createStateMachine } from 'helios-raft'

export const MAX_LOCKS = 1_000

/** Commands: acquire { lock, owner, ttlMs }, renew { lock, token, ttlMs }, release { lock, token }. */
export const createLocks = () => createStateMachine({ initialState: { held: new Map() }, apply })

function apply({ held }, command, { index, timestamp }) {
  for (const [lock, { untilMs }] of held) if (untilMs <= timestamp) held.delete(lock)
  const hold = ({ owner, token }) => {
    const untilMs = timestamp + command.ttlMs
    held.set(command.lock, { owner, token, untilMs })
    return { type: 'held', token, untilMs }
  }
  const holder = held.get(command.lock)
  if (command.type === 'acquire') {
    if (holder !== undefined) return { type: 'taken', owner: holder.owner, untilMs: holder.untilMs }
    return held.size >= MAX_LOCKS ? { type: 'full' } : hold({ owner: command.owner, token: index })
  }
  if (holder === undefined || holder.token !== command.token) return { type: 'lost' }
  if (command.type === 'renew') return hold(holder)
  held.delete(command.lock)
  return { type: 'free' }
}
