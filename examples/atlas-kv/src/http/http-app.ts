// The routes of HTTP: the data, status, probes. It knows the node only through RaftNode's public calls, shows no
// stack traces, and never uses a key as a path of a file.
import type { Context } from 'hono'
import { Hono } from 'hono'
import { formatAddress, isLoopback } from '../config/values.js'
import { addressesOf } from '../node/addresses.js'
import { ADMIN_METHODS, addAdminRoutes } from './admin-routes.js'
import type { HttpAppOptions } from './app-options.js'
import { authorize } from './authorize.js'
import { BackupRoute } from './backup-route.js'
import type { ErrorStatus, HttpErrorBody } from '../admin/http-error.js'
import { HttpError, httpErrorOf } from '../admin/http-error.js'
import { honours } from './honours.js'
import { addKvRoutes, KV_METHODS } from './kv-routes.js'
import { openApi } from './openapi.js'
import { pageRoute } from './page-route.js'
import { signedRequests } from './signed-requests.js'
import { WATCH_PARAMETERS, WatchRoute } from './watch-route.js'

const LOCAL_HOST = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])(:\d+)?$/i

export function createHttpApp(options: HttpAppOptions): Hono {
  const { node, version } = options
  const app = new Hono()
  app.onError((error, c) => answerError(c, error, options))
  app.notFound((c) => answerError(c, new HttpError(404, 'NOT_FOUND', `there is nothing at ${c.req.path}`), options))
  app.use((c, next) => {
    // Caches must revalidate every time, even where they would otherwise keep a response for a while.
    c.header('Cache-Control', 'no-cache')
    return next()
  })
  const { tracing = null } = options
  if (tracing !== null) app.use((c, next) => tracing.within(c.req.header(), next))
  app.use(signedRequests(options.access, () => node.status().id))
  app.use(async (c, next) => {
    checkOrigin(c, options)
    await authorize(c, options.access)
    await next()
  })
  app.get('/metrics', honours(), async (c) => {
    return c.body(await options.metrics.metrics(), 200, { 'Content-Type': options.metrics.contentType })
  })
  if (options.hasOnlyMetrics === true) return app
  if (options.page !== undefined) app.use('/', pageRoute(options.page))
  addKvRoutes(app, options)
  addAdminRoutes(app, options)
  const backups = new BackupRoute(options)
  app.get('/admin/backup', honours(), (c) => backups.answer(c))
  const watches = new WatchRoute(options)
  app.get('/watch', honours({ parameters: WATCH_PARAMETERS }), (c) => watches.answer(c))
  // Probes take any parameter: a monitor that adds one to get past caches must not call the node dead.
  app.get('/healthz', (c) => {
    // A node that is restoring its state hasn't started yet: restarting it for that reason would keep it from ever finishing.
    const alive = node.status().role !== 'failed'
    return c.json({ status: alive ? 'ok' : 'failed' }, alive ? 200 : 503)
  })
  app.get('/readyz', (c) => readiness(c, options))
  app.get('/version', (c) => c.json({ name: 'atlas-kv', version, node: process.versions.node }))
  app.get('/openapi.json', honours(), (c) => c.json(openApi(version)))
  for (const [path, methods] of ALLOWED) {
    app.all(path, (c) => {
      c.header('Allow', methods)
      throw new HttpError(405, 'METHOD_NOT_ALLOWED', `${c.req.method} is not possible here: use ${methods}`)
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
  const status = node.status()
  const body = { status: status.ready ? 'ready' : 'not ready' }
  const { role, leader, quorumOk, commitIndex, lastApplied, suffrage, explanation } = status
  const details = { id: status.id, role, suffrage, leader: leader?.id ?? null, quorumOk, commitIndex, lastApplied }
  const verbose = c.req.query('verbose') !== undefined
  if (!status.ready) c.header('Retry-After', '1')
  return c.json(verbose ? { ...body, ...details, explanation } : body, status.ready ? 200 : 503)
}

function answerError(c: Context, thrown: unknown, options: HttpAppOptions): Response {
  const error = httpErrorOf(thrown)
  if (error.code === 'INTERNAL') options.report(thrown)
  // A stranger isn't told who the members are.
  const leader = error.status === 401 ? null : options.node.leader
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
 * A web page must neither reach a local server under another name nor write to it from another origin. Where passwords
 * are needed, another name gets it nothing, because a browser keeps passwords for the name that they were given to.
 */
function checkOrigin(c: Context, { address, access }: HttpAppOptions): void {
  // A browser always sends it; HTTP/1.0 knows no such header.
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
