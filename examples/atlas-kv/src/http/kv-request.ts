// Parses a request to /kv: key, body, conditions and read options, all validated before the node sees them.
import type { LogIndex, ReadConsistency, ReadOptions } from 'helios-raft'
import { copyBytes } from '../state-machine/bytes.js'
import type { ExpiryTime, SetCommand } from '../state-machine/command.js'
import type { ByteString } from '../state-machine/byte-string.js'
import { MAX_EXPIRY_AMOUNT_MS } from '../state-machine/command.js'
import { isReadConsistency, READ_CONSISTENCY_NAMES } from '../config/read-consistency.js'
import { parseDuration } from '../config/values.js'
import { badRequest } from '../admin/http-error.js'
import { indexesOf, tagsOf } from './etag.js'

export const READ_PARAMETERS: readonly string[] = ['consistency', 'min_index', 'max_staleness']

/**
 * Limit on the arrays, objects and commas in a PUT's JSON body; a valid body needs two. Parsing millions would block
 * the node for seconds.
 */
const MAX_JSON_PARTS = 1_000
const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = Buffer.from('"\\,[{')

/** Precondition of a write. With `indexes`, the key's modification index must be one of them. */
export type WriteCondition = 'always' | 'absent' | 'present' | { readonly indexes: readonly LogIndex[] }

/** Decodes the percent-encoded key after `/kv/` into UTF-8 bytes. */
export function keyOf(path: string): { readonly key: ByteString; readonly text: string } {
  const encoded = path.slice('/kv/'.length)
  let text: string
  try {
    text = decodeURIComponent(encoded)
  } catch {
    throw badRequest('the key is not percent-encoded UTF-8: encode each byte that is not a letter or digit as %XX')
  }
  if (text === '') throw badRequest('the key is empty: PUT /kv/KEY')
  return { key: Buffer.from(text).toString('latin1'), text }
}

/** Returns whether the Content-Type means that the body is the raw value. */
export function isRawType(contentType: string): boolean {
  return /^application\/octet-stream\b/i.test(contentType)
}

/**
 * Parses the body of a PUT: raw bytes for application/octet-stream, and JSON for any other type, so that plain
 * `curl -d` works.
 * @param ttl - the `ttl` query parameter, which raw writes use
 */
export function valueOf(
  contentType: string,
  body: Uint8Array,
  ttl: string | null = null,
): Pick<SetCommand, 'value' | 'expiry'> {
  const expiry = ttl === null ? null : expiryOf(ttl)
  if (isRawType(contentType)) return { value: copyBytes(body), expiry }
  const parsed = parseJson(body)
  const unknown = Object.keys(parsed).find((name) => name !== 'value' && name !== 'ttl')
  if (unknown !== undefined) throw badRequest(`the body has an unknown field ${JSON.stringify(unknown)}`)
  if (typeof parsed['value'] !== 'string') {
    throw badRequest('the body needs "value", a string: {"value":"…","ttl":"5m"}')
  }
  const value = copyBytes(Buffer.from(parsed['value']))
  if (parsed['ttl'] === undefined) return { value, expiry }
  if (expiry !== null) throw badRequest('"ttl" is in both the URL and the body: send one of them')
  return { value, expiry: expiryOf(parsed['ttl']) }
}

function expiryOf(ttl: unknown): ExpiryTime {
  const inMs = typeof ttl === 'string' ? parseDuration(ttl) : null
  if (inMs !== null && inMs >= 1) return { inMs: Math.min(inMs, MAX_EXPIRY_AMOUNT_MS) }
  throw badRequest(`"ttl" is ${JSON.stringify(ttl)}, but a duration like "500ms" or "5m" is needed`)
}

/** Converts the If-Match and If-None-Match headers to a write condition. */
export function conditionOf(ifMatch: string | undefined, ifNoneMatch: string | undefined): WriteCondition {
  if (ifMatch !== undefined && ifNoneMatch !== undefined) {
    throw badRequest('If-Match and If-None-Match exclude each other: send one of them')
  }
  if (ifNoneMatch !== undefined) {
    if (ifNoneMatch.trim() === '*') return 'absent'
    throw badRequest('If-None-Match of a PUT can only be *')
  }
  if (ifMatch === undefined) return 'always'
  const tags = tagsOf(ifMatch)
  if (tags === null) throw badRequest('If-Match must be * or ETags as they were given, e.g. "42"')
  return tags === '*' ? 'present' : { indexes: indexesOf(tags) }
}

/** Parses `?consistency=linearizable|lease|local&min_index=N&max_staleness=1s`. */
export function readOptionsOf(query: URLSearchParams, fallback: ReadConsistency): ReadOptions {
  const consistency = query.get('consistency') ?? fallback
  if (!isReadConsistency(consistency)) {
    throw badRequest(`consistency is ${JSON.stringify(consistency)}, but it must be ${READ_CONSISTENCY_NAMES}`)
  }
  const minIndex = query.get('min_index')
  const staleness = query.get('max_staleness')
  if (staleness !== null && consistency !== 'local') {
    throw badRequest('max_staleness needs consistency=local: any other read is never stale')
  }
  const maxStalenessMs = staleness === null ? undefined : parseDuration(staleness)
  if (maxStalenessMs === null) {
    throw badRequest(`max_staleness is ${JSON.stringify(staleness)}, but a duration like 500ms or 1s is needed`)
  }
  return { consistency, maxStalenessMs, minIndex: minIndex === null ? undefined : safeInteger(minIndex, 'min_index') }
}

function safeInteger(text: string, where: string): number {
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN
  if (Number.isSafeInteger(value)) return value
  throw badRequest(`${where} is ${JSON.stringify(text)}, but an index is needed`)
}

function parseJson(body: Uint8Array): Record<string, unknown> {
  if (hasTooManyParts(body)) {
    throw badRequest(
      `the body has more than ${MAX_JSON_PARTS} parts: send {"value":"…"}, or a document of your own as application/octet-stream`,
    )
  }
  let parsed: unknown
  try {
    parsed = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body))
  } catch {
    throw badRequest('the body is not JSON: send {"value":"…"}, or raw bytes as application/octet-stream')
  }
  if (typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed)) return parsed as Record<string, unknown>
  throw badRequest('the body is not a JSON object: send {"value":"…","ttl":"5m"}')
}

function hasTooManyParts(json: Uint8Array): boolean {
  let parts = 0
  let isText = false
  for (let at = 0; at < json.length && parts <= MAX_JSON_PARTS; at++) {
    const byte = json[at]
    if (byte === QUOTE) isText = !isText
    else if (byte === BACKSLASH) at += 1
    else if (!isText && (byte === COMMA || byte === BRACKET || byte === BRACE)) parts += 1
  }
  return parts > MAX_JSON_PARTS
}
