// Runs one transaction as a leader would, and applies the text of its effects as a follower would.
import { expect } from 'vitest'
import { applyEffects } from '../../../../src/transactions/effects/apply-effects.js'
import { Draft, type Effects } from '../../../../src/transactions/effects/draft.js'
import { reviveError } from '../../../../src/transactions/values/error-text.js'
import { decodeValue } from '../../../../src/transactions/values/value-text.js'

export type Transaction<State> = (state: State) => unknown

/** Runs a transaction, changes the state, and returns the result. It throws the transaction's error. */
export function commit<State extends object>(state: State, transaction: Transaction<State>): unknown {
  const { value, effects } = runToEnd(state, transaction)
  if (effects !== null) expect(applyEffects(state, JSON.parse(effects.text))).toBe(true)
  return decodeValue(value)
}

/** Returns the effects of a transaction that changes something, without applying them. */
export function effectsOf<State extends object>(state: State, transaction: Transaction<State>): Effects {
  const { effects } = runToEnd(state, transaction)
  if (effects === null) throw new Error('the transaction changed nothing')
  return effects
}

function runToEnd<State extends object>(state: State, transaction: Transaction<State>) {
  const outcome = new Draft(state).run(transaction, undefined)
  if (outcome.kind === 'returned') return outcome
  if (outcome.kind === 'visitedTooMuch') throw new Error(outcome.kind)
  const { name, message } = reviveError(JSON.parse(outcome.value))
  throw new Error(`${name}: ${message}`)
}
