// The text of a configuration file, in whatever encoding an editor or a shell has saved it. Lines end in \n afterwards.
import { UsageError } from './usage-error.js'

/** The replacement for bytes that aren't valid UTF-8. It is harmless in a comment. */
export const LOST_CHARACTER = '\uFFFD'

/** Throws UsageError. @param path - for messages */
export function configTextOf(bytes: Uint8Array, path: string): string {
  const encoding = encodingOf(bytes)
  if (encoding === null) throw new UsageError(`${path} is in UTF-32: save it as UTF-8`)
  // Drops a byte order mark.
  const text = new TextDecoder(encoding).decode(bytes)
  const zero = text.indexOf('\0')
  if (zero < 0) return text.replace(/\r\n?/g, '\n')
  const line = text.slice(0, zero).split('\n').length
  throw new UsageError(`${path}:${line} contains a zero byte, so it is not text: is it the right file?`)
}

/** By the byte order mark; without one, UTF-16 has a zero in every other byte of the first, plain characters. */
function encodingOf([a, b, c, d]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | null {
  if (a === undefined || b === undefined) return 'utf-8'
  if (c === 0 && d === 0) return a === 0xff || b === 0 ? null : 'utf-8'
  if (a === 0 && b === 0) return null
  if ((a === 0xff && b === 0xfe) || b === 0) return 'utf-16le'
  return (a === 0xfe && b === 0xff) || a === 0 ? 'utf-16be' : 'utf-8'
}
