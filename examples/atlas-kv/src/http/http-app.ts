// The HTTP routes: data, status and health probes. They use only RaftNode's public methods, never expose stack traces,
// and never use a key as a file path.
import type { Context } from 'hono'
import { Hono } from 'hono'
import { formatAddress, isLoopback } from '../config/values.js'
import { PROTECTED_MODE } from '../net/protected-mode.js'
import { addressesOf } from '../node/addresses.js'
import { ADMIN_METHODS, addAdminRoutes } from './admin-routes.js'
import type { HttpAppOptions } from './app-options.js'
import { authorize, checkProtectedMode } from './authorize.js'
import { BackupRoute } from './backup-route.js'
import type { ErrorStatus, HttpErrorBody } from '../admin/http-error.js'
import { HttpError, httpErrorOf } from '../admin/http-error.js'
import { withAtlasDiskAdvice } from '../log/disk-advice.js'
import { allowOnly } from './allow-only.js'
import { addKvRoutes, KV_METHODS } from './kv-routes.js'
import { openApi } from './openapi.js'
import { pageRoute } from './page-route.js'
import { signedRequests } from './signed-requests.js'
import { WATCH_PARAMETERS, WatchRoute } from './watch-route.js'

const LOCAL_HOST = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])(:\d+)?$/i

export function createHttpApp(options: HttpAppOptions): Hono {
  const { node, version } = options
  const app = new Hono()
  app.onError((error, c) => errorResponse(c, error, options))
  app.notFound((c) => errorResponse(c, new HttpError(404, 'NOT_FOUND', `there is nothing at ${c.req.path}`), options))
  app.use((c, next) => {
    // Make caches revalidate every time, instead of caching heuristically.
    c.header('Cache-Control', 'no-cache')
    return next()
  })
  const { tracing = null } = options
  if (tracing !== null) app.use((c, next) => tracing.within(c.req.header(), next))
  app.use(signedRequests(options.access, () => node.status().id))
  app.use(async (c, next) => {
    checkProtectedMode(c, options)
    checkOrigin(c, options)
    await authorize(c, options.access)
    await next()
  })
  app.get('/metrics', allowOnly(), async (c) => {
    return c.body(await options.metrics.metrics(), 200, { 'Content-Type': options.metrics.contentType })
  })
  if (options.hasOnlyMetrics === true) return app
  if (options.page !== undefined) app.use('/', pageRoute(options.page))
  addKvRoutes(app, options)
  addAdminRoutes(app, options)
  const backups = new BackupRoute(options)
  app.get('/admin/backup', allowOnly(), (c) => backups.handle(c))
  const watches = new WatchRoute(options)
  app.get('/watch', allowOnly({ parameters: WATCH_PARAMETERS }), (c) => watches.handle(c))
  // Probes accept any query parameter, so that a monitor that adds a cache buster doesn't mark the node as down.
  app.get('/healthz', (c) => {
    // A node that is still restoring its state counts as alive. Otherwise a liveness probe would keep restarting it
    // before it finishes.
    const alive = node.status().role !== 'failed'
    return c.json({ status: alive ? 'ok' : 'failed' }, alive ? 200 : 503)
  })
  app.get('/readyz', (c) => readiness(c, options))
  app.get('/version', (c) => c.json({ name: 'atlas-kv', version, node: process.versions.node }))
  app.get('/openapi.json', allowOnly(), (c) => c.json(openApi(version)))
  for (const [path, methods] of ALLOWED) {
    app.all(path, (c) => {
      c.header('Allow', methods)
      throw new HttpError(405, 'METHOD_NOT_ALLOWED', `${c.req.method} is not allowed here: use ${methods}`)
    })
  }
  return app
}

const ALLOWED: readonly (readonly [path: string, methods: string])[] = [
  ...KV_METHODS,
  ...ADMIN_METHODS,
  ['/admin/backup', 'GET'],
  ['/watch', 'GET'],
  ['/healthz', 'GET, HEAD'],
  ['/readyz', 'GET, HEAD'],
  ['/version', 'GET, HEAD'],
  ['/metrics', 'GET, HEAD'],
  ['/openapi.json', 'GET, HEAD'],
]

function readiness(c: Context, { node }: HttpAppOptions): Response {
  const status = withAtlasDiskAdvice(node.status())
  const body = { status: status.ready ? 'ready' : 'not ready' }
  const { role, leader, quorumOk, commitIndex, lastApplied, suffrage, explanation } = status
  const details = { id: status.id, role, suffrage, leader: leader?.id ?? null, quorumOk, commitIndex, lastApplied }
  const verbose = c.req.query('verbose') !== undefined
  if (!status.ready) c.header('Retry-After', '1')
  return c.json(verbose ? { ...body, ...details, explanation } : body, status.ready ? 200 : 503)
}

function errorResponse(c: Context, thrown: unknown, options: HttpAppOptions): Response {
  const error = httpErrorOf(thrown)
  if (error.code === 'INTERNAL') options.report(thrown)
  // Don't reveal the leader to an unauthenticated client.
  const leader = error.status === 401 || error.code === PROTECTED_MODE ? null : options.node.leader
  const { http } = addressesOf(leader)
  const body: HttpErrorBody = {
    error: {
      code: error.code,
      message: error.message,
      outcome: error.outcome,
      leader: leader === null ? null : { id: leader.id, http: http === '' ? null : http },
    },
  }
  const retryable: readonly ErrorStatus[] = [429, 503]
  if (retryable.includes(error.status)) c.header('Retry-After', '1')
  return c.json(body, error.status)
}

/**
 * Blocks DNS rebinding against a loopback server, and cross-origin requests from web pages. The Host check is skipped
 * if a password is required, because a browser sends credentials only to the host they were entered for.
 */
function checkOrigin(c: Context, { address, access }: HttpAppOptions): void {
  // Browsers always send Host, but HTTP/1.0 clients may omit it.
  const host = c.req.header('Host')
  if (host !== undefined && access.guest !== null && isLoopback(address) && !LOCAL_HOST.test(host)) {
    throw new HttpError(
      403,
      'FORBIDDEN',
      `this server listens on ${formatAddress(address)} and answers to that name only`,
    )
  }
  const origin = c.req.header('Origin')
  if (origin !== undefined && origin.replace(/^https?:\/\//, '') !== host) {
    throw new HttpError(403, 'FORBIDDEN', 'requests from pages of another origin are refused')
  }
}
