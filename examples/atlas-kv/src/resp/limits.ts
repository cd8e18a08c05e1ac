// What a client can make the RESP server hold at most. Beyond a limit there is an error in place of the answer, a pause
// of the socket, or a protocol error that ends the connection.

/**
 * Largest encoded command in the log, bytes; also the largest argument. Above it: an error, and the connection stays open. This is the
 * default for components that are given no limit; a server uses --max-value.
 */
export const COMMAND_BYTES: number = 1024 * 1024
/** Largest inline command, bytes. Beyond: protocol error. */
export const INLINE_BYTES: number = 4 * 1024
/** The overhead counted for each argument, because even a short one takes memory and time. */
export const ARGUMENT_COST = 32
/** All arguments of one command together, as a multiple of the largest. Above it: an error, and the connection stays open. */
export const ARGUMENTS_PER_COMMAND = 4
/** All arguments of a command that is read to its end without being kept, bytes: as large as a value of Redis. Beyond: protocol error. */
export const SKIPPED_BYTES: number = 512 * 1024 * 1024
/** Maximum arguments of a command, including its name, from a client that hasn't authenticated yet; as in Redis. */
export const STRANGER_ARGUMENTS = 10
/** Bytes of each of them. */
export const STRANGER_BULK_BYTES: number = 16 * 1024
/** Commands of one connection that are parsed at a time; the rest wait unparsed. */
export const BATCH_COMMANDS = 1024
/** Bytes of commands that are parsed at a time. */
export const BATCH_BYTES: number = 512 * 1024
/** Unparsed bytes of one connection past which its socket is paused. */
export const INPUT_BYTES: number = 2 * 1024 * 1024
/** Encoded replies that are gathered before they go to the socket, bytes. */
export const FLUSH_BYTES: number = 256 * 1024
/** Values that are read for one connection before their replies are sent, bytes; a single reply may have more. */
export const ANSWERS_BYTES: number = 4 * 1024 * 1024
/** Largest single reply, bytes (an MGET of many large values). Beyond: an error in its place. */
export const REPLY_BYTES: number = 64 * 1024 * 1024
/** What all connections hold together, bytes: input that waits, and replies. Beyond: the worst one is closed. */
export const CLIENTS_BYTES: number = 512 * 1024 * 1024
/** Connections at a time. Beyond: an error and a close. */
export const MAX_CONNECTIONS = 10_000
/** How long a client that is turned away has to read why. */
export const FAREWELL_MS = 1_000
/** A connection that has shown no password by then is closed, if one is needed. */
export const LOGIN_MS: number = 60 * 1000
/** A connection that has sent no whole command for that long, or not the password, gives its place to a new one when all are taken. */
export const SILENT_MS: number = 10 * 1000
/** A connection that neither reads nor writes for that long is closed. */
export const IDLE_MS: number = 60 * 60 * 1000
/**
 * A connection is closed if it doesn't read a piece of its replies (FLUSH_BYTES or one value) within this time, or if
 * it pauses this long in the middle of a command.
 */
export const STALLED_MS: number = 60 * 1000
/** How much of one turn connections that read together may use, ms. The rest get another turn: each read may be a script. */
export const LONG_READS_MS = 25
