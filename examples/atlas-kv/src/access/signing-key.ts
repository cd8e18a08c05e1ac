// The key that signs requests between nodes, derived from a password. Deriving it is slow on purpose: anyone who sees a
// signed request can try passwords against it offline, and each attempt costs as much.
import { scrypt } from 'node:crypto'

const KEY_BYTES = 32
/** The same on all nodes, because they have nothing else in common when a node joins. */
const SALT = 'atlas-kv signed requests 1'
const COST = { N: 16_384, r: 8, p: 1 }

/** Takes some 50 ms of a thread. */
export function signingKeyOf(password: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password, SALT, KEY_BYTES, COST, (error, key) => (error === null ? resolve(key) : reject(error)))
  })
}
