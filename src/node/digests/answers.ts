// Turns a member's response into the answer that the rules compare, in which its digest and its window are hashes like
// those of its fields. Their keys say what they cover, so that only like is compared with like.
import type { DigestResponse } from '../../core/digest-messages.js'
import type { Answer } from './divergence-rules.js'
import { DIGEST_SCOPE, type Hashes, WINDOW } from './state-hashes.js'
import { hashOfText, mix } from './structural-hash.js'

export interface KeyedAnswer extends Answer {
  /** The key of the digest in `hashes`; null if the member has none, or abstains. */
  readonly digestKey: number | null
  /** The key of the window in `hashes`; null if the member has hashed none. */
  readonly windowKey: number | null
}

/** A member of helios-raft 0.1 reports no standing, and counts as established. */
export function answerOf({
  digest,
  hashes: reported = [],
  standing = 'established',
}: Pick<DigestResponse, 'digest' | 'hashes' | 'standing'>): KeyedAnswer {
  const all: Hashes = new Map(reported)
  const hashes: Hashes = new Map(reported.filter(([key]) => key > WINDOW.records))

  const scope = all.get(DIGEST_SCOPE)
  const digestKey = scope === undefined || digest === '' ? null : mix(DIGEST_SCOPE, scope) >>> 0
  if (digestKey !== null) hashes.set(digestKey, hashOfText(digest) >>> 0)

  // Members with other keys in the window may just hold them in another order, so they get different keys here.
  const records = all.get(WINDOW.records)
  const windowKey = records === undefined ? null : mix(all.get(WINDOW.id) ?? 0, all.get(WINDOW.keys) ?? 0) >>> 0
  if (windowKey !== null) hashes.set(windowKey, records ?? 0)

  return { hashes, standing, digestKey, windowKey }
}
