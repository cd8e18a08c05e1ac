// Request signing. Nodes and atlasctl sign their requests instead of sending a password. An eavesdropper cannot see the
// password, modify the request, or replay it, because it includes a single-use challenge from the target node.
// Responses are signed too. All fields are text, so that HTTP and RESP can carry the same data. Pure.
import { createHash, createHmac, timingSafeEqual } from 'node:crypto'

/** The signed parts of a request. */
export interface SignedParts {
  readonly method: string
  /** Request path, including the query string. */
  readonly path: string
  readonly body: Uint8Array
}

/** The authentication fields of a signed request. */
export interface Proof {
  readonly user: string
  /** Id of the target node; empty if unknown. */
  readonly to: string
  /** Issued by the target node. */
  readonly challenge: string
  /** Chosen by the sender, so that an old response cannot be replayed. */
  readonly nonce: string
  /** The signature, hex-encoded. */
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

/**
 * Signs a response.
 * @param request - the signature of the request being answered
 */
export function signResponse(key: Buffer, request: string, status: number, body: Uint8Array): string {
  return macOf(key, JSON.stringify(['atlas-kv answer 1', request, status, digestOf(body)]))
}

/** Compares in constant time. */
export function isSame(mac: string, expected: string): boolean {
  return MAC.test(mac) && timingSafeEqual(Buffer.from(mac), Buffer.from(expected))
}

/** Serializes a proof as a single token without spaces. */
export function formatProof(proof: Proof): string {
  return new URLSearchParams(FIELDS.map((name): [string, string] => [name, proof[name]])).toString()
}

/** Parses a serialized proof. Returns null if it is malformed. */
export function parseProof(text: string): Proof | null {
  const fields = new URLSearchParams(text)
  const [user, to, challenge, nonce, mac] = FIELDS.map((name) => fields.get(name))
  if (!user || to === null || to === undefined || !challenge || !nonce || !mac) return null
  return MAC.test(mac) ? { user, to, challenge, nonce, mac } : null
}

/** Returns the text to sign. JSON encoding keeps it unambiguous, so different requests never share a text. */
function requestText({ method, path, body }: SignedParts, { user, to, challenge, nonce }: Omit<Proof, 'mac'>): string {
  return JSON.stringify(['atlas-kv request 1', user, to, method, path, digestOf(body), challenge, nonce])
}

function digestOf(body: Uint8Array): string {
  return createHash('sha256').update(body).digest('hex')
}

function macOf(key: Buffer, text: string): string {
  return createHmac('sha256', key).update(text).digest('hex')
}
