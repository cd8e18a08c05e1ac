// The /kv routes. Every value that is read, and every write, reports the log index that If-Match and If-None-Match
// compare against.
import type { LogIndex } from 'helios-raft'
import type { Context, Hono } from 'hono'
import { badRequest, HttpError } from '../admin/http-error.js'
import type { ByteString } from '../state-machine/byte-string.js'
import { commandSize } from '../state-machine/command-codec.js'
import { type DeleteCommand, isFailure, type SetCommand, type SetCondition } from '../state-machine/command.js'
import { valueBytes } from '../state-machine/stored-value.js'
import { prefersRaw } from './accept.js'
import type { HttpAppOptions } from './app-options.js'
import { etagOf, names } from './etag.js'
import { allowOnly } from './allow-only.js'
import { idempotencyKeyOf, write } from './idempotent-write.js'
import { LIST_PARAMETERS, listKeys } from './key-list.js'
import { valueJson } from './kv-json.js'
import {
  conditionOf,
  isRawType,
  keyOf,
  READ_PARAMETERS,
  readOptionsOf,
  valueOf,
  type WriteCondition,
} from './kv-request.js'
import { OrderedKeys } from './ordered-keys.js'
import { BodyBudget, bodyOf } from './request-body.js'
import { readShared } from '../state-machine/read-shared.js'

/** A key is the whole rest of the path. Unlike a dot, `[^]` also matches a line break. */
const KEY_PATH = '/kv/:key{[^]+}'

/** Worst-case JSON expansion: an escaped byte takes six characters. */
const JSON_GROWTH = 6

const NO_MEMORY = 'the data has reached the memory limit of a member (maxmemory): delete keys, or give all members more'

/** Registers the /kv routes. */
export function addKvRoutes(app: Hono, options: HttpAppOptions): void {
  const ofList = allowOnly({ parameters: [...LIST_PARAMETERS, ...READ_PARAMETERS] })
  const ofGet = allowOnly({ parameters: READ_PARAMETERS, conditions: ['If-Match'] })
  const ofPut = allowOnly({ parameters: ['ttl'], conditions: ['If-Match', 'If-None-Match', 'Idempotency-Key'] })
  const ofDelete = allowOnly({ conditions: ['If-Match', 'Idempotency-Key'] })
  const bodies = new BodyBudget()
  const orderedKeys = new OrderedKeys()
  app.get('/kv', ofList, (c) => listKeys(c, options, orderedKeys))
  app.get(KEY_PATH, ofGet, (c) => getKey(c, options))
  app.put(KEY_PATH, ofPut, (c) => bodies.during((take) => putKey(c, options, take)))
  app.delete(KEY_PATH, ofDelete, (c) => deleteKey(c, options))
}

/** Allowed methods by path, for the `Allow` header of a 405 response. */
export const KV_METHODS: readonly (readonly [path: string, methods: string])[] = [
  ['/kv', 'GET, HEAD'],
  [KEY_PATH, 'GET, HEAD, PUT, DELETE'],
]

async function putKey(c: Context, options: HttpAppOptions, take: (bytes: number) => void): Promise<Response> {
  const { commandBytes } = options
  requireLeader(options)
  const { key, text } = keyOf(c.req.path)
  const idempotencyKey = idempotencyKeyOf(c.req.header('Idempotency-Key'))
  const wanted = conditionOf(c.req.header('If-Match'), c.req.header('If-None-Match'))
  const type = c.req.header('Content-Type') ?? ''
  const isRaw = isRawType(type)
  const limit = { maxBytes: (isRaw ? 1 : JSON_GROWTH) * commandBytes, refuse: () => refuseSize(commandBytes), take }
  const body = await bodyOf(c, limit)
  const { value, expiry } = valueOf(type, body, c.req.query('ttl') ?? null)
  const condition = await resolveCondition(wanted, { key, idempotencyKey }, options)
  const returnPrevious = condition === 'always'
  const command: SetCommand = { type: 'set', key, value, condition, expiry, returnPrevious }
  if (commandSize(command) > commandBytes) refuseSize(commandBytes)
  if (options.writer.room.isFull) throw new HttpError(507, 'OUT_OF_MEMORY', NO_MEMORY)
  const { index, result } = await write(options, command, idempotencyKey)
  if (isFailure(result)) throw new HttpError(400, 'BAD_REQUEST', `the write was refused: ${result.failure}`)
  if (!returnPrevious && result === null) throw preconditionFailed()
  const created = returnPrevious ? result === null : condition === 'absent'
  // An ETag on a PUT promises that GET returns the same bytes (RFC 9110, 9.3.4). That is false for JSON, which gains
  // extra fields.
  if (isRaw) c.header('ETag', etagOf(index, true))
  c.header('X-Raft-Index', String(index))
  return c.json({ key: text, index, created }, created ? 201 : 200)
}

async function getKey(c: Context, options: HttpAppOptions): Promise<Response> {
  const { key, text } = keyOf(c.req.path)
  const readOptions = readOptionsOf(new URL(c.req.url).searchParams, options.readConsistency)
  const wanted = conditionOf(c.req.header('If-Match'), undefined)
  const read = await readShared(options.node, () => options.machine.state.get(key), readOptions)
  const entry = read.value
  c.header('X-Raft-Index', String(read.index))
  if (entry === null) throw new HttpError(404, 'NOT_FOUND', 'there is no such key')
  const isRaw = prefersRaw(c.req.header('Accept'))
  const etag = etagOf(entry.index, isRaw)
  c.header('ETag', etag)
  c.header('Vary', 'Accept')
  if (typeof wanted === 'object' && !wanted.indexes.includes(entry.index)) throw preconditionFailed()
  if (names(c.req.header('If-None-Match') ?? '', etag)) return c.body(null, 304)
  const isHead = c.req.method === 'HEAD'
  await options.makeRoom?.(isHead ? 0 : entry.value.length)
  const body = isRaw
    ? Buffer.from(valueBytes(entry.value))
    : Buffer.from(JSON.stringify({ key: text, ...valueJson(entry) }))
  c.header('Content-Type', isRaw ? 'application/octet-stream' : 'application/json')
  // Set explicitly, so that HEAD responses include it too.
  c.header('Content-Length', String(body.length))
  return c.body(body)
}

async function deleteKey(c: Context, options: HttpAppOptions): Promise<Response> {
  requireLeader(options)
  const { key } = keyOf(c.req.path)
  const idempotencyKey = idempotencyKeyOf(c.req.header('Idempotency-Key'))
  const wanted = conditionOf(c.req.header('If-Match'), undefined)
  const condition = await resolveCondition(wanted, { key, idempotencyKey }, options)
  const { index, result } = await write(options, deleteCommand(key, condition), idempotencyKey)
  c.header('X-Raft-Index', String(index))
  if (condition !== 'always' && result === null) throw preconditionFailed()
  return c.json({ deleted: result !== 0 })
}

/**
 * Rejects a write on a non-leader if --follower-writes is `reject`. Like every error, the response names the leader.
 * @throws HttpError 503
 */
function requireLeader({ followerWrites, node }: HttpAppOptions): void {
  if (followerWrites !== 'reject' || node.isLeader) return
  const where = node.leader === null ? 'the leader, when there is one' : `'${node.leader.id}'`
  throw new HttpError(
    503,
    'RAFT_NOT_LEADER',
    `this node is not the leader and does not forward writes (--follower-writes reject): write to ${where}`,
  )
}

/**
 * Builds the command for a DELETE. A conditional delete is a SET with an expiry in the past, which removes the key.
 * Every state machine release applies that identically, with or without an Idempotency-Key.
 */
function deleteCommand(key: ByteString, condition: SetCondition): SetCommand | DeleteCommand {
  if (condition === 'always') return { type: 'delete', keys: [key] }
  return { type: 'set', key, value: new Uint8Array(), condition, expiry: { atMs: 0 }, returnPrevious: false }
}

/**
 * Reduces a write condition to the single index that a log command can carry. Given several ETags, picks the key's
 * current index; a request cannot name a future index.
 * @throws HttpError 412
 */
async function resolveCondition(
  condition: WriteCondition,
  { key, idempotencyKey }: { readonly key: ByteString; readonly idempotencyKey: string | undefined },
  { node, machine }: HttpAppOptions,
): Promise<SetCondition> {
  if (typeof condition === 'string') return condition
  const { indexes } = condition
  const [first] = indexes
  if (first === undefined) throw preconditionFailed()
  if (indexes.length === 1) return { index: first }
  if (idempotencyKey !== undefined) {
    throw badRequest('If-Match with an Idempotency-Key can have only one ETag: a repeated request must mean the same')
  }
  const read = await node.read((): LogIndex => machine.state.get(key)?.index ?? 0, { consistency: 'linearizable' })
  if (!indexes.includes(read.value)) throw preconditionFailed()
  return { index: read.value }
}

function preconditionFailed(): HttpError {
  return new HttpError(412, 'PRECONDITION_FAILED', 'the key does not meet If-Match or If-None-Match')
}

function refuseSize(limit: number): never {
  throw new HttpError(413, 'RAFT_TOO_LARGE', `key and value are larger than the limit of ${limit} bytes`)
}
