// Decodes a configuration file from whichever encoding an editor or shell saved it in, and normalizes line endings to
// \n.
import { UsageError } from './usage-error.js'

/** The replacement for bytes that aren't valid UTF-8. It is harmless in a comment. */
export const REPLACEMENT_CHARACTER = '\uFFFD'

/**
 * Decodes the file's bytes. Throws UsageError.
 * @param path - used in error messages
 */
export function configTextOf(bytes: Uint8Array, path: string): string {
  const encoding = encodingOf(bytes)
  if (encoding === null) throw new UsageError(`${path} is in UTF-32: save it as UTF-8`)
  // TextDecoder strips a byte order mark.
  const text = new TextDecoder(encoding).decode(bytes)
  const zero = text.indexOf('\0')
  if (zero < 0) return text.replace(/\r\n?/g, '\n')
  const line = text.slice(0, zero).split('\n').length
  throw new UsageError(`${path}:${line} contains a zero byte, so it is not text: is it the right file?`)
}

/**
 * Detects the encoding from the byte order mark. Without one, UTF-16 is recognized by the zero bytes in its leading
 * ASCII characters.
 */
function encodingOf([a, b, c, d]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | null {
  if (a === undefined || b === undefined) return 'utf-8'
  if (c === 0 && d === 0) return a === 0xff || b === 0 ? null : 'utf-8'
  if (a === 0 && b === 0) return null
  if ((a === 0xff && b === 0xfe) || b === 0) return 'utf-16le'
  return (a === 0xfe && b === 0xff) || a === 0 ? 'utf-16be' : 'utf-8'
}
