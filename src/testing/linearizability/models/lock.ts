// One lock with fencing tokens: `acquire` and `release`. Initially free; tokens are numbers above 0.
import type { LinearizabilityModel } from '../model.js'

/** Input of `models.lock`. */
export interface LockInput {
  /** Whether the lock is acquired or released. */
  readonly op: 'acquire' | 'release'
  /** The client that acquires or releases the lock. */
  readonly owner: string
}

/** Output of an operation on `models.lock`. */
export interface LockOutput {
  /** Whether the operation succeeded. */
  readonly ok: boolean
  /** The token of a successful `acquire`. Ignored otherwise. */
  readonly token: number
}

interface LockState {
  readonly holder: string | null
  /** The greatest token that is known to have been issued. */
  readonly token: number
  /**
   * Whether an acquire with an unknown outcome took the lock. Its token is greater than `token`, but has not been
   * observed.
   */
  readonly isTokenUnseen: boolean
}

/**
 * | operation | when the lock is | required result |
 * |---|---|---|
 * | `acquire` | free | ok, with a token greater than all earlier ones |
 * | `acquire` | already held by this owner | ok, with its existing token |
 * | `acquire` | held by another owner | not ok |
 * | `release` | held by this owner | ok; it is free afterwards |
 * | `release` | free, or held by another owner | not ok; nothing changes |
 *
 * An operation of unknown outcome either behaved as in the table, or never happened. The token of such an acquire is
 * known only if its owner acquires again.
 */
export function lock(): LinearizabilityModel<unknown, LockInput, LockOutput> {
  const model: LinearizabilityModel<LockState, LockInput, LockOutput> = {
    init: () => ({ holder: null, token: 0, isTokenUnseen: false }),
    step: (state, input, output) => (input.op === 'acquire' ? acquire : release)(state, input.owner, output),
    equal: (a, b) => a.holder === b.holder && a.token === b.token && a.isTokenUnseen === b.isTokenUnseen,
    hash: ({ token, isTokenUnseen }) => 2 * token + (isTokenUnseen ? 1 : 0),
    effect: (_, output) => (output?.ok === false ? 'none' : 'depends'),
    describe({ op, owner }, output) {
      const answer =
        output === undefined ? 'undefined' : !output.ok ? 'refused' : op === 'acquire' ? `token ${output.token}` : 'ok'
      return `${op} by ${owner} -> ${answer}`
    },
  }
  return model as LinearizabilityModel<unknown, LockInput, LockOutput>
}

function acquire(state: LockState, owner: string, output: LockOutput | undefined): LockState | null {
  const { holder, token, isTokenUnseen } = state
  if (holder !== null && holder !== owner) return output?.ok === true ? null : state
  if (output === undefined) return holder === null ? { holder: owner, token, isTokenUnseen: true } : state
  if (!output.ok) return null
  const isRepeated = holder === owner && !isTokenUnseen
  if (isRepeated ? output.token !== token : !(output.token > token)) return null
  return isRepeated ? state : { holder: owner, token: output.token, isTokenUnseen: false }
}

function release(state: LockState, owner: string, output: LockOutput | undefined): LockState | null {
  const isHeld = state.holder === owner
  if (output !== undefined && output.ok !== isHeld) return null
  return isHeld ? { ...state, holder: null, isTokenUnseen: false } : state
}
