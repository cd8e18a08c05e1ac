// Lets a node receive the warnings of its TcpTransport, without adding that to the public API.

/**
 * `routine`: a peer is down or slow, as during each restart. `repeated`: a problem of a kind that was reported before,
 * which remote clients can cause without end. `new`: any other problem.
 */
export type WarningRank = 'routine' | 'repeated' | 'new'

/** Receives a warning of one line. Never throws. */
export type WarningListener = (warning: string, rank: WarningRank) => void

/** A property of `TransportLocal`, so that it survives a wrapper of the transport that copies or proxies that object. */
export const ON_WARNING: unique symbol = Symbol.for('helios-raft/transport-warning')

/** What a node adds to its `TransportLocal`. */
export interface WarningTarget {
  readonly [ON_WARNING]?: WarningListener
}
