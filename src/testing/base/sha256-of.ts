// Hashes bytes that are all in memory, which only tests have: a node hashes a snapshot as it streams.
import { Sha256 } from '../../codec/sha256.js'

/** Returns the 32-byte SHA-256 digest of `bytes`. */
export function sha256(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return new Sha256().update(bytes).digest()
}
