// msgpackr decodes long strings with a default `TextDecoder`, which drops one leading U+FEFF. Logs must replay alike in
// every release, so the decoder can't be corrected. The encoder writes one more mark instead, for the decoder to drop.

/** msgpackr uses its `TextDecoder` only for strings of more bytes than this. */
export const MAX_SHORT_STRING_BYTES = 64

const MARK = 0xfeff
const encoder = new TextEncoder()

/** Returns whether `text` begins with U+FEFF and is long enough for the decoder to drop that. */
export function isMarkedText(text: string): boolean {
  if (text.charCodeAt(0) !== MARK) return false
  return text.length > MAX_SHORT_STRING_BYTES || encoder.encode(text).length > MAX_SHORT_STRING_BYTES
}
