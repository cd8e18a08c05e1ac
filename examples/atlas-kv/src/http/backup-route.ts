// GET /admin/backup: streams the state at a linearizable index, for `atlasctl backup` to verify and save. A failure
// before the first byte is a normal error response. A later failure drops the connection, so that the client sees a
// truncated stream. A node serves only a few backups concurrently, and evicts a stalled client to admit a new one.
import { setTimeout as wait } from 'node:timers/promises'
import { isRaftError } from 'helios-raft'
import type { HttpBindings } from '@hono/node-server'
import type { Context } from 'hono'
import type { HttpAppOptions } from './app-options.js'
import { HttpError } from '../admin/http-error.js'

/** Timeout for the first byte, in ms. Starting a backup takes a read and a snapshot of the whole state. */
const BEGIN_MS = 30_000
/** A client that hasn't read a chunk for this many ms may be evicted. */
const STALLED_MS = 2_000
// Retry count and interval while the node releases an evicted backup.
const RELEASE_ATTEMPTS = 50
const RELEASE_MS = 20

type Chunk = IteratorResult<Uint8Array, unknown>

interface StartedBackup {
  readonly backup: AsyncIterator<Uint8Array>
  readonly first: Chunk
}

export class BackupRoute {
  readonly #node: HttpAppOptions['node']
  /**
   * Backups that are waiting for their client to read, longest wait first. Maps each one's abort function to the time
   * it began waiting.
   */
  readonly #waiting = new Map<() => void, number>()

  constructor({ node }: Pick<HttpAppOptions, 'node'>) {
    this.#node = node
  }

  async handle(c: Context): Promise<Response> {
    // HEAD is routed like GET but discards the body, so the backup would never be consumed.
    if (c.req.raw.method !== 'GET') throw new HttpError(405, 'METHOD_NOT_ALLOWED', 'backups support only GET')
    // Unit tests of the routes have no connection.
    const { incoming } = (c.env ?? {}) as Partial<HttpBindings>
    const body = this.#bodyOf(await this.#begin(), () => incoming?.socket.destroy())
    return new Response(body, { headers: { 'Content-Type': 'application/octet-stream', 'Cache-Control': 'no-store' } })
  }

  async #begin(): Promise<StartedBackup> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#open()
      } catch (error) {
        const mayTryAgain = isRaftError(error, 'RAFT_OVERLOADED') && attempt < RELEASE_ATTEMPTS
        if (!mayTryAgain || (attempt === 0 && !this.#evictStalled())) throw error
        await wait(RELEASE_MS)
      }
    }
  }

  async #open(): Promise<StartedBackup> {
    const abort = new AbortController()
    const timer = setTimeout(() => abort.abort(), BEGIN_MS)
    try {
      const backup = this.#node.backup({ signal: abort.signal })[Symbol.asyncIterator]()
      return { backup, first: await backup.next() }
    } catch (error) {
      if (!abort.signal.aborted) throw error
      throw new HttpError(503, 'RAFT_TIMEOUT', `no backup began within ${BEGIN_MS / 1000} s: is a majority up?`)
    } finally {
      clearTimeout(timer)
    }
  }

  #evictStalled(): boolean {
    const [longest] = this.#waiting
    if (longest === undefined || performance.now() - longest[1] < STALLED_MS) return false
    longest[0]()
    return true
  }

  #bodyOf({ backup, first }: StartedBackup, hangUp: () => void): ReadableStream<Uint8Array> {
    let next: Chunk | null = first
    const end = async (): Promise<void> => {
      this.#waiting.delete(cut)
      await backup.return?.()
    }
    const cut = (): void => {
      hangUp()
      void end()
    }
    this.#waiting.set(cut, performance.now())
    return new ReadableStream<Uint8Array>(
      {
        pull: async (controller) => {
          this.#waiting.delete(cut)
          const { done, value } = next ?? (await backup.next())
          next = null
          if (done === true) return controller.close()
          controller.enqueue(value)
          this.#waiting.set(cut, performance.now())
        },
        cancel: end,
      },
      // Disable read-ahead, so that the client applies backpressure.
      { highWaterMark: 0 },
    )
  }
}
