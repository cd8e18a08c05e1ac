// Channel limits. docs/reference/channels.md says what happens when each is exceeded.

interface ChannelLimits {
  /** The same limit as for a map value. */
  readonly messageBytes: number
  /** Channels on which one run of a node may send: both ends keep a count for each. */
  readonly names: number
  /** Sent to one peer and not confirmed. An entry waits for this much at most, and for one more batch. */
  readonly windowBytes: number
  /** Small messages travel together, up to this size. */
  readonly batchBytes: number
  /** Maximum backlog for one peer or one listener, measured by `weightOf`. */
  readonly waitingBytes: number
  readonly tickMs: number
  /** How long a message waits for a peer. Unlike time, ticks don't accumulate while this process is paused (H105). */
  readonly waitingTicks: number
}

export const CHANNEL_LIMITS: ChannelLimits = {
  messageBytes: 1_000_000,
  names: 1_024,
  windowBytes: 1024 * 1024,
  batchBytes: 64 * 1024,
  waitingBytes: 16 * 1024 * 1024,
  tickMs: 100,
  waitingTicks: 30,
}

/** The cost of a queued message, bytes. Its objects count too, or tiny messages would be nearly free. */
export function weightOf(data: Uint8Array): number {
  return data.length + 256
}
