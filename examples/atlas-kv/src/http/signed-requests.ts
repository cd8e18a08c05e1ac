// Signed HTTP requests, an alternative to sending a password. The signature is verified before any route runs, and the
// response is signed too.
import { getConnInfo } from '@hono/node-server/conninfo'
import type { Context, Next } from 'hono'
import type { Access } from '../access/access.js'
import type { Identity } from '../access/rights.js'
import { HttpError } from '../admin/http-error.js'
import { SignatureVerifier, type Signer } from '../net/signature-verifier.js'
import { CHALLENGE_HEADER, SIGNATURE_HEADER, SIGNED } from '../net/node-client.js'
import { parseProof } from '../net/signature.js'
import { bodyOf } from './request-body.js'

/** Only admin requests are signed, and their bodies are small. */
const MAX_BODY_BYTES = 4_096

const proven = new WeakMap<Context, Identity>()

/** Returns the identity that signed the request, or null if it is unsigned. */
export function signerOf(c: Context): Identity | null {
  return proven.get(c) ?? null
}

/**
 * Returns the signature middleware, which must run before password authentication.
 * @param id - returns this node's id
 */
export function signedRequests(access: Access, id: () => string): (c: Context, next: Next) => Promise<void> {
  const verifier = new SignatureVerifier(access, id)
  return async (c, next) => {
    const [, text] = /^signed +(\S+)$/i.exec(c.req.header('Authorization') ?? '') ?? []
    const signer = text === undefined || access.guest !== null ? null : await verifySignature(c, text, verifier)
    if (signer !== null) proven.set(c, signer.identity)
    await next()
    const challenge = c.req.path === '/version' ? verifier.challenge() : null
    if (challenge !== null) c.header(CHALLENGE_HEADER, challenge)
    if (signer !== null) await sign(c, signer)
  }
}

async function verifySignature(c: Context, text: string, verifier: SignatureVerifier): Promise<Signer> {
  const proof = parseProof(text)
  if (proof === null) throw refused(`Authorization: ${SIGNED} has no signature in it`)
  const { pathname, search } = new URL(c.req.url)
  const body = await bodyOf(c, { maxBytes: MAX_BODY_BYTES, refuse: refuseSize })
  const parts = { method: c.req.method, path: `${pathname}${search}`, body }
  const result = await verifier.verify({ address: getConnInfo(c).remote.address ?? '', parts, proof })
  if (!('refused' in result)) return result
  switch (result.refused) {
    case 'wrong':
      await result.delay
      throw refused('the password is wrong, or the request was modified in transit')
    case 'crowded':
      throw new HttpError(
        429,
        'TOO_MANY_PASSWORDS',
        'too many wrong passwords from your address: try again in a second',
      )
    case 'stale':
      throw refused(
        'the signature was already used, is older than a minute, or predates a restart: sign the request again',
      )
    case 'astray':
      throw refused(`the request is for ${proof.to}, which is another node: its address has changed`)
  }
}

/** Signs a JSON response. Streamed responses are unsigned and protected only by TLS. */
async function sign(c: Context, signer: Signer): Promise<void> {
  if (!(c.res.headers.get('Content-Type') ?? '').startsWith('application/json')) return
  const body = new Uint8Array(await c.res.arrayBuffer())
  const { status, headers } = c.res
  c.res = new Response(body, { status, headers })
  c.res.headers.set(SIGNATURE_HEADER, signer.sign(status, body))
}

function refused(message: string): HttpError {
  return new HttpError(401, 'UNAUTHORIZED', message)
}

function refuseSize(): never {
  throw new HttpError(413, 'RAFT_TOO_LARGE', `a signed request is limited to ${MAX_BODY_BYTES} bytes`)
}
