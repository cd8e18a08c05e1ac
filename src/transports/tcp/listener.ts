// The listening socket. Binds the port, reports the bound address, and passes on accepted sockets. A bind failure
// becomes one clear error.
import { RaftError } from '../../base/errors.js'
import { formatHostPort, type ResolvedTcpOptions } from './options.js'
import type { TcpPlatform, TcpServer, TcpSocket } from './platform.js'

/** Human-readable explanations for the error codes of a failed bind. */
const REASONS: ReadonlyMap<string, string> = new Map([
  ['EADDRINUSE', 'the port is taken: stop the other program or choose another port'],
  ['EADDRNOTAVAIL', 'this machine has no such address: choose one of its own'],
  ['EACCES', 'this user may not bind it: choose port 1024 or higher'],
  ['ENOTFOUND', 'the name is unknown: check it, or give an address'],
])

export class Listener {
  readonly #server: TcpServer
  /** The bound `host:port`. */
  readonly address: string

  private constructor(server: TcpServer, address: string) {
    this.#server = server
    this.address = address
  }

  /** @throws RaftError RAFT_INVALID_OPTION when the address can't be bound */
  static async open(
    { listen, listenText }: ResolvedTcpOptions,
    platform: Pick<TcpPlatform, 'listen'>,
    onSocket: (socket: TcpSocket) => void,
  ): Promise<Listener> {
    try {
      const server = await platform.listen(listen, onSocket)
      const host = listen.host === '' ? (server.hasIPv6 === true ? '::' : '0.0.0.0') : listen.host
      return new Listener(server, formatHostPort({ host, port: server.port }))
    } catch (error) {
      throw bindError(listenText, error)
    }
  }

  /** Resolves when the port is free and every accepted socket is closed. */
  close(): Promise<void> {
    return this.#server.close()
  }
}

function bindError(listen: string, error: unknown): RaftError {
  const { code = 'unknown error', message } = error as NodeJS.ErrnoException
  const reason = REASONS.get(code) ?? message
  return new RaftError('RAFT_INVALID_OPTION', `Can't listen on ${listen} (${code}): ${reason}.`, { cause: error })
}
