// Verifies signed requests for both HTTP and RESP.
import type { Access, Refusal, SigningKey } from '../access/access.js'
import { Challenges } from './challenges.js'
import { isSignedBy, type Proof, signResponse, type SignedParts } from './signature.js'

/** The identity that signed a request, and a function to sign the response. */
export interface Signer extends Pick<SigningKey, 'identity'> {
  sign(status: number, body: Uint8Array): string
}

interface IncomingRequest {
  /** Client IP address, without the port. */
  readonly address: string
  readonly parts: SignedParts
  readonly proof: Proof
}

/**
 * Verification result. `stale`: the challenge is invalid or has expired. `astray`: the request is addressed to another
 * node.
 */
export type VerifyResult = Signer | Refusal | { readonly refused: 'stale' | 'astray' }

export class SignatureVerifier {
  readonly #access: Access
  readonly #id: () => string
  readonly #challenges: Challenges

  /** @param id - returns this node's id */
  constructor(access: Access, id: () => string, challenges: Challenges = new Challenges()) {
    this.#access = access
    this.#id = id
    this.#challenges = challenges
  }

  /** Issues a challenge, or returns null if no password is required and requests are unsigned. */
  challenge(): string | null {
    return this.#access.guest === null ? this.#challenges.issue() : null
  }

  async verify({ address, parts, proof }: IncomingRequest): Promise<VerifyResult> {
    if (proof.to !== '' && proof.to !== this.#id()) return { refused: 'astray' }
    if (!this.#challenges.isValid(proof.challenge)) return { refused: 'stale' }
    const { user, mac, challenge } = proof
    const found = await this.#access.authenticateSignature({ address, name: user, signature: mac }, (key) =>
      isSignedBy(key, parts, proof),
    )
    if ('refused' in found) return found
    // Check again, because a replay of this request may have been verified during the await.
    if (!this.#challenges.isValid(challenge) || !this.#challenges.use(challenge)) return { refused: 'stale' }
    return { identity: found.identity, sign: (status, body) => signResponse(found.key, mac, status, body) }
  }
}
