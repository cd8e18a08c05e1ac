// The fixed limits and timeouts of the TCP transport.

/**
 * Maximum number of connections that haven't sent a hello yet, in total and per remote address. Further ones are
 * refused.
 */
export const MAX_HALF_OPEN: number = 64
export const MAX_HALF_OPEN_PER_ADDRESS: number = 8
/**
 * Minimum time that a connection slot stays occupied after a failed TLS handshake, in ms. This limits failed handshakes
 * to about 100 a second in total.
 */
export const REFUSED_COOLDOWN_MS: number = 100
/** Maximum number of incoming connections: two lanes for each of 64 members, doubled for connections being replaced. */
export const MAX_ACCEPTED: number = 256
/**
 * Maximum bytes of control messages queued for one peer; further ones are dropped. Separate from the bulk limit (H94).
 */
export const MAX_CONTROL_QUEUED_BYTES: number = 1024 * 1024
/**
 * Extra queue space for messages that are never retransmitted, in bytes. It is not normally used up, because frames
 * have a size limit, and forwarded requests and channel messages are flow-controlled.
 */
export const SENT_ONCE_RESERVE_BYTES: number = 32 * 1024 * 1024
/** Queue size at which pongs are deferred, so that they don't pile up for a peer that isn't reading. */
export const MAX_QUEUED_BEFORE_PONG_BYTES: number = 64 * 1024

/** How often deadlines and silence are checked, ms. */
export const SWEEP_MS: number = 500
// Timeouts are counted in sweeps, not elapsed time. After this process stalls, only one sweep runs, and the data that
// arrived in the meantime is read before the next one (H105).
/** Handshake timeout, from the start of a connection attempt to an accepted hello: 5 s. */
export const HELLO_SWEEPS: number = 10
/** Idle time after which the peer is pinged: 2 s. */
export const PING_SWEEPS: number = 4
/** Ping interval of a side that only receives: 1.5 s. */
export const MUTE_SWEEPS: number = 3
/** Idle time after which the peer is presumed dead: 6 s. */
export const SILENT_SWEEPS: number = 12
/**
 * TCP keepalive idle time, in ms. The transport's own pings detect a dead peer sooner; keepalive is a fallback for the
 * cases that they miss.
 */
export const KEEP_ALIVE_MS: number = 15_000
/** Grace period for flushing queued data on stop, in ms. */
export const STOP_GRACE_MS: number = 500
/** How long failed dials to a peer cause no warning after it has announced a graceful stop, in ms. */
export const PLANNED_ABSENCE_MS: number = 60_000
/** Time after which a peer without connections is evicted, in ms. */
export const EVICT_AFTER_MS: number = 60_000

/** How often credential files are checked for changes, in ms. */
export const CREDENTIAL_POLL_MS: number = 1000

/** DNS lookup timeout for a cached name, in ms. After it, the cached addresses are used. */
export const CACHED_LOOKUP_TIMEOUT_MS: number = 500
/** DNS lookup timeout for an uncached name, in ms. After it, the dial fails. */
export const UNCACHED_LOOKUP_TIMEOUT_MS: number = 5000
/** Time after which a pending DNS lookup is considered lost and a new one may start, in ms. */
export const LOST_LOOKUP_MS: number = 30_000
/** Maximum number of names in the DNS cache. The least recently resolved is evicted. */
export const MAX_KNOWN_NAMES: number = 256
/**
 * Maximum number of a name's addresses that a node tries in one join attempt. If there are more, a random subset is
 * chosen each time.
 */
export const MAX_ADDRESSES_OF_NAME: number = 32

/**
 * Maximum bytes of bulk messages in flight on a connection that also carries control messages, such as heartbeats. A
 * single bulk message may exceed it. A control message therefore waits behind at most this much data or one bulk
 * message (H94).
 */
export const MAX_SHARED_BULK_BYTES: number = 64 * 1024
/** Frame size that fits into one packet on any network, in bytes. */
export const ONE_PACKET_BYTES: number = 500
/**
 * Maximum time, in ms, that bulk messages are held back from a new connection while the peer hasn't confirmed the
 * earlier ones sent on the control lane's connection.
 */
export const BULK_SWITCH_TIMEOUT_MS: number = 1000

/** Maximum number of addresses tried for one peer. Those listed first are kept. */
export const MAX_PEER_ADDRESSES: number = 8
/**
 * Maximum number of discovered addresses kept per peer, newest first. An address is discovered when this node dials it
 * to reach another node and this peer responds instead.
 */
export const MAX_DISCOVERED_ADDRESSES: number = 2
/** Time to wait for one address to respond before also dialling the next, in ms. */
export const NEXT_ADDRESS_MS: number = 500
/**
 * If an incoming connection arrives within this many ms of an outgoing one, both sides are assumed to have dialled
 * simultaneously. An older outgoing connection must be dead on the peer's side, because a peer dials only when it has
 * no connection, and gives up after the handshake timeout.
 */
export const SIMULTANEOUS_DIAL_MS: number = 6000
