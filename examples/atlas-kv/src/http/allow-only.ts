// Rejects query parameters and conditional headers that a route doesn't support. Silently ignoring them would mislead
// the client, and a write that ignores its condition could overwrite another client's change.
import type { Context, Env, Next } from 'hono'
import { badRequest } from '../admin/http-error.js'

interface AllowedInputs {
  readonly parameters?: readonly string[]
  readonly conditions?: readonly string[]
}

/**
 * Headers that a read must not ignore. Other read conditions are only caching hints, so a full response is still
 * correct.
 */
const READ_CONDITIONS = ['If-Match', 'If-Unmodified-Since']
const WRITE_CONDITIONS = [...READ_CONDITIONS, 'If-None-Match', 'Idempotency-Key', 'Content-Range']

/** Returns middleware that allows only the given query parameters and conditional headers on a route. */
export function allowOnly<Path extends string>({
  parameters = [],
  conditions = [],
}: AllowedInputs = {}): (c: Context<Env, Path>, next: Next) => Promise<void> {
  return async (c, next) => {
    const { method } = c.req
    const isRead = method === 'GET' || method === 'HEAD'
    for (const name of isRead ? READ_CONDITIONS : WRITE_CONDITIONS) {
      if (c.req.header(name) === undefined || conditions.includes(name)) continue
      throw badRequest(`${name} has no effect on this ${method}, so nothing was done: ${suggestion(conditions)}`)
    }
    const seen = new Set<string>()
    for (const name of new URL(c.req.url).searchParams.keys()) {
      const shown = JSON.stringify(name)
      if (!parameters.includes(name)) throw badRequest(`unknown query parameter ${shown}: ${suggestion(parameters)}`)
      if (seen.has(name)) throw badRequest(`the query parameter ${shown} appears twice: send it once`)
      seen.add(name)
    }
    await next()
  }
}

function suggestion(known: readonly string[]): string {
  return known.length === 0 ? 'leave it out' : `leave it out, or use ${known.join(' or ')}`
}
