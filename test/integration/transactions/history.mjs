// Checks what the bank's callers were told against the final state. The journal gives the order of all changes, so
// linearizability needs no search. Pure.
import { isDeepStrictEqual } from 'node:util'
import { ACCOUNTS, OPENING_CENTS } from './bank.mjs'

/**
 * Returns a description of each violation.
 * @param calls - those of `Callers`, by id
 * @param states - of all members, read after the last call
 */
export function violationsOf(calls, states) {
  const [{ journal, balances, feeCents }] = states
  const violations = []
  if (!states.every((state) => isDeepStrictEqual(state, states[0]))) {
    violations.push('the members have different states')
  }
  const balancesAt = replay(journal)
  if (!isDeepStrictEqual(balances, balancesAt.at(-1))) violations.push("the balances don't match the journal")
  if (feeCents !== journal.reduce((sum, { fee }) => sum + fee, 0)) violations.push("the fees don't match the journal")
  const positionsOf = Map.groupBy(journal.keys(), (position) => journal[position].id)
  for (const [id, call] of calls.entries()) {
    const violation = violationOf(call, { positions: positionsOf.get(id) ?? [], journal, balancesAt })
    if (violation !== null) violations.push(`call ${id} ${violation}: ${JSON.stringify(call)}`)
  }
  return violations
}

/** Returns the balances before each entry of the journal, and after the last. */
function replay(journal) {
  const balancesAt = [Object.fromEntries(ACCOUNTS.map((name) => [name, OPENING_CENTS]))]
  for (const { from, to, cents, fee } of journal) {
    const balances = { ...balancesAt.at(-1) }
    balances[to] += cents
    if (from !== null) balances[from] -= cents + fee
    balancesAt.push(balances)
  }
  return balancesAt
}

function violationOf({ input, floor, answer, mayTakeEffect }, { positions, journal, balancesAt }) {
  const [position] = positions
  if (positions.length > 1) return 'took effect more than once'
  if ((answer?.position ?? position) < floor) return 'ran before a call that had been acknowledged at its start'
  if (answer === undefined) return position === undefined || mayTakeEffect ? null : 'was rejected, but took effect'
  if (answer.isOverdrawn) {
    if (position !== undefined) return 'threw, but took effect'
    return balancesAt[answer.position]?.[input.from] === answer.balance ? null : 'threw on a state that never existed'
  }
  if (position === undefined) return 'was acknowledged, but is lost'
  const isSameRun = position === answer.position && journal[position].receipt === answer.receipt
  return isSameRun ? null : "got the result of a run that didn't take effect"
}
