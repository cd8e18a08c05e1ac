// A password and its owner. The password can't be read from outside, so that no log, status or error reveals it by
// accident.
import { createHash, timingSafeEqual } from 'node:crypto'
import type { Identity, Right } from './rights.js'
import { signingKeyOf } from './signing-key.js'

export class Credential implements Identity {
  readonly name: string
  readonly right: Right
  readonly #password: string
  readonly #digest: Buffer
  #signingKey: Promise<Buffer> | null = null

  constructor(name: string, right: Right, password: string) {
    this.name = name
    this.right = right
    this.#password = password
    this.#digest = digestOf(Buffer.from(password))
  }

  /** Takes the same time for every digest. */
  hasDigest(digest: Buffer): boolean {
    return timingSafeEqual(this.#digest, digest)
  }

  /** Whether it is the same password of the same user with the same right. */
  equals(other: Credential): boolean {
    return this.name === other.name && this.right === other.right && this.hasDigest(other.#digest)
  }

  /** Whether another user has the same password, so that the password alone wouldn't identify the user. */
  collidesWith(other: Credential): boolean {
    return this.name !== other.name && this.hasDigest(other.#digest)
  }

  /** Derived on first use. */
  signingKey(): Promise<Buffer> {
    return (this.#signingKey ??= signingKeyOf(this.#password))
  }
}

/** Makes passwords of all lengths equally long. */
export function digestOf(password: Uint8Array): Buffer {
  return createHash('sha256').update(password).digest()
}
