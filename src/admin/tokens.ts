// Reads and checks admin tokens. No error shows a token, or a path that can't be read, where a token may have been put
// by mistake.
import { createHash, timingSafeEqual } from 'node:crypto'
import { refuse } from '../base/option-checks.js'
import {
  NOT_UTF8,
  readCredentialFileSync,
  secretLinesIn,
  textIn,
  type UnreadableFile,
} from '../transports/tcp/security/credential-text.js'
import { MIN_SECRET_LENGTH } from '../transports/tcp/security/shared-secrets.js'
import { isBytes, isFields } from '../base/values.js'

/** Far below the 16 KiB that Node.js allows for all headers together. */
const MAX_TOKEN_LENGTH = 4_096
const ADVICE = "make a token with 'openssl rand -hex 32', and put each on a line of its own"

/** Lines that others can guess, or that a header can't carry. */
const MISTAKES: Readonly<Record<string, RegExp>> = {
  'a comment after the token': /\s#/,
  'a character that is not printable ASCII': /[^ -~]/,
  [`a token of fewer than ${MIN_SECRET_LENGTH} characters`]: new RegExp(`^.{0,${MIN_SECRET_LENGTH - 1}}$`),
}

/**
 * Returns the tokens in a text, its bytes or a file, one for each line that is not a comment.
 * @param name - what errors call the source
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function tokensOf(source: unknown, name: string): readonly string[] {
  const refuseSource = (problem: string): never => refuse(`${name} ${problem}: ${ADVICE}`)
  const tokens = secretLinesIn(textOf(source, name), refuseSource).map(({ number, text }) => {
    const token = text.trim()
    if (token.length > MAX_TOKEN_LENGTH) refuseSource(`has over ${MAX_TOKEN_LENGTH} characters in a line`)
    for (const [mistake, pattern] of Object.entries(MISTAKES)) {
      if (pattern.test(token)) refuseSource(`has ${mistake} in line ${number}`)
    }
    return token
  })
  return tokens.length > 0 ? tokens : refuseSource('is empty')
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
    return readCredentialFileSync(file, { mustBeRegular: true })
  } catch (error) {
    const { code, message } = error as UnreadableFile
    return refuse(`the file of ${name} can't be read (${code ?? message}): check its path and owner`)
  }
}

function digestOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
