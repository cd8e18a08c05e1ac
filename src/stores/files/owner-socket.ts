// A Unix socket in the directory, through which processes on the same machine detect its owner immediately. The kernel
// closes it however the process exits. On file systems without sockets (Docker Desktop shares, Windows drives under
// WSL2, SMB), only the heartbeat file is used.
import { createHash, randomUUID } from 'node:crypto'
import { type FileHandle, open, symlink, unlink } from 'node:fs/promises'
import { connect, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { hasCode } from '../../base/values.js'
import { lacksDescriptors } from './descriptor-reserve.js'
import { isExhaustion, retryOnExhaustion } from './exhaustion.js'

/** Maximum length of a socket path, bytes. Including the final zero, macOS and BSD allow 104, Linux 108. */
const MAX_PATH_BYTES = 103

/**
 * Result of probing a socket. `refused`: no process on this machine listens. `unknown`: the socket is missing or
 * belongs to another user.
 */
type Answer = 'lives' | 'refused' | 'unknown'

export class OwnerSocket {
  readonly #directory: string
  #server: Server | null = null
  #handle: FileHandle | null = null
  /** A short link to the directory, if its own path is too long for a socket. */
  #link: string | null = null
  #root = ''

  constructor(directory: string) {
    this.#directory = directory
  }

  /**
   * Starts listening on a socket file with that name, unless the directory doesn't support sockets.
   * Windows uses one named pipe per directory instead, and this rejects with EADDRINUSE while another process holds it.
   */
  async listen(name: string): Promise<void> {
    if (process.platform === 'win32') {
      const digest = createHash('sha256').update(this.#directory.toLowerCase()).digest('hex')
      this.#server = await listen(`\\\\.\\pipe\\helios-raft-${digest}`)
      return
    }
    try {
      this.#root = await this.#shortPath(name)
      this.#server = await retryOnExhaustion(() => listen(`${this.#root}/${name}`))
    } catch (error) {
      // Regular files can be created in this directory, so any error other than resource exhaustion means that it
      // doesn't support sockets (the error code varies by system). An exhaustion error gets the socket's real path,
      // because the shortened path used for listening is no longer valid when the error is diagnosed.
      if (isExhaustion(error)) throw Object.assign(error as Error, { path: join(this.#directory, name) })
    }
  }

  /** Checks whether a process is listening on the named socket. Rejects if no file descriptor is available. */
  async ask(name: string): Promise<Answer> {
    // This process holds the named pipe, so no other local process can own the directory.
    if (process.platform === 'win32') return 'refused'
    return await retryOnExhaustion(() => probeSocket(`${this.#root}/${name}`))
  }

  /** Stops listening. Idempotent. */
  async close(): Promise<void> {
    const server = this.#server
    this.#server = null
    if (server !== null) await new Promise((closed) => server.close(closed))
    await this.#handle?.close()
    this.#handle = null
    if (this.#link !== null) await unlink(this.#link)
    this.#link = null
  }

  /** Returns a path to the directory that is short enough for a socket address. */
  async #shortPath(name: string): Promise<string> {
    if (process.platform === 'linux') {
      this.#handle = await retryOnExhaustion(() => open(this.#directory, 'r'))
      return `/proc/self/fd/${this.#handle.fd}`
    }
    if (Buffer.byteLength(join(this.#directory, name)) <= MAX_PATH_BYTES) return this.#directory
    const link = join(tmpdir(), randomUUID().slice(0, 13))
    await symlink(this.#directory, link)
    this.#link = link
    return link
  }
}

function listen(path: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy())
    server.once('error', reject)
    // `exclusive`: otherwise a node:cluster worker would have its primary listen, where the path resolves differently.
    // `writableAll`: the next process, of any user, must be able to connect to detect an abandoned socket.
    server.listen({ path, exclusive: true, writableAll: true }, () => {
      // Ignore later errors. A connection that arrives while no descriptor is free is dropped, but the connecting
      // process has still learned that the lock is held.
      server.off('error', reject)
      server.on('error', () => undefined)
      // The lock must not keep the process alive.
      server.unref()
      resolve(server)
    })
  })
}

/**
 * Probes a socket. The kernel accepts connections for a busy or suspended process, and returns a different error when
 * the backlog is full. Only a refused connection therefore means that no process is listening.
 */
function probeSocket(path: string): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const socket = connect(path)
    socket.once('connect', () => {
      socket.destroy()
      resolve('lives')
    })
    socket.once('error', (error) => {
      if (lacksDescriptors(error)) reject(error)
      else if (hasCode(error, 'ECONNREFUSED')) resolve('refused')
      else resolve(hasCode(error, 'ENOENT', 'EACCES') ? 'unknown' : 'lives')
    })
  })
}
