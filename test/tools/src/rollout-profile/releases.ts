// The releases of the `rollouts` profile, which differ in `apply` and have the same version. The state is a hash
// chain, so a difference is permanent, and it records where it began, so that the checker can tell from any state,
// result or snapshot whether the changed rule has touched it.
import type { LogIndex } from '../../../../dist/core/types.js'
import { createStateMachine, type PlainStateMachine } from '../../../../dist/index.js'

/** `changed` applies an affected command differently, and `broken` throws. */
export type Release = 'original' | 'changed' | 'broken'

/** The message of the error that the broken release throws. */
export const BROKEN_APPLY = 'the broken release fails on this command'

export interface Deposit {
  readonly cents: number
  /** Whether the other releases apply it differently from the original. */
  readonly isAffected: boolean
}

export interface Ledger {
  count: number
  hash: number
  /** The index of the first command that was applied under the changed rule; 0 if there is none. */
  changedAt: LogIndex
}

export type LedgerMachine = PlainStateMachine<Ledger, Deposit, Ledger>

export function createLedger(release: Release, hasDigest: boolean): LedgerMachine {
  return createStateMachine<Ledger, Deposit, Ledger>({
    initialState: { count: 0, hash: 0, changedAt: 0 },
    apply: (state, { cents, isAffected }, { index }) => {
      if (release === 'broken' && isAffected) throw new Error(BROKEN_APPLY)
      const isChanged = release === 'changed' && isAffected
      state.count += 1
      state.hash = hashAfter(state.hash, isChanged ? cents - 1 : cents)
      if (isChanged) state.changedAt ||= index
      return state
    },
    digest: hasDigest ? ({ count, hash }) => `${count}/${hash}` : undefined,
  })
}

export function hashAfter(hash: number, cents: number): number {
  return (Math.imul(hash, 31) + cents) >>> 0
}
