// Reads the text of credentials: decodes it, and tells secrets from comments and unfilled placeholders. The transport,
// the admin handler and Atlas KV all use it. Atlas KV's package has a copy of the compiled file, so it must import
// nothing from the library. No message includes a line's text.
import { isUtf8 } from 'node:buffer'
import { stripVTControlCharacters } from 'node:util'

/** A line that is neither blank nor a comment. */
export interface CredentialLine {
  /** Counts from 1, and includes the skipped lines. */
  readonly number: number
  /** Not trimmed. */
  readonly text: string
}

/** In Windows PowerShell, `>` writes UTF-16. The parentheses read the whole file before it is overwritten. */
export const SAVE_AS_UTF8: string =
  'save it as UTF-8 (in Windows PowerShell: (Get-Content FILE) | Set-Content -Encoding utf8 FILE)'

/** Follows the name of a source that `textIn` rejects. */
export const NOT_UTF8: string = `is not UTF-8 text: ${SAVE_AS_UTF8}`

/** Replaces `NOT_UTF8` for a certificate or key, because saving DER as text would destroy it. */
export const NOT_PEM: string = `is not PEM in UTF-8. If it is DER, convert it with 'openssl x509 -inform der -in FILE -out NEW' (for a key, 'openssl pkey'). If it is text, ${SAVE_AS_UTF8}`

/** A comment marker as a word of its own. Without the space it may be random: base64 can begin with `//`. */
const COMMENT = /^(#+|;|\/\/)(\s|$)/

/** Other comments, which show by a second word. They are refused instead of skipped, in case one is a passphrase. */
const OTHER_COMMENT = /^(;|\/\/|\/\*|--)\S*\s+[^\s#]/

// Random secrets contain `$`, `<`, `{` and `%` too, so brackets alone prove nothing. A placeholder also has a space,
// which no generator writes, or a name that consists of words.
const WORD = /([A-Z]+|[A-Z]?[a-z]+([A-Z][a-z]{2,})*)\d{0,3}/.source
const ONE_CASE_NAME = /[A-Z][A-Z\d]*([._-][A-Z\d]+)+|[a-z][a-z\d]*([._-][a-z\d]+)+/.source
const NAME = `(${WORD}([._-]${WORD}|[._-]\\d+)*|${ONE_CASE_NAME})`

/** Placeholders that are recognised only as the whole value. */
const WHOLE_VALUES: readonly string[] = [
  // Three or four fixed characters are too unlikely in a random secret, so any name will do.
  /\$\{[\w.-]+(:.*)?\}|\$\([\w./-]+\)|\{\{.+\}\}/.source,
  `<(${NAME}|[^\\s<>]+ [^<>]*)>`,
  `%${NAME}%`,
  `__${NAME}__`,
  /\$(env:)?([A-Z_]+|[A-Z][A-Z\d]*(_[A-Z\d]+)+|[a-z]+(_[a-z\d]+)+)/.source,
]

const PLACEHOLDERS: readonly RegExp[] = [
  // The value may be written as in an environment file: after a name, in quotes, or before a comment.
  new RegExp(`^((export )?${NAME} ?[=:] ?)?["']?(${WHOLE_VALUES.join('|')})["']?(\\s+#.*)?$`, 's'),
  // Within other text, a short name could occur by chance.
  /\$[{(]([A-Z_]{5,}|[A-Z\d_]{6,}|[a-z_.]{5,})[})]/,
  /\{\{-? [^{}]*\}\}|<%=? [^<>]*%>|\$\([a-z]+ [^()]*\)|`[a-z]+ [^`]*`/,
]

/** Decodes UTF-8, and drops a byte order mark. Returns null if the bytes are not UTF-8 text. */
export function textIn(bytes: Uint8Array): string | null {
  // UTF-16 without a byte order mark can be valid UTF-8, but has zero bytes.
  return isUtf8(bytes) && !bytes.includes(0) ? new TextDecoder().decode(bytes) : null
}

/**
 * Returns the lines of a text that has one secret per line; none if it is blank.
 * @param refuse - throws for a problem, which follows the name of the source
 */
export function secretLinesIn(text: string, refuse: (problem: string) => never): readonly CredentialLine[] {
  const lines = linesIn(text)
  if (lines.length === 0 && text.trim() !== '') refuse('has only comments (a line that begins with # is always one)')
  for (const line of lines) {
    const mistake = mistakeIn(line.text)
    if (mistake !== null) refuse(`has ${mistake} in line ${line.number}`)
  }
  return lines
}

/** Returns the lines that are neither blank nor comments. A secret that was disabled with a `#` is a comment too. */
export function linesIn(text: string): readonly CredentialLine[] {
  const isSkipped = (line: string): boolean => line === '' || line.startsWith('#') || COMMENT.test(line)
  return text
    .split(/\r\n?|\n/)
    .map((line, at) => ({ number: at + 1, text: line }))
    .filter((line) => !isSkipped(visibleText(line.text)))
}

/** Returns what a value is instead of a secret, such as "a comment", or null if it can be one. */
export function mistakeIn(value: string): string | null {
  const text = visibleText(value)
  if (text.startsWith('-----BEGIN ')) return 'the header of a PEM file'
  if (COMMENT.test(text) || OTHER_COMMENT.test(text)) return 'a comment'
  return PLACEHOLDERS.some((pattern) => pattern.test(text)) ? 'an unfilled placeholder' : null
}

/** Colour codes from a terminal, or a zero-width space from a web page, must not disguise a comment. */
function visibleText(text: string): string {
  const uncoloured = stripVTControlCharacters(text)
  return uncoloured.replace(/\p{Cf}/gu, '').trim()
}
