/**
 * Connections that the system queues while this process is busy. It drops any more, and a client retries after 1, 3, 7 and 15 seconds, so
 * Node's default of 511 makes a probe wait for seconds during a rush. By default Linux allows at most 4,096.
 */
export const BACKLOG = 4_096
