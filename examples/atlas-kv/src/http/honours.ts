// Checks a request's parameters and conditions. Any that the route doesn't honour are refused: the client would read too much into the
// answer, and a write that ignores its condition may overwrite someone else's change.
import type { Context, Env, Next } from 'hono'
import { badRequest } from '../admin/http-error.js'

interface Honoured {
  readonly parameters?: readonly string[]
  readonly conditions?: readonly string[]
}

/** Other conditions of a read only save an answer, so the whole answer is right, too. */
const OF_READS = ['If-Match', 'If-Unmodified-Since']
const OF_WRITES = [...OF_READS, 'If-None-Match', 'Idempotency-Key', 'Content-Range']

/** Middleware for one route. */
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
