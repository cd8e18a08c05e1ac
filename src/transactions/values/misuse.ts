// Marks the errors with which the library refuses what a transaction does, such as storing a function. To a caller they
// are ordinary throws, but the test tools report them, because such a call can never work.
import { isObject } from '../../base/values.js'

/** Registered globally, so that another copy of the library finds it. */
const MISUSE = Symbol.for('helios-raft/transaction-misuse')

export function asMisuse(error: TypeError): TypeError {
  return Object.defineProperty(error, MISUSE, { value: true })
}

export function isMisuse(thrown: unknown): boolean {
  return isObject(thrown) && MISUSE in thrown
}
