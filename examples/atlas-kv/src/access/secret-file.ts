// Reads a secrets file, tolerating a byte order mark, Windows line endings and empty lines. Error messages never
// include the file's contents.
import { StartError } from '../config/usage-error.js'
import { NOT_UTF8, textIn } from '../config/utf8-text.js'
import { readWhole } from '../config/whole-file.js'
import { reasonOf } from '../node/start-error.js'

/** Enough for more than a thousand users. */
const MAX_BYTES = 256 * 1024

export interface SecretLine {
  /** The line number, flag and file path, for messages. */
  readonly where: string
  readonly text: string
}

export interface SecretFile {
  /** The flag and the file path, for error messages. */
  readonly where: string
  /** The non-empty lines; there is at least one. */
  readonly lines: readonly SecretLine[]
  /** Whether the file is world-readable. */
  readonly isPublic: boolean
  /** Whether the file can be read again. False for a pipe. */
  readonly isLasting: boolean
}

/**
 * Reads the non-empty lines of a secrets file. Rejects with StartError.
 * @param flag - the flag that names the file
 */
export async function readSecretFile(path: string, flag: string): Promise<SecretFile> {
  const where = `${flag} ${JSON.stringify(path)}`
  const { bytes, isPublic, isLasting } = await readWhole(path, MAX_BYTES).catch((cause: unknown) => {
    throw new StartError(`cannot read ${where}: ${reasonOf(cause)}`, { cause })
  })
  if (bytes.length > MAX_BYTES) {
    throw new StartError(`${where} is larger than ${MAX_BYTES} bytes: is it the right file?`)
  }
  const content = textIn(bytes)
  if (content === null) throw new StartError(`${where} ${NOT_UTF8}`)
  const lines = content
    .split(/\r\n|\n|\r/)
    .map((text, at) => ({ where: `line ${at + 1} of ${where}`, text }))
    .filter(({ text }) => text.trim() !== '')
  if (lines.length === 0) throw new StartError(`${where} is empty: write a line into it, or drop the flag`)
  return { where, lines, isPublic, isLasting }
}
