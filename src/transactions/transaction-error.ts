// The error with which a call rejects when its transaction has thrown.
import { reviveError } from './values/error-text.js'

/**
 * What a transaction threw, or why its values can't be stored. The call has changed nothing. The error has the thrown
 * one's `name`, `message` and plain fields, and its `stack` on the leader, but not its class.
 */
export class TransactionError extends Error {
  readonly [field: string]: unknown
}

/** @param parsed - the parsed text of `encodeError` */
export function transactionErrorOf(parsed: unknown): TransactionError {
  const { name, message, stack, fields } = reviveError(parsed)
  const error = Object.defineProperties(new TransactionError(message), Object.getOwnPropertyDescriptors(fields))
  return Object.defineProperties(error, {
    name: { value: name, writable: true, configurable: true, enumerable: false },
    stack: { value: stack ?? `${name}: ${message}`, writable: true, configurable: true, enumerable: false },
  })
}
