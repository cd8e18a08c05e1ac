// Checks the arguments of a call, and encodes them before the application can change them.
import { RaftError, textOf } from '../../base/errors.js'
import { checkKeys, refuse } from '../../base/option-checks.js'
import { isObject, kindOf } from '../../base/values.js'
import { resolveCallOptions } from '../../node/layer-access.js'
import type { ResolvedCallOptions } from '../../node/options/call-options.js'
import { excessBytesOf, MAX_KEY_LENGTH, sizeLimitText } from '../limits.js'
import { fingerprintOf } from '../state/idempotency-keys.js'
import type { TransactionOptions } from '../types.js'
import { encodeValue } from '../values/value-text.js'
import { type Request, REQUEST_OVERHEAD_LENGTH } from './messages.js'

export type CallArguments = Pick<Request, 'transaction' | 'input' | 'key' | 'fingerprint'>

const OPTIONS: readonly string[] = ['signal', 'timeoutMs', 'idempotencyKey']
const DEFAULT_OPTIONS = resolveCallOptions({})

/** @throws RaftError RAFT_INVALID_OPTION */
export function resolveOptions(options: TransactionOptions | undefined): ResolvedCallOptions {
  if (options === undefined) return DEFAULT_OPTIONS
  checkKeys(options, OPTIONS, 'option of the call')
  return resolveCallOptions({ signal: options.signal, timeoutMs: options.timeoutMs })
}

/** @throws RaftError RAFT_INVALID_OPTION for options with a key in place of the input, which would drop the key */
export function refuseOptionsAsInput(transaction: string, input: unknown): void {
  if (!isObject(input) || !Object.hasOwn(input, 'idempotencyKey')) return
  if (!Object.keys(input).every((key) => OPTIONS.includes(key))) return
  const text = `${transaction} seems to take no input, and the options come second`
  // A function's `length` doesn't count a parameter with a default value.
  const otherwise = `If this object is its input, call ${transaction}(input, {})`
  refuse(`${text}: call ${transaction}(undefined, { idempotencyKey }). ${otherwise}`)
}

/** @throws RaftError RAFT_INVALID_OPTION, RAFT_TOO_LARGE */
export function encodeArguments(transaction: string, given: unknown, key: unknown, maxBytes: number): CallArguments {
  const input = encodeInput(transaction, given)
  if (key !== undefined) checkKey(key)
  const names = key === undefined ? transaction : JSON.stringify([transaction, key])
  const bytes = excessBytesOf(names + input, maxBytes - REQUEST_OVERHEAD_LENGTH)
  if (bytes !== null) {
    const text = `the input of ${transaction} takes ${bytes + REQUEST_OVERHEAD_LENGTH} bytes, and ${sizeLimitText(maxBytes)}`
    throw new RaftError('RAFT_TOO_LARGE', `${text}: split it into several calls`)
  }
  if (key === undefined) return { transaction, input, key: null, fingerprint: '' }
  return { transaction, input, key, fingerprint: fingerprintOf(transaction, given) }
}

/** @throws RaftError RAFT_INVALID_OPTION */
export function encodeInput(transaction: string, input: unknown): string {
  try {
    return encodeValue(input)
  } catch (error) {
    const text = `the input of ${transaction} is refused: ${textOf(error)}`
    throw new RaftError('RAFT_INVALID_OPTION', text, { cause: error })
  }
}

function checkKey(key: unknown): asserts key is string {
  if (typeof key === 'string' && key.length > 0 && key.length <= MAX_KEY_LENGTH) return
  const what = typeof key === 'string' ? `has ${key.length} characters` : `is ${kindOf(key)}`
  refuse(`idempotencyKey ${what}: use a string of 1 to ${MAX_KEY_LENGTH} characters, such as a UUID`)
}
