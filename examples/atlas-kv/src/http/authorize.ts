// HTTP authentication and authorization: checks the password in `Authorization: Bearer PASSWORD` or
// `Basic name:password`, and the permission that the route requires. Routes not listed here require `admin`, and are
// closed by protected mode.
import type { HttpBindings } from '@hono/node-server'
import { getConnInfo } from '@hono/node-server/conninfo'
import type { Context } from 'hono'
import type { Access } from '../access/access.js'
import { type Identity, may, type Right } from '../access/rights.js'
import { HttpError } from '../admin/http-error.js'
import { PROTECTED_MODE, protectedModeRefusal } from '../net/protected-mode.js'
import type { HttpAppOptions } from './app-options.js'
import { wantsPage } from './page-route.js'
import { signerOf } from './signed-requests.js'

const CHALLENGES = ['Basic realm="atlas-kv", charset="UTF-8"', 'Bearer realm="atlas-kv"']
const PROBES = ['/healthz', '/readyz', '/version']
const READABLE = ['/watch', '/admin/status', '/admin/nodes', '/metrics', '/openapi.json']

const clients = new WeakMap<Context, Identity>()

/** Returns the identity of the request's client; null before authentication and for public routes. */
export function clientOf(c: Context): Identity | null {
  return clients.get(c) ?? null
}

/** Throws an HttpError with status 403 if protected mode refuses the request. Probes and metrics stay open. */
export function checkProtectedMode(c: Context, { access, faults }: HttpAppOptions): void {
  if (!access.isLoopbackOnly || PROBES.includes(c.req.path) || c.req.path === '/metrics') return
  const refusal = protectedModeRefusal((c.env as HttpBindings).incoming.socket, faults)
  if (refusal !== null) throw new HttpError(403, PROTECTED_MODE, refusal)
}

/**
 * Authorizes a request. Rejects with an HttpError: 401 for a missing or wrong password, 403 for insufficient
 * permissions.
 */
export async function authorize(c: Context, access: Access): Promise<void> {
  const needed = requiredRight(c)
  if (needed === null) return
  const identity = access.guest ?? signerOf(c) ?? (await identityOf(c, access))
  clients.set(c, identity)
  if (may(identity, needed)) return
  throw new HttpError(
    403,
    'FORBIDDEN',
    `this needs the right ${needed}, and ${identity.name} has the right ${identity.right}`,
  )
}

/** Returns the required permission, or null for a public route. Uses the same path as the router. */
function requiredRight(c: Context): Right | null {
  const { method, path } = c.req
  const isRead = method === 'GET' || method === 'HEAD'
  if (wantsPage(c)) return 'read'
  if (PROBES.includes(path)) return c.req.query('verbose') === undefined ? null : 'read'
  if (path === '/kv' || path.startsWith('/kv/')) return isRead ? 'read' : 'write'
  if (isRead && READABLE.includes(path)) return 'read'
  return 'admin'
}

async function identityOf(c: Context, access: Access): Promise<Identity> {
  const shown = parseAuthorization(c.req.header('Authorization') ?? '')
  if (shown === null) throw challenge(c, 'a password is needed: send it as "Authorization: Bearer PASSWORD"')
  const answer = access.logIn({ address: addressOf(c), ...shown })
  if (!('refused' in answer)) return answer
  if (answer.refused === 'crowded') {
    throw new HttpError(429, 'TOO_MANY_PASSWORDS', 'too many wrong passwords from your address: try again in a second')
  }
  await answer.delay
  throw challenge(c, 'the password is wrong')
}

function challenge(c: Context, message: string): HttpError {
  for (const text of CHALLENGES) c.header('WWW-Authenticate', text, { append: true })
  return new HttpError(401, 'UNAUTHORIZED', message)
}

/** Parses an Authorization header. Returns null if it contains no credentials. */
function parseAuthorization(header: string): { readonly name: string | null; readonly password: Buffer } | null {
  const [, scheme = '', text = ''] = /^(bearer|basic) +(.+)$/i.exec(header) ?? []
  if (text === '') return null
  // Node decodes headers as Latin-1, one character per byte.
  if (scheme.toLowerCase() === 'bearer') return { name: null, password: Buffer.from(text, 'latin1') }
  const pair = Buffer.from(text, 'base64')
  const colon = pair.indexOf(':')
  if (colon < 0) return null
  // `curl -u :password` sends an empty user name.
  return { name: colon === 0 ? null : pair.toString('latin1', 0, colon), password: pair.subarray(colon + 1) }
}

function addressOf(c: Context): string {
  return getConnInfo(c).remote.address ?? ''
}
