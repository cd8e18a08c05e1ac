// Verifies signed requests, whichever protocol they arrived by.
import type { Access, Refusal, SigningKey } from '../access/access.js'
import { Challenges } from './challenges.js'
import { isSignedBy, type Proof, signAnswer, type SignedParts } from './signature.js'

/** Who signed a request, and how the answer is signed. */
export interface Signer extends Pick<SigningKey, 'identity'> {
  sign(status: number, body: Uint8Array): string
}

interface Letter {
  /** Of the client, without port. */
  readonly address: string
  readonly parts: SignedParts
  readonly proof: Proof
}

/** `stale`: its challenge isn't valid here, or has expired. `astray`: it is meant for another node. */
export type Judgement = Signer | Refusal | { readonly refused: 'stale' | 'astray' }

export class Gatekeeper {
  readonly #access: Access
  readonly #id: () => string
  readonly #challenges: Challenges

  /** @param id - of this node */
  constructor(access: Access, id: () => string, challenges: Challenges = new Challenges()) {
    this.#access = access
    this.#id = id
    this.#challenges = challenges
  }

  /** Null where no password is needed, so that nothing is signed. */
  challenge(): string | null {
    return this.#access.guest === null ? this.#challenges.issue() : null
  }

  async judge({ address, parts, proof }: Letter): Promise<Judgement> {
    if (proof.to !== '' && proof.to !== this.#id()) return { refused: 'astray' }
    if (!this.#challenges.isGood(proof.challenge)) return { refused: 'stale' }
    const { user, mac, challenge } = proof
    const found = await this.#access.recognize({ address, name: user, signature: mac }, (key) =>
      isSignedBy(key, parts, proof),
    )
    if ('refused' in found) return found
    // The same request may have been verified in the meantime.
    if (!this.#challenges.isGood(challenge) || !this.#challenges.use(challenge)) return { refused: 'stale' }
    return { identity: found.identity, sign: (status, body) => signAnswer(found.key, mac, status, body) }
  }
}
