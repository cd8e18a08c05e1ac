// The state as the core itself holds it. `CoreState` is public, so a field that was added later must be optional there,
// or programs that build a state would stop compiling.
import type { CoreState } from './state.js'

/** Lower than any term. */
const NO_TERM = -1

type AddedField = 'matchedTerm' | 'yieldedTerm' | 'rejectedRivalTerm' | 'preVoteMs' | 'readBackoff' | 'delayedAt'

export type CompleteState = CoreState & Record<AddedField, number>

const INITIAL_VALUES: Readonly<Record<AddedField, number>> = {
  matchedTerm: NO_TERM,
  yieldedTerm: NO_TERM,
  rejectedRivalTerm: NO_TERM,
  preVoteMs: 0,
  readBackoff: 1,
  delayedAt: Number.NEGATIVE_INFINITY,
}

/** Gives the missing fields of `state` their initial values, in place. */
export function completed(state: CoreState): CompleteState {
  for (const name of Object.keys(INITIAL_VALUES) as AddedField[]) state[name] ??= INITIAL_VALUES[name]
  return state as CompleteState
}
