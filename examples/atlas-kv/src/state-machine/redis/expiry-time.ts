// Converts the amount of an expiry argument to an expiry time. Redis accepts any time that fits in 64 bits, but the log
// doesn't, so a client's more distant time is clamped before it is proposed.
import { type ExpiryTime, MAX_EXPIRY_AMOUNT_MS } from '../command.js'
import { invalidExpiry } from './arguments.js'
import type { ParseContext } from './data-command.js'

const MAX_AMOUNT_MS = BigInt(MAX_EXPIRY_AMOUNT_MS)

/** How a command gives its expiry. */
export interface ExpirySyntax {
  /** The command name, for error messages. */
  readonly name: string
  /** 1000 for seconds, 1 for milliseconds. */
  readonly unitMs: 1 | 1000
  readonly isAbsolute: boolean
}

/** Returns the syntax of an EX, PX, EXAT or PXAT option of the named command. */
export function syntaxOfOption(option: string, { name }: Pick<ExpirySyntax, 'name'>): ExpirySyntax {
  return { name, unitMs: option.startsWith('P') ? 1 : 1000, isAbsolute: option.endsWith('AT') }
}

/** Throws CommandError if the time is out of range. */
export function expiryTime(amount: bigint, syntax: ExpirySyntax, { isInScript }: ParseContext): ExpiryTime {
  const { name, unitMs, isAbsolute } = syntax
  const ms = amount * BigInt(unitMs)
  const clampedMs = ms > MAX_AMOUNT_MS ? MAX_AMOUNT_MS : ms < -MAX_AMOUNT_MS ? -MAX_AMOUNT_MS : ms
  // A script runs in `apply`, so its error is part of the state machine: a stored entry must replay with it.
  if (clampedMs !== ms && (isInScript || overflowsInRedis(ms, isAbsolute))) throw invalidExpiry(name)
  return isAbsolute ? { atMs: Number(clampedMs) } : { inMs: Number(clampedMs) }
}

/** Redis adds its clock to a relative time. Parsing reads no clock, so this leaves a margin for any reading. */
function overflowsInRedis(ms: bigint, isAbsolute: boolean): boolean {
  const latestMs = isAbsolute ? ms : ms + MAX_AMOUNT_MS
  return ms < -(2n ** 63n) || latestMs >= 2n ** 63n
}
