// Credentials as they are given by mistake in place of their file's path. Each contains `HIDDEN`.
import { inspect } from 'node:util'

export const MISPLACED_CREDENTIALS: readonly (readonly [name: string, text: string])[] = [
  ['a password', 'HIDDEN0123456789abcdef'],
  ['base64 that begins with a slash', '/HIDDEN0123456789abcdef='],
  ['base64 with slashes', 'ab/HIDDEN0123/HIDDEN456789='],
  ['a PEM key', `-----BEGIN PRIVATE KEY-----\n${'HIDDEN/abc'.repeat(6)}\n-----END PRIVATE KEY-----`],
  ['a text that is too long for a path', 'HIDDEN'.repeat(1_000)],
  ['a text with a zero byte', 'HIDDEN\0abcdef0123456789'],
]

/** Everything that a logger could print of an error: its stack, fields and causes. */
export function everythingIn(error: unknown): string {
  return inspect(error, { depth: null, showHidden: true, maxStringLength: null })
}
