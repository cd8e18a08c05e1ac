// msgpackr decodes long strings with a default `TextDecoder`, which drops one leading U+FEFF (byte order mark). The
// decoder can't be fixed, because logs must replay identically in every release. So the encoder writes an extra mark
// for it to drop.

/** msgpackr uses its `TextDecoder` only for strings of more bytes than this. */
export const MAX_SHORT_STRING_BYTES = 64

const MARK = 0xfeff
const encoder = new TextEncoder()

/** Returns whether `text` begins with U+FEFF and is long enough that msgpackr's decoder would drop that character. */
export function isMarkedText(text: string): boolean {
  if (text.charCodeAt(0) !== MARK) return false
  return text.length > MAX_SHORT_STRING_BYTES || encoder.encode(text).length > MAX_SHORT_STRING_BYTES
}
