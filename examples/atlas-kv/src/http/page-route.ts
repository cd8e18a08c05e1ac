// Serves the cluster's status page at `/` to browsers. Clients that don't request HTML get a 404.
import type { Context, Next } from 'hono'
import type { statusPage } from 'helios-raft/status-page'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { toAtlasTerms } from '../log/raft-log-adapter.js'
import { asksForHtml } from './accept.js'

export type Page = ReturnType<typeof statusPage>

/** Returns whether the request is for the status page. Browsers list `text/html` in Accept; API clients don't. */
export function wantsPage({ req }: Context): boolean {
  const isRead = req.method === 'GET' || req.method === 'HEAD'
  return isRead && req.path === '/' && asksForHtml(req.header('Accept'))
}

/** Returns middleware that serves the status page. */
export function pageRoute(page: Page): (c: Context, next: Next) => Promise<Response | void> {
  return async (c, next) => {
    if (!wantsPage(c)) return next()
    let body = ''
    const response = {
      statusCode: 200,
      setHeader: (name: string, value: string) => c.header(name, value),
      end: (text: string) => void (body = toAtlasTerms(text)),
    }
    await page({ method: c.req.method, headers: { accept: 'text/html' } }, response)
    return c.body(body, response.statusCode as ContentfulStatusCode)
  }
}
