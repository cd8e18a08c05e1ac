// Requests between nodes and from atlasctl are signed instead of carrying a password. An eavesdropper learns no password, can't change the
// request, and can't replay it, because it includes a single-use challenge from the target node. The answer is signed too. Everything is
// text, so that HTTP and RESP carry the same data. Pure.
import { createHash, createHmac, timingSafeEqual } from 'node:crypto'

/** The signed parts of a request. */
export interface SignedParts {
  readonly method: string
  /** With its query. */
  readonly path: string
  readonly body: Uint8Array
}

/** The proof of its sender that a request carries. */
export interface Proof {
  readonly user: string
  /** Id of the node that is asked; empty when it isn't known. */
  readonly to: string
  /** Issued by the target node. */
  readonly challenge: string
  /** Chosen by the sender, so that an old answer doesn't match. */
  readonly nonce: string
  /** Hexadecimal. */
  readonly mac: string
}

const FIELDS = ['user', 'to', 'challenge', 'nonce', 'mac'] as const
const MAC = /^[0-9a-f]{64}$/

export function signRequest(key: Buffer, parts: SignedParts, proof: Omit<Proof, 'mac'>): Proof {
  return { ...proof, mac: macOf(key, requestText(parts, proof)) }
}

export function isSignedBy(key: Buffer, parts: SignedParts, proof: Proof): boolean {
  return isSame(proof.mac, macOf(key, requestText(parts, proof)))
}

/** @param request - the signature of the request that is answered */
export function signAnswer(key: Buffer, request: string, status: number, body: Uint8Array): string {
  return macOf(key, JSON.stringify(['atlas-kv answer 1', request, status, digestOf(body)]))
}

/** Compares in constant time. */
export function isSame(mac: string, expected: string): boolean {
  return MAC.test(mac) && timingSafeEqual(Buffer.from(mac), Buffer.from(expected))
}

/** One word of text. */
export function formatProof(proof: Proof): string {
  return new URLSearchParams(FIELDS.map((name): [string, string] => [name, proof[name]])).toString()
}

/** Null if the text isn't one. */
export function parseProof(text: string): Proof | null {
  const fields = new URLSearchParams(text)
  const [user, to, challenge, nonce, mac] = FIELDS.map((name) => fields.get(name))
  if (!user || to === null || to === undefined || !challenge || !nonce || !mac) return null
  return MAC.test(mac) ? { user, to, challenge, nonce, mac } : null
}

/** As JSON, so that no two requests have the same text. */
function requestText({ method, path, body }: SignedParts, { user, to, challenge, nonce }: Omit<Proof, 'mac'>): string {
  return JSON.stringify(['atlas-kv request 1', user, to, method, path, digestOf(body), challenge, nonce])
}

function digestOf(body: Uint8Array): string {
  return createHash('sha256').update(body).digest('hex')
}

function macOf(key: Buffer, text: string): string {
  return createHmac('sha256', key).update(text).digest('hex')
}
