// Reads a request body up to a size limit. Hono's own body limit can't be used: when the length is unknown, as with a
// stream or a bodiless `curl -X POST`, it constructs a new Request, and Node's Request can't be built from the
// server's.
import type { Context } from 'hono'
import { badRequest, HttpError } from '../admin/http-error.js'

interface BodyLimit {
  readonly maxBytes: number
  /** Throws the error response for an oversized body. */
  readonly refuse: () => never
  /** Reserves memory for the given number of bytes before they are buffered. May throw an error response. */
  readonly take?: (bytes: number) => void
}

/** Memory limit for all bodies being read or processed. Matches the limit for RESP clients. */
const BODIES_BYTES = 512 * 1024 * 1024
/**
 * Bodies up to this size are always admitted, so that large writes can't starve normal ones. The connection limit
 * bounds their total.
 */
const SMALL_BYTES = 64 * 1024

/** Memory budget shared by all request bodies. */
export class BodyBudget {
  #heldBytes = 0

  /**
   * Runs `work`, and releases the bytes it reserved when it finishes. `take` reserves bytes, and throws HttpError 429
   * if they exceed the budget.
   */
  async during<T>(work: (take: (bytes: number) => void) => Promise<T>): Promise<T> {
    let ownBytes = 0
    try {
      return await work((bytes) => {
        if (ownBytes + bytes > SMALL_BYTES && this.#heldBytes + bytes > BODIES_BYTES) {
          throw new HttpError(429, 'RAFT_OVERLOADED', 'too many large requests are in progress: retry later')
        }
        ownBytes += bytes
        this.#heldBytes += bytes
      })
    } finally {
      this.#heldBytes -= ownBytes
    }
  }
}

/** Reads the request body. A client that disconnects midway causes a 400, not a server error. */
export async function bodyOf(c: Context, limit: BodyLimit): Promise<Uint8Array> {
  try {
    return await read(c, limit)
  } catch (error) {
    throw error instanceof HttpError ? error : badRequest('the request ended before its body was complete')
  }
}

async function read(c: Context, { maxBytes, refuse, take }: BodyLimit): Promise<Uint8Array> {
  const length = c.req.header('transfer-encoding') === undefined ? c.req.header('content-length') : undefined
  if (length !== undefined) {
    // Content-Length can be trusted, because the HTTP parser never reads past it.
    if (Number(length) > maxBytes) refuse()
    take?.(Number(length))
    return new Uint8Array(await c.req.arrayBuffer())
  }
  const chunks: Uint8Array[] = []
  let sizeBytes = 0
  for await (const chunk of (c.req.raw.body ?? []) as AsyncIterable<Uint8Array>) {
    sizeBytes += chunk.byteLength
    if (sizeBytes > maxBytes) refuse()
    take?.(chunk.byteLength)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
