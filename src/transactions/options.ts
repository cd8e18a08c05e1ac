// Checks the options that `createStateMachine` has for transactions.
import { checkBoolean, checkCount, checkFunction, checkKeys, isOptions, refuse, show } from '../base/option-checks.js'
import { isPlainObject } from '../base/values.js'
import type { KeySettings } from './executor/batch-builder.js'
import type { Transactions, TransactionStateMachineOptions } from './types.js'

export type AnyOptions = TransactionStateMachineOptions<object, Transactions<object>, unknown, unknown>

const DEFAULT_KEYS: KeySettings = { ttlMs: 3_600_000, maxBytes: 256 * 1024 * 1024 }
/** A larger budget could hold more keys than a Map can. */
const MAX_KEY_BYTES = 2 * 1024 * 1024 * 1024

/** @throws RaftError RAFT_INVALID_OPTION */
export function checkTransactionOptions(options: AnyOptions): void {
  const { transactions, apply, since, version = 1, concurrentSnapshots } = options
  if (!isOptions(transactions) || !isPlainObject(transactions)) {
    refuse(`transactions is ${show(transactions)}: use an object of functions, such as { add(state, input) { … } }`)
  }
  for (const [name, transaction] of Object.entries(transactions)) {
    checkFunction(`transactions.${name}`, transaction, 'a function, (state, input) => result')
    if (name === 'then') refuse('a transaction is named then, so `await` would call it: rename it')
  }
  // The plain state machine gets wrappers of these, and so can't check them.
  for (const name of ['apply', 'beforePropose', 'addsData', 'digest'] as const) {
    if (options[name] !== undefined) checkFunction(name, options[name], 'a function')
  }
  if (concurrentSnapshots !== undefined) checkBoolean('concurrentSnapshots', concurrentSnapshots)
  if (apply === undefined) {
    const unused = (['beforePropose', 'addsData'] as const).find((name) => options[name] !== undefined)
    if (unused !== undefined) refuse(`${unused} is only for the commands of \`apply\`: remove it`)
  } else if (since === undefined) {
    // Batches of a version below `since` would go to `apply` as commands.
    refuse(
      '`transactions` beside `apply` need `since`: raise `version` by one, and give `since` that number. ' +
        'If transactions have run already, keep their `since`, or use `since: 1` if they had none',
    )
  }
  if (since === undefined) return
  checkCount('since', since, 1)
  if (since > version) refuse(`since is ${since}, but version is ${show(version)}: raise \`version\``)
}

/** @throws RaftError RAFT_INVALID_OPTION */
export function resolveKeySettings(given: AnyOptions['idempotencyKeys'] = {}): KeySettings {
  checkKeys(given, ['ttlMs', 'maxBytes'], 'option of idempotencyKeys')
  const { ttlMs = DEFAULT_KEYS.ttlMs, maxBytes = DEFAULT_KEYS.maxBytes } = given
  checkCount('idempotencyKeys.ttlMs', ttlMs, 1)
  checkCount('idempotencyKeys.maxBytes', maxBytes, 1)
  if (maxBytes > MAX_KEY_BYTES) refuse(`idempotencyKeys.maxBytes is ${maxBytes}: use at most ${MAX_KEY_BYTES}`)
  return { ttlMs, maxBytes }
}
