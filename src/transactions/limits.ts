// The limits of calls. docs/reference/transactions.md states them.
import { CHANNEL_LIMITS } from '../node/channels/limits.js'
import type { TransactionHost } from '../node/layer-access.js'

/** The most calls that may be pending on one member, and that may wait in the leader's queue. */
export const MAX_CALLS = 16_384
/** The most characters that their inputs may have together. */
export const MAX_INPUT_LENGTH: number = 32 * 1024 * 1024
export const MAX_KEY_LENGTH = 256

/** What a message or a batch takes beside its calls, without the names of the parts. */
const ENVELOPE_BYTES = 256
/** What each level of `combine` adds to that, without its name. */
const PART_BYTES = 32
/** UTF-8 takes at most this many bytes for a UTF-16 code unit. */
export const MAX_BYTES_PER_CHARACTER = 3

const utf8 = new TextEncoder()

/** Returns the most bytes that one call's request may take, and also its effects and result. */
export function maxCallBytes({ commandBytes, path }: Pick<TransactionHost, 'commandBytes' | 'path'>): number {
  const pathBytes = path.reduce((sum, name) => sum + PART_BYTES + 2 * name.length, 0)
  return Math.max(0, Math.min(commandBytes, CHANNEL_LIMITS.messageBytes) - ENVELOPE_BYTES - pathBytes)
}

/** Returns the size of a text in UTF-8 if that exceeds `maxBytes`; otherwise null. */
export function excessBytesOf(text: string, maxBytes: number): number | null {
  if (text.length * MAX_BYTES_PER_CHARACTER <= maxBytes) return null
  const { length } = utf8.encode(text)
  return length > maxBytes ? length : null
}

/** Describes the limit on a call's size, for an error. */
export function sizeLimitText(maxBytes: number): string {
  return `the limit is ${maxBytes}, which is just below the smaller of limits.commandBytes and 1 MB`
}
