// Computes how many more failures the cluster can tolerate, as numbers and as text.
import type { CurrentHealth } from '../deprecated.js'
import { failureTolerance, weakerHalf } from '../../node/rules/failure-tolerance.js'
import type { MembersView } from './monitor.js'
import { type MemberHealth, votersIn } from './member-health.js'

/** @param isInside - false until this process has caught up and knows which members are alive */
export function healthOf(
  { status, seen, outgoing }: MembersView,
  isInside: boolean,
): Omit<CurrentHealth, 'ready' | 'wanted'> {
  const incoming = seen.filter(({ votes }) => votes)
  const silent = isInside ? [...incoming, ...outgoing].filter(({ isResponsive }) => !isResponsive) : []
  const missing = [...new Set(silent.map(({ id }) => id))]
  const counts = { voters: votersIn(status.configuration).length, missing }
  if (!status.quorumOk) {
    const why = status.explanation === null ? '' : `: ${status.explanation}`
    return { ...counts, faultTolerance: -1, text: `This process hears no majority${why}` }
  }
  if (!isInside)
    return { ...counts, faultTolerance: 0, text: "This process hears a leader, and doesn't know yet who else answers" }
  const voters = weakerHalf({ incoming, outgoing }, ({ isResponsive }) => isResponsive)
  // Never report less than 0: this process hears from a leader, so a quorum exists, even if some voters haven't
  // registered yet and so appear unresponsive.
  const faultTolerance = Math.max(
    0,
    failureTolerance(voters, ({ isResponsive }) => isResponsive),
  )
  const answer = `${voters.filter(({ isResponsive }) => isResponsive).length} of ${countOf(voters.length)} ${voters.length === 1 ? 'answers' : 'answer'}`
  const more = ['none may fail', 'one more may fail'][faultTolerance] ?? `${faultTolerance} more may fail`
  return {
    ...counts,
    faultTolerance,
    text: `${answer}: ${more}${missing.length === 0 ? '' : `. Missing: ${quoteIds(missing)}`}`,
  }
}

/**
 * Returns the warning to log if closing this voter loses the quorum while other processes keep running; otherwise null.
 */
export function quorumLossWarning(id: string, seen: readonly MemberHealth[]): string | null {
  const voters = seen.filter(({ votes }) => votes)
  const keepsRunning = (one: MemberHealth): boolean => one.isResponsive && one.id !== id
  const isLast = voters.some((voter) => voter.id === id) && failureTolerance(voters, keepsRunning) === -1
  if (!isLast || !seen.some(keepsRunning)) return null
  const left = voters.filter(keepsRunning).length
  const down = voters.filter((voter) => !voter.isResponsive && voter.id !== id).map((voter) => voter.id)
  const text = `After this ${left} of ${countOf(voters.length)} ${left === 1 ? 'is' : 'are'} left, and nothing can be written`
  if (down.length === 0) return `${text} until '${id}' is back. If it won't be, close it with { leave: true }`
  return `${text}: ${quoteIds(down)} ${down.length === 1 ? 'is' : 'are'} down. Start ${quoteIds([...down, id], ' or ')} again`
}

function countOf(voters: number): string {
  return voters === 1 ? '1 voter' : `${voters} voters`
}

export function quoteIds(ids: readonly string[], between = ', '): string {
  return ids.map((id) => `'${id}'`).join(between)
}
