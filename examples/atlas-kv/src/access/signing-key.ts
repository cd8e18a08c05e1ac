// Derives the key that signs requests between nodes from a password. The derivation is deliberately slow, because
// anyone who captures a signed request can brute-force the password offline.
import { scrypt } from 'node:crypto'

const KEY_BYTES = 32
/** Fixed salt, because a joining node shares nothing but the password with the cluster. */
const SALT = 'atlas-kv signed requests 1'
const COST = { N: 16_384, r: 8, p: 1 }

/** Derives the signing key with scrypt. Takes about 50 ms on the thread pool. */
export function signingKeyOf(password: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password, SALT, KEY_BYTES, COST, (error, key) => (error === null ? resolve(key) : reject(error)))
  })
}
