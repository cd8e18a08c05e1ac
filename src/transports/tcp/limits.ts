// Every limit of the TCP transport that isn't configurable.

/** Connections that haven't sent a hello yet, in total and per remote address; more are refused. */
export const MAX_HALF_OPEN: number = 64
export const MAX_HALF_OPEN_PER_ADDRESS: number = 8
/**
 * The slot of a connection whose TLS handshake failed is free again after this time, ms, or a little later: about 100
 * attempts a second in total.
 */
export const REFUSED_REST_MS: number = 100
/** Accepted connections in all: 64 members with two lanes each, and as many again that are being replaced. */
export const MAX_ACCEPTED: number = 256
/** Bytes of control messages that wait for one peer; more are dropped. They have a budget of their own (H94). */
export const MAX_CONTROL_QUEUED_BYTES: number = 1024 * 1024
/** No pong is sent while this much waits, so that answers don't pile up for a peer that doesn't read. */
export const MAX_QUEUED_BEFORE_PONG_BYTES: number = 64 * 1024

/** How often deadlines and silence are checked, ms. */
export const SWEEP_MS: number = 500
// Silence is counted in sweeps, not in time: after a stall of this process one sweep runs, not ten, and what came in
// meanwhile is read before the next (H105).
/** From the first byte of a connection attempt to an accepted hello: 5 s. */
export const HELLO_SWEEPS: number = 10
/** Silence after which the other end is asked for a sign of life: 2 s. */
export const PING_SWEEPS: number = 4
/** An end that only receives gives a sign of life this often: 1.5 s. */
export const MUTE_SWEEPS: number = 3
/** Silence after which the other end is presumed dead: 6 s. */
export const SILENT_SWEEPS: number = 12
/** Idle time before the kernel asks, ms. The pings above are quicker; this finds what they can't. */
export const KEEP_ALIVE_MS: number = 15_000
/** What was sent just before a stop has this long to leave, ms. */
export const STOP_GRACE_MS: number = 500
/** A peer without connections is forgotten after this time, ms. */
export const FORGET_AFTER_MS: number = 60_000

/** How often credential files are checked, ms. */
export const LOOK_AT_FILES_MS: number = 1000

/** A name keeps its previous addresses if a lookup gets no answer within this time, ms. */
export const KNOWN_NAME_MS: number = 500
/** The same for a name that was never known: then the dial fails. */
export const UNKNOWN_NAME_MS: number = 5000
/** A lookup without an answer is considered lost after this time, ms, and the name is looked up again. */
export const LOST_LOOKUP_MS: number = 30_000
/** Number of names whose addresses are cached; the most recently looked up are kept. */
export const MAX_KNOWN_NAMES: number = 256
/**
 * Addresses of one name at which a node asks in one attempt to join. If there are more, they are picked at random each
 * time.
 */
export const MAX_ADDRESSES_OF_NAME: number = 32

/**
 * Bytes of bulk that may be on their way, unconfirmed, on a connection that control uses too; a single message may be
 * longer. So control waits behind one message at most, or behind this much (H94).
 */
export const MAX_SHARED_BULK_BYTES: number = 64 * 1024
/** A frame of this size fits into one packet on any network, bytes. */
export const ONE_PACKET_BYTES: number = 500
/** How long bulk waits, at most, for the peer to confirm what went over the other lane before it moves on, ms. */
export const MOVE_PATIENCE_MS: number = 1000

/** Places that are tried for one peer; those that were named first. */
export const MAX_PLACES: number = 8
/** Places remembered for one peer because it answered there when somebody else was dialled, the last ones. */
export const MAX_FOUND_PLACES: number = 2
/** A place that hasn't answered after this time no longer keeps the next one waiting, ms. */
export const NEXT_PLACE_MS: number = 500
/**
 * A peer dials only when it has no connection for a lane, and gives up after the time for a hello. So a connection that
 * is older than this is dead at the other end when the peer opens another one, ms.
 */
export const TWIN_MS: number = 6000
