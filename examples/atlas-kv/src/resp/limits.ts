// Limits on the resources that a client can make the RESP server hold. Exceeding one results in an error reply, a
// paused socket, or a protocol error that closes the connection.

/**
 * Maximum size of an encoded command in the log, and of one argument, in bytes. A larger one gets an error reply, and
 * the connection stays open. This is the default for components that are given no limit; a server uses --max-value.
 */
export const COMMAND_BYTES: number = 1024 * 1024
/** Maximum size of an inline command, without its line ending, in bytes. As in Redis, a larger one is a protocol error. */
export const INLINE_BYTES: number = 64 * 1024
/** The overhead counted for each argument, because even a short one takes memory and time. */
export const ARGUMENT_COST = 32
/**
 * Maximum total size of a command's arguments, as a multiple of the argument size limit. A larger command gets an error
 * reply, and the connection stays open.
 */
export const ARGUMENTS_PER_COMMAND = 4
/**
 * Maximum total argument bytes of an oversized command that is read and discarded. Equals Redis's value size limit.
 * More is a protocol error.
 */
export const SKIPPED_BYTES: number = 512 * 1024 * 1024
/** Maximum number of arguments, including the command name, from an unauthenticated client. Same as in Redis. */
export const UNAUTHENTICATED_ARGUMENTS = 10
/** Maximum size of one argument from an unauthenticated client, in bytes. */
export const UNAUTHENTICATED_BULK_BYTES: number = 16 * 1024
/** Maximum number of commands parsed per batch. The rest stay unparsed. */
export const BATCH_COMMANDS = 1024
/** Maximum bytes of commands parsed per batch. */
export const BATCH_BYTES: number = 512 * 1024
/** A connection's socket is paused once its unparsed input exceeds this many bytes. */
export const INPUT_BYTES: number = 2 * 1024 * 1024
/**
 * Input is read beyond INPUT_BYTES once a connection's replies have made no progress for this long, because its client
 * may not read until it has sent its whole pipeline.
 */
export const READ_AHEAD_MS = 1_000
/** Bytes of encoded replies that are buffered before they are flushed to the socket. */
export const FLUSH_BYTES: number = 256 * 1024
/** Maximum bytes of values read for one connection before its replies are sent. A single reply may be larger. */
export const ANSWERS_BYTES: number = 4 * 1024 * 1024
/** Maximum size of one reply, such as an MGET of many large values, in bytes. A larger one is replaced by an error. */
export const REPLY_BYTES: number = 64 * 1024 * 1024
/** Maximum bytes of pending input and replies across all connections. Above it, the worst offender is closed. */
export const CLIENTS_BYTES: number = 512 * 1024 * 1024
/** Maximum number of concurrent connections. Further clients get an error and are disconnected. */
export const MAX_CONNECTIONS = 10_000
/** Time that a rejected client is given to read the error. */
export const REJECT_LINGER_MS = 1_000
/** Time within which a connection must authenticate, if a password is required, before it is closed. */
export const LOGIN_MS: number = 60 * 1000
/**
 * At the connection limit, a connection that has sent no complete command, or hasn't authenticated, within this time is
 * closed in favour of a new one.
 */
export const SILENT_MS: number = 10 * 1000
/** Idle timeout: a connection that neither reads nor writes for this long is closed. */
export const IDLE_MS: number = 60 * 60 * 1000
/**
 * A connection is closed if its client doesn't read one chunk of replies (FLUSH_BYTES or one value) within this time,
 * or pauses this long in the middle of a command.
 */
export const STALLED_MS: number = 60 * 1000
/**
 * Time that batched reads from several connections may use in one event loop turn, in ms. The rest run in a later turn,
 * because any read may be a script.
 */
export const LONG_READS_MS = 25
