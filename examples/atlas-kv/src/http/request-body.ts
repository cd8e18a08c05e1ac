// The body of a request, up to a limit. hono's own limit makes a new Request if the length is unknown, as for `curl -X
// POST` without a body or with a stream. That fails, because Node's Request can't be made from the server's.
import type { Context } from 'hono'
import { badRequest, HttpError } from '../admin/http-error.js'

interface BodyLimit {
  readonly maxBytes: number
  /** Throws the error response for a larger body. */
  readonly refuse: () => never
  /** Called with a byte count before the bytes are kept; may throw the error response. */
  readonly take?: (bytes: number) => void
}

/** Total for all bodies being read or processed. The same limit as for RESP clients. */
const BODIES_BYTES = 512 * 1024 * 1024
/** Never refused, so that large writes don't keep out the usual ones. The limit of connections bounds them. */
const SMALL_BYTES = 64 * 1024

/** The memory that the bodies of all requests share. */
export class BodyRoom {
  #heldBytes = 0

  /** The bytes that `work` takes are held until it ends. `take` throws HttpError 429 if they don't fit. */
  async during<T>(work: (take: (bytes: number) => void) => Promise<T>): Promise<T> {
    let ownBytes = 0
    try {
      return await work((bytes) => {
        if (ownBytes + bytes > SMALL_BYTES && this.#heldBytes + bytes > BODIES_BYTES)
          throw new HttpError(
            429,
            'RAFT_OVERLOADED',
            'too many large requests are under way: send this one again later',
          )
        ownBytes += bytes
        this.#heldBytes += bytes
      })
    } finally {
      this.#heldBytes -= ownBytes
    }
  }
}

/** A client that disconnects midway is not a server error. */
export async function bodyOf(c: Context, limit: BodyLimit): Promise<Uint8Array> {
  try {
    return await read(c, limit)
  } catch (error) {
    throw error instanceof HttpError ? error : badRequest('the request ended before its body was whole')
  }
}

async function read(c: Context, { maxBytes, refuse, take }: BodyLimit): Promise<Uint8Array> {
  const length = c.req.header('transfer-encoding') === undefined ? c.req.header('content-length') : undefined
  if (length !== undefined) {
    // The HTTP parser reads no more than the header says.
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
