// The public types of channels, and what each call promises.
import type { Plain } from '../value-types.js'

/** Messages to the processes that are there now, from `cluster.channel(name)`. Nothing of them is stored. */
export interface Channel<M> {
  /**
   * Sends to all processes, this one too, and returns at once. Each gets the message once or not at all, in the order of this process.
   * @throws RaftError RAFT_INVALID_OPTION (it is no plain data), RAFT_TOO_LARGE, RAFT_OVERLOADED (too many channels), RAFT_STOPPED
   */
  send<Given = M>(message: Plain<M, Given>, options?: SendOptions): void
  /**
   * What arrives from the call on, also before anybody reads. It ends by `break`, by the signal, and when the cluster is closed. Who
   * reads too slowly loses the oldest messages, and `missed` counts them.
   * @throws RaftError RAFT_STOPPED: the cluster was closed before the call. The loop throws when the node of this process fails
   */
  listen(options?: ListenOptions): AsyncIterable<Delivery<M>>
}

/** Options of `send` of a channel. */
export interface SendOptions {
  /** The id of the one process that gets it; nobody does if there is none of that id. @defaultValue all */
  readonly to?: string | undefined
}

/** Options of `listen` of a channel. */
export interface ListenOptions {
  /** Ends the loop. */
  readonly signal?: AbortSignal | undefined
}

/** A message, or the news that some were lost. */
export interface Delivery<M> {
  /** The id of the process that sent it. */
  readonly from: string
  /** This listener's own copy. Absent when there is only a loss to tell. */
  readonly message?: M
  /** How many messages of that sender were lost right before this one. */
  readonly missed: number
}

/** Options of `socketIoAdapter`. */
export interface SocketIoAdapterOptions {
  /** Servers with different channels know nothing of each other. @defaultValue 'socket.io' */
  readonly channel?: string | undefined
  /** How often a quiet server says that it is there, ms. Named as in Socket.IO. @defaultValue 5_000 */
  readonly heartbeatInterval?: number | undefined
  /** After so much silence nobody waits for the answers of a server any more, ms. @defaultValue 10_000 */
  readonly heartbeatTimeout?: number | undefined
}
