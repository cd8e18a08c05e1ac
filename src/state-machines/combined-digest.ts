// The digest of a combined state: each part that has a digest contributes its name and digest, so a mismatch shows which part differs.
import { Sha256 } from '../codec/sha256.js'
import { isThenable } from '../base/promises.js'
import type { Part } from './part.js'

/** Maximum length of a digest, as documented for `StateMachine.digest`. */
const MAX_CHARACTERS = 256

export function combinedDigest(parts: readonly Part[]): string | Promise<string> {
  // Leave out parts (sub-state machines) that are newly added and still unused, because members that run an older
  // program may not have them.
  const digests = parts.flatMap((part) => (part.isNew || part.machine.digest === undefined ? [] : [digestOf(part)]))
  return digests.some(isThenable)
    ? Promise.all(digests.map((each) => Promise.resolve(each))).then(joined)
    : joined(digests as string[])
}

function digestOf(part: Part): string | Promise<string> {
  const named = (digest: string): string => {
    part.isDigestEmpty = digest === ''
    return `${part.name}=${digest}`
  }
  const digest = part.machine.digest?.({ version: part.versionInForce }) ?? ''
  return typeof digest === 'string' ? named(digest) : digest.then(named)
}

function joined(digests: readonly string[]): string {
  const text = digests.join(' ')
  if (text.length <= MAX_CHARACTERS) return text
  return new Sha256().update(new TextEncoder().encode(text)).digest().toHex()
}
