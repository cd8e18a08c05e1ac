// A socket in a directory, by which the processes of one machine find its owner at once. The kernel closes it with the
// process, however it dies. Releases up to 0.1 support nothing else, so it is kept alongside the sign of life. Some
// file systems don't support sockets: Docker Desktop shares, Windows drives under WSL2, SMB. There only the sign is
// used.
import { createHash, randomUUID } from 'node:crypto'
import { type FileHandle, open, symlink, unlink } from 'node:fs/promises'
import { connect, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { hasCode } from '../../values.js'
import { lacksDescriptors } from './descriptor-reserve.js'
import { isExhaustion, retryOnExhaustion } from './exhaustion.js'

/** Maximum length of a socket path, bytes. Including the final zero, macOS and BSD allow 104, Linux 108. */
const MAX_PATH_BYTES = 103

/** `refused`: nobody listens on this machine. `unknown`: it belongs to another user, or there is none. */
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
   * Returns whether the socket is a file of that name now; some directories can't hold one. On Windows there is a pipe
   * instead, one for each directory: rejects with EADDRINUSE while another process has it.
   */
  async listen(name: string): Promise<boolean> {
    if (process.platform === 'win32') {
      const digest = createHash('sha256').update(this.#directory.toLowerCase()).digest('hex')
      this.#server = await listen(`\\\\.\\pipe\\helios-raft-${digest}`)
      return false
    }
    try {
      this.#root = await this.#shortPath(name)
      this.#server = await retryOnExhaustion(() => listen(`${this.#root}/${name}`))
      return true
    } catch (error) {
      // The directory takes other files, so it is sockets that it doesn't support. Each system has a different code for
      // that. Its address is no path any more when somebody looks for what is short.
      if (isExhaustion(error)) throw Object.assign(error as Error, { path: join(this.#directory, name) })
      return false
    }
  }

  /** Whether a process listens at that name. Rejects when this process has no descriptor to ask with. */
  async ask(name: string): Promise<Answer> {
    // The holder of the pipe knows that nobody else had it.
    if (process.platform === 'win32') return 'refused'
    return await retryOnExhaustion(() => answerOf(`${this.#root}/${name}`))
  }

  /** Idempotent. */
  async close(): Promise<void> {
    const server = this.#server
    this.#server = null
    if (server !== null) await new Promise((closed) => server.close(closed))
    await this.#handle?.close()
    this.#handle = null
    if (this.#link !== null) await unlink(this.#link)
    this.#link = null
  }

  /** A path to the directory that is short enough for a socket in it. */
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
    // `exclusive`: otherwise a worker of node:cluster has its primary listen, where the path leads elsewhere.
    // `writableAll`: the next process, of any user, must be able to connect, to find out that a socket is abandoned.
    server.listen({ path, exclusive: true, writableAll: true }, () => {
      // A connection that arrives while the process has no descriptor left is lost. The caller has still learned that
      // the lock is held.
      server.off('error', reject)
      server.on('error', () => undefined)
      // The lock must not keep the process alive.
      server.unref()
      resolve(server)
    })
  })
}

/**
 * The kernel accepts for a process that is busy or suspended, and answers with another error when too many wait for it.
 * So only a refused connection means that nobody listens.
 */
function answerOf(path: string): Promise<Answer> {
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
