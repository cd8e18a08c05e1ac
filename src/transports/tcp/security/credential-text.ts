// Reads the text of credentials: loads and decodes it, and tells secrets from comments and unfilled placeholders. The
// transport, the admin handler, the command and Atlas KV all use it. Atlas KV's package has a copy of the compiled file,
// so it must import nothing from the library. No message includes a line's text, or a credential given as a path.
import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync, type Stats, statSync } from 'node:fs'
import { access, type FileHandle, open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { getSystemErrorMessage, stripVTControlCharacters } from 'node:util'

/** Default limit of a credential file's size, far more than any certificate list needs. */
const MAX_FILE_BYTES = 1024 * 1024
const PART_BYTES = 16 * 1024
const READABLE_BY_ALL = 0o004
/** A random secret may begin with a shorter name of an existing folder, such as `/` or `a/`. */
const MIN_FOLDER_LENGTH = 4

/** What a credential file may be. */
export interface FileLimits {
  /** @defaultValue MAX_FILE_BYTES */
  readonly maxBytes?: number
  /** Refuses a pipe or a device, which can't be read again. @defaultValue false */
  readonly mustBeRegular?: boolean
}

export interface CredentialFile {
  readonly bytes: Uint8Array
  /** Whether the file is world-readable. */
  readonly isPublic: boolean
  /** Whether the file can be read again. False for a pipe. */
  readonly isLasting: boolean
}

/**
 * A credential file can't be read. The message is the reason alone. Node's own error is dropped, because its message,
 * stack and fields repeat the path.
 */
export class UnreadableFile extends Error {
  /** The system's error code, if there is one. */
  readonly code: string | undefined
  /** The path; undefined if it may be the credential itself. */
  readonly path: string | undefined

  constructor(error: unknown, path: string | undefined) {
    const { code, errno, message } = error as NodeJS.ErrnoException
    const description =
      errno === undefined || errno >= 0 ? 'the path is invalid or forbidden' : getSystemErrorMessage(errno)
    super(error instanceof UnsuitableFile ? message : `${description} (${code})`)
    this.code = code
    this.path = path
  }
}

class UnsuitableFile extends Error {}

/** Explains why a message has no path. */
export const PATH_NOT_SHOWN: string = 'its path is not shown, in case it is the content instead'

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

/** Reads a whole file of credentials. @throws UnreadableFile */
export async function readCredentialFile(path: string, limits: FileLimits = {}): Promise<CredentialFile> {
  try {
    const file = await open(path)
    return await readOpenFile(file, limits).finally(() => file.close())
  } catch (error) {
    // Not `isPath`, which would block the event loop on a stalled disk.
    const shown = await access(proofOf(path)).then(
      () => path,
      () => undefined,
    )
    throw new UnreadableFile(error, shown)
  }
}

/** Like `readCredentialFile`, but doesn't limit the size of a pipe. @throws UnreadableFile */
export function readCredentialFileSync(path: string, limits: FileLimits = {}): Uint8Array {
  try {
    checkFile(statSync(path), limits)
    return readFileSync(path)
  } catch (error) {
    throw new UnreadableFile(error, isPath(path) ? path : undefined)
  }
}

/** Whether a text is known to be a path, and may be printed: the file or its folder exists. */
export function isPath(text: string): boolean {
  try {
    return existsSync(proofOf(text))
  } catch {
    // Under --permission, the error names the path.
    return false
  }
}

/** Returns the file or folder whose existence shows that `path` is no credential. */
function proofOf(path: string): string {
  const folder = dirname(path)
  return folder.length >= MIN_FOLDER_LENGTH ? folder : path
}

function checkFile(stats: Stats, limits: FileLimits): void {
  if (limits.mustBeRegular === true && !stats.isFile()) throw new UnsuitableFile('it is not a regular file')
  if (stats.isFile()) checkSize(stats.size, limits)
}

function checkSize(sizeBytes: number, { maxBytes = MAX_FILE_BYTES }: FileLimits): void {
  if (sizeBytes > maxBytes) throw new UnsuitableFile(`it is larger than ${maxBytes} bytes`)
}

async function readOpenFile(file: FileHandle, limits: FileLimits): Promise<CredentialFile> {
  const stats = await file.stat()
  checkFile(stats, limits)
  const isPublic = process.platform !== 'win32' && (stats.mode & READABLE_BY_ALL) !== 0
  return { bytes: await readAll(file, limits), isPublic, isLasting: stats.isFile() }
}

/** Reads in parts, because a pipe returns short reads, and may never end. */
async function readAll(file: FileHandle, limits: FileLimits): Promise<Uint8Array> {
  const parts: Uint8Array[] = []
  for (let sizeBytes = 0; ;) {
    const { bytesRead, buffer } = await file.read({ buffer: Buffer.alloc(PART_BYTES), position: null })
    if (bytesRead === 0) return Buffer.concat(parts)
    sizeBytes += bytesRead
    checkSize(sizeBytes, limits)
    parts.push(buffer.subarray(0, bytesRead))
  }
}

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
