// Reads and checks admin tokens. No error shows a token, or a path that can't be read, where a token may have been put
// by mistake.
import { createHash, timingSafeEqual } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { refuse } from '../base/option-checks.js'
import { MIN_SECRET_LENGTH } from '../transports/tcp/security/shared-secrets.js'
import { MAX_FILE_BYTES, NOT_UTF8, textIn } from '../transports/tcp/security/text-sources.js'
import { isBytes, isFields } from '../base/values.js'

/** Far below the 16 KiB that Node.js allows for all headers together. */
const MAX_TOKEN_LENGTH = 4_096
const ADVICE = "make a token with 'openssl rand -hex 32', and put each on a line of its own"

/** Lines that others can guess, or that a header can't carry. */
const MISTAKES: Readonly<Record<string, RegExp>> = {
  'a comment': /^(#|; |\/\/ )|\s#/,
  'an unfilled placeholder': /\$\{.*\}|\$\(.*\)|\{\{.*\}\}|^(\$[A-Z_]+|<.*>|%\w+%)$/,
  'a character that is not printable ASCII': /[^ -~]/,
  [`a token of fewer than ${MIN_SECRET_LENGTH} characters`]: new RegExp(`^.{0,${MIN_SECRET_LENGTH - 1}}$`),
}

/**
 * Returns the tokens in a text, its bytes or a file, one for each line.
 * @param name - what errors call the source
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function tokensOf(source: unknown, name: string): readonly string[] {
  const lines = textOf(source, name)
    .split(/\r\n?|\n/)
    .map((line) => line.trim())
  for (const [at, line] of lines.entries()) {
    if (line.length > MAX_TOKEN_LENGTH) refuse(`${name} has over ${MAX_TOKEN_LENGTH} characters in a line: ${ADVICE}`)
    for (const [mistake, pattern] of Object.entries(MISTAKES)) {
      if (line !== '' && pattern.test(line)) refuse(`${name} has ${mistake} in line ${at + 1}: ${ADVICE}`)
    }
  }
  const tokens = lines.filter((line) => line !== '')
  return tokens.length > 0 ? tokens : refuse(`${name} is empty: ${ADVICE}`)
}

/** Whether the `Authorization` header holds one of the tokens. The time taken reveals neither which, nor its length. */
export function isAuthorized(header: string | undefined, tokens: readonly string[]): boolean {
  const presented = digestOf(/^Bearer +(.*)/i.exec(header ?? '')?.[1] ?? '')
  return tokens.filter((token) => timingSafeEqual(digestOf(token), presented)).length > 0
}

function textOf(source: unknown, name: string): string {
  if (typeof source === 'string') return source
  if (isBytes(source)) return textIn(source) ?? refuse(`${name} ${NOT_UTF8}`)
  const file = isFields(source) ? source['file'] : undefined
  if (typeof file !== 'string') refuse(`${name} is needed, as a string or { file: path }: ${ADVICE}`)
  return textIn(bytesOf(file, name)) ?? refuse(`the file of ${name}, '${file}', ${NOT_UTF8}`)
}

function bytesOf(file: string, name: string): Uint8Array {
  try {
    // Synchronous, because a stalled disk may occupy the whole thread pool just when an operator asks for the status.
    const stats = statSync(file)
    if (stats.isFile() && stats.size <= MAX_FILE_BYTES) return readFileSync(file)
  } catch (error) {
    refuse(`the file of ${name} can't be read (${(error as NodeJS.ErrnoException).code}): check its path and owner`)
  }
  return refuse(`the file of ${name} is not a regular file of at most ${MAX_FILE_BYTES} bytes: check its path`)
}

function digestOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
