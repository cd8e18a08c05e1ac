// The hash that clients use to identify a script.
import { createHash } from 'node:crypto'

/** Returns the SHA-1 digest in lowercase hex. */
export function sha1(text: Uint8Array): string {
  return createHash('sha1').update(text).digest('hex')
}
