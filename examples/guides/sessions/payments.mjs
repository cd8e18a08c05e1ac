// Applies a request once per idempotency key, with one session for each key. Each command carries a fingerprint of its
// content, to detect a key that is reused for a different request. The state machine's `apply` must return that
// fingerprint with every result, including refusals. The order of fields affects the fingerprint, so build the command
// yourself instead of passing on what a client sent. A key may have 124 bytes, because a session's id has at most 128.
import { createHash } from 'node:crypto'
import { createStateMachine, msgpackCodec, RaftError } from 'helios-raft'

export const createPayments = () =>
  createStateMachine({
    initialState: { total: 0 },
    apply: (state, { amount, fingerprint }) => ({ total: (state.total += amount), fingerprint }),
  })

/** Applies `command` once per key. After RAFT_TIMEOUT, RAFT_NO_LEADER or a crash, call it again on any node. */
export async function proposeWithKey(node, key, command) {
  if (typeof key !== 'string' || key === '') throw new TypeError('the idempotency key is missing') // HTTP 400
  const sent = createHash('sha256').update(msgpackCodec.encode(command)).digest('base64url')
  const session = await node.openSession({ id: `key:${key}`, ttlMs: 3_600_000 }).catch((cause) => {
    if (cause.code === 'RAFT_INVALID_OPTION') throw cause // HTTP 400
    // Report the outcome as unknown even if `cause` says `rejected`, because an earlier call with this key may have
    // been applied.
    throw new RaftError(cause.code, `${cause.message}; a retry must use the key ${key}`, { cause, outcome: 'unknown' })
  })
  const { result } = await session.propose({ ...command, fingerprint: sent }, { sequence: 1 })
  const { fingerprint, ...answer } = result
  if (fingerprint === sent) return answer
  throw Object.assign(new Error(`the key ${key} was used for another command`), { code: 'KEY_REUSED' }) // HTTP 422
}
