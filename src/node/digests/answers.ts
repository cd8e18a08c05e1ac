// Turns a member's response into the answer that the rules compare, in which its digest and its window are hashes like
// those of its fields. Their keys say what they cover, so that only like is compared with like.
import type { DigestResponse } from '../../core/digest-messages.js'
import type { Answer } from './divergence-rules.js'
import { DIGEST_SCOPE, type Hashes, LAST_RESERVED_KEY, WINDOW, WINDOW_VALUES } from './state-hashes.js'
import { hashOfText, mix } from './structural-hash.js'

export interface KeyedAnswer extends Answer {
  /** The key of the digest in `hashes`; null if the member has none, or abstains. */
  readonly digestKey: number | null
  /** The keys in `hashes` of the window's records, and of its container's size. */
  readonly windowKeys: readonly number[]
}

export function answerOf({
  digest,
  hashes: reported = [],
  standing = 'partial',
}: Pick<DigestResponse, 'digest' | 'hashes' | 'standing'>): KeyedAnswer {
  const all: Hashes = new Map(reported)
  const hashes: Hashes = new Map(reported.filter(([key]) => key > LAST_RESERVED_KEY))

  const scope = all.get(DIGEST_SCOPE)
  const digestKey = scope === undefined || digest === '' ? null : mix(DIGEST_SCOPE, scope) >>> 0
  if (digestKey !== null) hashes.set(digestKey, hashOfText(digest) >>> 0)

  const windowKeys: number[] = []
  for (const { scope: scopeKey, value: valueKey } of WINDOW_VALUES) {
    const keysHash = all.get(scopeKey)
    const value = all.get(valueKey)
    if (keysHash === undefined || value === undefined) continue
    const key = mix(mix(all.get(WINDOW.id) ?? 0, valueKey), keysHash) >>> 0
    hashes.set(key, value)
    windowKeys.push(key)
  }

  return { hashes, standing, digestKey, windowKeys }
}
