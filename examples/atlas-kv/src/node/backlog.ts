/**
 * Listen backlog: the number of connections that the OS queues while this process is busy. Further attempts are
 * dropped, and clients retry after 1, 3, 7 and 15 seconds, so with Node's default of 511 a probe can stall for seconds
 * during a burst. By default Linux allows at most 4,096.
 */
export const BACKLOG = 4_096
