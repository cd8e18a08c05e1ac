// A map of strings whose keys may expire by log time, the only clock available to a replicated state machine. Log time
// never decreases along the log, and a key is removed when log time reaches its expiry time. Keys are independent, and
// the map is initially empty.
import type { LinearizabilityModel } from '../model.js'

/** Input of `models.ttlKv`: keys that can expire. */
export type TtlKvInput = (
  | { readonly op: 'get' | 'del'; readonly key: string }
  | {
      readonly op: 'set'
      readonly key: string
      readonly value: string
      /** Time to live, in ms; null for no expiry. */
      readonly ttlMs: number | null
    }
) & {
  /**
   * Log time at which the operation was applied, in ms: the `timestamp` passed to `apply`. Fill it in from the response
   * when you build the history. If omitted, the time is unknown, and only properties that hold for every possible time
   * are checked.
   */
  readonly nowMs?: number | undefined
}

interface TtlState {
  readonly value: string | null
  /** Expiry time. Infinity means never, and NaN means that it is unknown because the time of the set is unknown. */
  readonly expiresAtMs: number
  /** Lower bound on the current log time (the replicated clock in log entries), in ms. */
  readonly nowMs: number
}

const NOTHING_YET: TtlState = { value: null, expiresAtMs: Number.POSITIVE_INFINITY, nowMs: Number.NEGATIVE_INFINITY }

/**
 * A get's output is the value, or null if there is none or it has expired (`set at + ttlMs <= nowMs`). A del's output
 * is true if there was a value, false if not; other outputs of set and del are ignored. An operation whose `nowMs` is
 * below that of an earlier one on the same key is impossible. A set or del of unknown outcome may or may not have
 * happened. Unless its `nowMs` is given, that time is unknown, and so is the expiry time of its value.
 */
export function ttlKv(): LinearizabilityModel<unknown, TtlKvInput, string | boolean | null> {
  const model: LinearizabilityModel<TtlState, TtlKvInput, string | boolean | null> = {
    init: () => NOTHING_YET,
    key: ({ key }) => key,
    step(before, input, output) {
      if (input.nowMs !== undefined && input.nowMs < before.nowMs) return null
      const state = input.nowMs === undefined ? before : { ...before, nowMs: input.nowMs }
      if (input.op === 'set') return stepSet(state, input.value, expiryOf(input.ttlMs, input.nowMs))
      if (input.op === 'get') {
        if (output === undefined) return state
        return output === null
          ? withoutValue(state, input.nowMs)
          : state.value === output
            ? withValue(state, input.nowMs)
            : null
      }
      const left =
        output === true ? withValue(state, input.nowMs) : output === false ? withoutValue(state, input.nowMs) : state
      return left === null ? null : { ...NOTHING_YET, nowMs: left.nowMs }
    },
    describe(input, output) {
      const value = input.op === 'set' ? ` ${JSON.stringify(input.value)} ttl ${input.ttlMs ?? 'none'}` : ''
      const at = input.nowMs === undefined ? '' : ` at ${input.nowMs}`
      return `${input.op} ${input.key}${value}${at} -> ${JSON.stringify(output)}`
    },
  }
  return model as LinearizabilityModel<unknown, TtlKvInput, string | boolean | null>
}

function expiryOf(ttlMs: number | null, nowMs: number | undefined): number {
  if (ttlMs === null) return Number.POSITIVE_INFINITY
  return nowMs === undefined ? Number.NaN : nowMs + ttlMs
}

function stepSet({ nowMs }: TtlState, value: string, expiresAtMs: number): TtlState {
  return { value, expiresAtMs, nowMs }
}

/**
 * Returns the state if its value may still be unexpired, otherwise null. `readMs` is the replicated clock's time at the
 * operation, if known.
 */
function withValue(state: TtlState, readMs: number | undefined): TtlState | null {
  const { value, expiresAtMs, nowMs } = state
  // If the operation's time is unknown, the clock may not have advanced. The value has then certainly expired only if
  // it expired by the latest known time.
  return value === null || expiresAtMs <= (readMs ?? nowMs) ? null : state
}

/** Returns the state without the value if the value may have expired, otherwise null. */
function withoutValue(state: TtlState, readMs: number | undefined): TtlState | null {
  const { value, expiresAtMs, nowMs } = state
  if (value === null) return state
  if (expiresAtMs === Number.POSITIVE_INFINITY || (readMs !== undefined && readMs < expiresAtMs)) return null
  return { ...NOTHING_YET, nowMs: Number.isNaN(expiresAtMs) ? nowMs : Math.max(nowMs, expiresAtMs) }
}
