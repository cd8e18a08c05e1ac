// Reads a file of passwords or users, without its comments and empty lines. Error messages never include the file's
// contents.
import { type CredentialLine, NOT_UTF8, readCredentialFile, textIn } from '../config/credential-text.js'
import { StartError } from '../config/usage-error.js'
import { unreadableError } from '../node/start-error.js'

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
  readonly lines: readonly SecretLine[]
  /** Whether the file is world-readable. */
  readonly isPublic: boolean
  /** Whether the file can be read again. False for a pipe. */
  readonly isLasting: boolean
}

/** Selects the lines of a text. `refuse` takes a problem that follows the name of the file. */
type LineReader = (text: string, refuse: (problem: string) => never) => readonly CredentialLine[]

/**
 * Reads a secrets file that is not empty. Rejects with StartError.
 * @param flag - the flag that names the file
 */
export async function readSecretFile(path: string, flag: string, linesOf: LineReader): Promise<SecretFile> {
  const { bytes, isPublic, isLasting } = await readCredentialFile(path, { maxBytes: MAX_BYTES }).catch((cause) => {
    throw unreadableError(cause, flag)
  })
  const where = `${flag} ${JSON.stringify(path)}`
  const content = textIn(bytes)
  if (content === null) throw new StartError(`${where} ${NOT_UTF8}`)
  if (content.trim() === '') throw new StartError(`${where} is empty: write a line into it, or drop the flag`)
  const refuse = (problem: string): never => {
    throw new StartError(`${where} ${problem}: write a real password, such as one from 'openssl rand -hex 32'`)
  }
  const lines = linesOf(content, refuse).map(({ number, text }) => ({ where: `line ${number} of ${where}`, text }))
  return { where, lines, isPublic, isLasting }
}
