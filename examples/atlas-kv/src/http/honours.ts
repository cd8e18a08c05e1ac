// Rejects query parameters and conditional headers that a route doesn't support. Silently ignoring them would mislead
// the client, and a write that ignores its condition could overwrite another client's change.
import type { Context, Env, Next } from 'hono'
import { badRequest } from '../admin/http-error.js'

interface Honoured {
  readonly parameters?: readonly string[]
  readonly conditions?: readonly string[]
}

/**
 * Headers that a read must not ignore. Other read conditions are only caching hints, so a full response is still
 * correct.
 */
const OF_READS = ['If-Match', 'If-Unmodified-Since']
const OF_WRITES = [...OF_READS, 'If-None-Match', 'Idempotency-Key', 'Content-Range']

/** Returns middleware that allows only the given query parameters and conditional headers on a route. */
export function honours<Path extends string>({
  parameters = [],
  conditions = [],
}: Honoured = {}): (c: Context<Env, Path>, next: Next) => Promise<void> {
  return async (c, next) => {
    const { method } = c.req
    const isRead = method === 'GET' || method === 'HEAD'
    for (const name of isRead ? OF_READS : OF_WRITES) {
      if (c.req.header(name) === undefined || conditions.includes(name)) continue
      throw badRequest(`${name} has no effect on this ${method}, so nothing was done: ${wayOut(conditions)}`)
    }
    const seen = new Set<string>()
    for (const name of new URL(c.req.url).searchParams.keys()) {
      const shown = JSON.stringify(name)
      if (!parameters.includes(name)) throw badRequest(`unknown query parameter ${shown}: ${wayOut(parameters)}`)
      if (seen.has(name)) throw badRequest(`the query parameter ${shown} is there twice: send it once`)
      seen.add(name)
    }
    await next()
  }
}

function wayOut(known: readonly string[]): string {
  return known.length === 0 ? 'leave it out' : `leave it out, or use ${known.join(' or ')}`
}
