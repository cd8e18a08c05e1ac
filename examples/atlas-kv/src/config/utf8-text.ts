// Decodes the files that an operator writes: settings, passwords, certificates and keys. They are UTF-8, and no other
// encoding is guessed.
import { isUtf8 } from 'node:buffer'

/** In Windows PowerShell, `>` writes UTF-16. The parentheses read the whole file before it is overwritten. */
const SAVE_AS_UTF8 = 'save it as UTF-8 (in Windows PowerShell: (Get-Content FILE) | Set-Content -Encoding utf8 FILE)'

/** Follows the name of a file that `textIn` rejects. */
export const NOT_UTF8: string = `is not UTF-8 text: ${SAVE_AS_UTF8}`

/** Replaces `NOT_UTF8` for a certificate or key, because saving DER as text would destroy it. */
export const NOT_PEM: string = `is not PEM in UTF-8. If it is DER, convert it with 'openssl x509 -inform der -in FILE -out NEW' (for a key, 'openssl pkey'). If it is text, ${SAVE_AS_UTF8}`

/** Decodes UTF-8, and drops a byte order mark. Returns null if the bytes are not UTF-8 text. */
export function textIn(bytes: Uint8Array): string | null {
  // UTF-16 without a byte order mark can be valid UTF-8, but has zero bytes.
  return isUtf8(bytes) && !bytes.includes(0) ? new TextDecoder().decode(bytes) : null
}
