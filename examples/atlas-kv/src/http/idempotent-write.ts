// Idempotent writes, which a client can safely retry on any node. Each Idempotency-Key gets its own session, in which
// the write has sequence number 1. The session caches the first result, so no separate table is needed and the result
// survives a full cluster restart.
import { createHash } from 'node:crypto'
import { isRaftError, type LogIndex } from 'helios-raft'
import { kvCommandCodec } from '../state-machine/command-codec.js'
import { isOnceResult, type DeleteCommand, type KvResult, type SetCommand } from '../state-machine/command.js'
import type { HttpAppOptions } from './app-options.js'
import { badRequest, HttpError } from '../admin/http-error.js'

/** Session id prefix, so that an Idempotency-Key cannot collide with other sessions. */
const SESSION_PREFIX = 'http:'
/** How long an Idempotency-Key is retained after its last use. */
const KEY_TTL_MS = 24 * 60 * 60 * 1_000
/** Maximum key length, chosen so that the prefixed key fits in a session id. */
const MAX_KEY_BYTES = 100
/** Excludes spaces and commas: HTTP joins repeated headers with them, and the result must not parse as one key. */
const KEY = /^[\x21-\x2b\x2d-\x7e]+$/

/** @throws HttpError 400 */
export function idempotencyKeyOf(header: string | undefined): string | undefined {
  if (header === undefined || (header.length <= MAX_KEY_BYTES && KEY.test(header))) return header
  throw badRequest(
    `Idempotency-Key must be a single value of 1 to ${MAX_KEY_BYTES} ASCII characters without spaces or commas, such as a UUID`,
  )
}

/**
 * Performs a write. With an idempotency key it is applied once, and a retry gets the original result.
 * @throws HttpError 422, RaftError
 */
export async function write(
  { node, writer }: Pick<HttpAppOptions, 'node' | 'writer'>,
  command: SetCommand | DeleteCommand,
  key: string | undefined,
): Promise<{ readonly index: LogIndex; readonly result: KvResult }> {
  if (key === undefined) return singleResult(await writer.write([command]))
  // Hash the encoded command rather than the body, so that JSON whitespace doesn't make a retry look like a new
  // request.
  const digest = createHash('sha256').update(kvCommandCodec.encode(command)).digest()
  const { index, result } = await writer.admit([command], async () => {
    const session = await node.openSession({ id: SESSION_PREFIX + key, ttlMs: KEY_TTL_MS }).catch((error: unknown) => {
      if (isRaftError(error, 'RAFT_OVERLOADED')) writer.room.recordSessionRefusal()
      throw error
    })
    return session.propose({ type: 'once', digest, command }, { sequence: 1 })
  })
  if (isOnceResult(result) && digest.equals(result.digest)) return { index, result: result.result }
  throw new HttpError(
    422,
    'IDEMPOTENCY_KEY_REUSED',
    `this Idempotency-Key was used for another request, which was applied at index ${index}: use a new one for each request`,
  )
}

function singleResult<T>([proposed]: readonly T[]): T {
  if (proposed === undefined) throw new Error('a write came back without its result')
  return proposed
}
