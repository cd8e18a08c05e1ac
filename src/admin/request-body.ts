// Reads and checks the JSON body of a call. The node checks the values; this file checks only their types.
import type { IncomingMessage } from 'node:http'
import { checkKeys, refuse } from '../base/option-checks.js'
import { after } from '../base/timers.js'
import { isBytes, kindOf } from '../base/values.js'
import { RequestError } from './http-errors.js'
import { DEFAULT_TIMEOUT_MS, MAX_TIMEOUT_MS } from './protocol.js'

const MAX_BODY_BYTES = 64 * 1024
const BODY_TIMEOUT_MS = 5_000

/** The fields of all routes. The node refuses a call that lacks its `id` or `address`. */
export interface Fields {
  readonly id: string
  readonly address: string
  readonly suffrage?: 'voter' | 'learner'
  readonly metadata?: Readonly<Record<string, string>>
  readonly force?: boolean
  readonly to?: string
  readonly compact?: boolean
}

/** The fields that aren't strings. */
const KINDS: Readonly<Record<string, string>> = {
  metadata: 'an object',
  force: 'a boolean',
  compact: 'a boolean',
  timeoutMs: 'a number',
}

/**
 * Resolves with the bytes of the body, or with `parsed` if a body parser has consumed them.
 * @throws RequestError
 */
export async function readBody(request: IncomingMessage, parsed: unknown): Promise<unknown> {
  const tooLarge = new RequestError(413, `the body has more than ${MAX_BODY_BYTES} bytes`)
  const length = Number(request.headers['content-length'] ?? (request.headers['transfer-encoding'] ? 1 : 0))
  if (length > MAX_BODY_BYTES) throw tooLarge
  if (length === 0) return {}
  if (request.readableEnded) {
    if (parsed !== undefined) return parsed
    // Taking a lost body for an empty one would make another call than the caller's.
    throw new RequestError(500, "a body parser has consumed the body: pass the framework's request, which has it")
  }
  return new Promise((resolve, reject) => {
    const cancel = after(BODY_TIMEOUT_MS, () => {
      reject(new RequestError(408, `the body didn't arrive within ${BODY_TIMEOUT_MS} ms`))
    })
    const chunks: Buffer[] = []
    let sizeBytes = 0
    // The rest of an oversized body is read and dropped, so that its sender gets the answer instead of a reset.
    request.on('data', (chunk: Buffer) => {
      sizeBytes += chunk.length
      if (sizeBytes > MAX_BODY_BYTES) reject(tooLarge)
      else chunks.push(chunk)
    })
    request.on('end', () => resolve(Buffer.concat(chunks)))
    request.on('close', cancel)
    request.on('error', reject)
  })
}

/**
 * Parses a body, given as bytes, as text or already parsed.
 * @param names - the route's fields
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function parseBody(body: unknown, names: readonly string[]): Fields & { readonly timeoutMs: number } {
  const given = jsonOf(isBytes(body) ? new TextDecoder().decode(body) : body) as object
  checkKeys(given, [...names, 'timeoutMs'], 'field')
  for (const [name, value] of Object.entries(given)) {
    const kind = KINDS[name] ?? 'a string'
    if (kindOf(value) !== kind) refuse(`${name} is ${kindOf(value)}: use ${kind}`)
  }
  const fields = { timeoutMs: DEFAULT_TIMEOUT_MS, ...(given as Fields) }
  if (fields.timeoutMs < 1 || fields.timeoutMs > MAX_TIMEOUT_MS) refuse(`use a timeoutMs from 1 to ${MAX_TIMEOUT_MS}`)
  return fields
}

function jsonOf(body: unknown): unknown {
  try {
    return typeof body === 'string' ? JSON.parse(body || '{}') : body
  } catch {
    // The parser's own message quotes the body.
    return refuse('the body is not valid JSON')
  }
}
