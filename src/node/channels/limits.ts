// Channel limits. docs/how-to/without-redis.md#channels says what happens when each is exceeded.

interface ChannelLimits {
  /** Maximum size of a message; the same limit as for a map value. */
  readonly messageBytes: number
  /** Maximum number of channels that both ends of a link keep a counter for. One more restarts the link's counters. */
  readonly names: number
  /**
   * Maximum unacknowledged bytes in flight to one peer. A log entry queues behind at most this much, plus one batch.
   */
  readonly windowBytes: number
  /** Small messages are batched up to this size. */
  readonly batchBytes: number
  /** Maximum backlog for one peer or one listener, measured by `weightOf`. */
  readonly waitingBytes: number
  /**
   * The byte limit of a message queue during a burst. It replaces the lower `waitingBytes` if the receiving peer is
   * connected, or if the local listener had caught up before the burst.
   */
  readonly burstBytes: number
  readonly tickMs: number
  /**
   * How long a message may stay queued for a peer, in ticks of `tickMs`. Ticks are used because they don't advance
   * while this process is paused (H105).
   */
  readonly waitingTicks: number
  /** How many ticks a message may wait in the queue while the peer keeps acknowledging messages. */
  readonly burstTicks: number
}

/** The names of the library's own channels begin with this, and an application's must not. */
export const LIBRARY_CHANNEL_PREFIX = '\0helios/'

export const CHANNEL_LIMITS: ChannelLimits = {
  messageBytes: 1_000_000,
  names: 1_024,
  windowBytes: 1024 * 1024,
  batchBytes: 64 * 1024,
  waitingBytes: 16 * 1024 * 1024,
  burstBytes: 128 * 1024 * 1024,
  tickMs: 100,
  waitingTicks: 30,
  burstTicks: 300,
}

/**
 * Returns the memory cost of a queued message, in bytes. It includes object overhead, or tiny messages would be nearly
 * free.
 */
export function weightOf(data: Uint8Array): number {
  return data.length + 256
}
