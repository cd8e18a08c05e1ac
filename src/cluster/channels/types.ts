// The public types of channels, and what each call guarantees.
import type { Plain } from '../value-types.js'

/**
 * Delivers messages to the processes that are currently running. Returned by `cluster.channel(name)`. Messages are
 * never stored.
 */
export interface Channel<M> {
  /**
   * Sends to all processes, including this one, and returns immediately. Each receives the message at most once, in the
   * order this process sent it.
   * @throws RaftError RAFT_INVALID_OPTION (not plain data), RAFT_TOO_LARGE, RAFT_STOPPED
   */
  send<Given = M>(message: Plain<M, Given>, options?: SendOptions): void
  /**
   * Yields the messages that arrive after the call, including those that arrive before the first read. It ends on
   * `break`, when the signal aborts, or when the cluster is closed. A reader that is too slow loses the oldest
   * messages, and `missed` counts them.
   * @throws RaftError RAFT_STOPPED: the cluster was closed before the call. The loop throws when the node of this process fails
   */
  listen(options?: ListenOptions): AsyncIterable<Delivery<M>>
}

/** Options of `Channel.send`. */
export interface SendOptions {
  /**
   * The id of the only process to send to. If no process has that id, the message is dropped.
   * @defaultValue all
   */
  readonly to?: string | undefined
}

/** Options of `Channel.listen`. */
export interface ListenOptions {
  /** Ends the iteration when aborted. */
  readonly signal?: AbortSignal | undefined
}

/** A message, or a notice that some were lost. */
export interface Delivery<M> {
  /** The id of the sending process. */
  readonly from: string
  /** This listener's own copy. Absent when there is only a loss to report. */
  readonly message?: M
  /**
   * How many messages from that sender were lost right before this one. It may overcount after this process restarts.
   * It omits a dead sender's last messages, drops on over 1,024 channels, which are logged, and messages sent before
   * the sender's node was ready.
   */
  readonly missed: number
}

/** Options of `socketIoAdapter`. */
export interface SocketIoAdapterOptions {
  /** Name of the channel. Servers on different channels are isolated from each other. @defaultValue 'socket.io' */
  readonly channel?: string | undefined
  /**
   * How often an idle server sends a heartbeat, in ms. The option has the same name as in Socket.IO.
   * @defaultValue 5_000
   */
  readonly heartbeatInterval?: number | undefined
  /**
   * How long a Socket.IO server may be silent before the other servers stop waiting for its responses, in ms. They
   * don't wait for a process that has exited on a machine that still responds.
   * @defaultValue 10_000
   */
  readonly heartbeatTimeout?: number | undefined
}
