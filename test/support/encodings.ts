// The ways in which shells and editors save a text that is then not UTF-8.

/** Each encoding's name, and a function that saves an ASCII text in it. */
export const OTHER_ENCODINGS: readonly (readonly [name: string, save: (text: string) => Buffer])[] = [
  ["Windows PowerShell's UTF-16", (text) => Buffer.from(`\uFEFF${text}\r\n`, 'utf16le')],
  ['UTF-16 without a byte order mark', (text) => Buffer.from(text, 'utf16le')],
  ['big-endian UTF-16', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  // Without an accent, Latin-1 would be UTF-8 too.
  ['Latin-1', (text) => Buffer.from(`${text}\n# f\xFCr alle Knoten im Cluster\n`, 'latin1')],
]

/** The advice that every error about such a file gives. */
export const HOW_TO_SAVE: RegExp = /save it as UTF-8 .*PowerShell.*Set-Content -Encoding utf8/
