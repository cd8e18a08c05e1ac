// GET /watch: streams data changes as server-sent events, on any node, from any index still in that node's history. The
// only per-client state is a cursor into the history and the chunk being sent.
import type { HttpBindings } from '@hono/node-server'
import type { LogIndex } from 'helios-raft'
import type { Context } from 'hono'
import type { Identity } from '../access/rights.js'
import { badRequest, HttpError } from '../admin/http-error.js'
import type { ByteString } from '../state-machine/byte-string.js'
import type { HttpAppOptions } from './app-options.js'
import { clientOf } from './authorize.js'
import { eventText } from './change-event.js'
import { ChangeHistory } from './change-history.js'
import { prefixIn } from './key-list.js'

export const WATCH_PARAMETERS: readonly string[] = ['prefix', 'from']

/** Limits watchers so that connections remain available for other requests. */
const MAX_WATCHERS = 500
/** Keep-alive interval. Proxies and clients treat a long-silent connection as dead. */
const HEARTBEAT_MS = 5_000
/** Reconnect delay sent to browsers, in ms. */
const RETRY_MS = 1_000

interface Watcher {
  readonly identity: Identity | null
  readonly ended: AbortController
}

type WatchOptions = Pick<HttpAppOptions, 'node' | 'machine' | 'access' | 'makeRoom' | 'closing' | 'heartbeatMs'>

export class WatchRoute {
  readonly #options: WatchOptions
  readonly #history: ChangeHistory
  readonly #watchers = new Set<Watcher>()

  constructor(options: WatchOptions, history: ChangeHistory = new ChangeHistory()) {
    const { machine, access, closing } = options
    this.#options = options
    this.#history = history
    machine.follow(history)
    access.onChange(() => this.#end(({ identity }) => identity !== null && !access.accepts(identity)))
    closing?.addEventListener('abort', () => this.#end(() => true))
  }

  async handle(c: Context): Promise<Response> {
    // HEAD is routed like GET but discards the body, so the events would never be consumed.
    if (c.req.raw.method !== 'GET') throw new HttpError(405, 'METHOD_NOT_ALLOWED', 'watches support only GET')
    const prefix = prefixIn(new URL(c.req.url).search)
    const asked = resumeIndexOf(c.req.header('Last-Event-ID'), c.req.query('from'))
    if (this.#watchers.size >= MAX_WATCHERS) {
      throw new HttpError(503, 'CROWDED', `this node has ${MAX_WATCHERS} watchers already: ask another one`)
    }
    const watcher: Watcher = { identity: clientOf(c), ended: new AbortController() }
    this.#watchers.add(watcher)
    endWithClient(c, watcher)
    try {
      const cursor = await this.#begin(asked)
      const body = this.#bodyOf(this.#text(cursor, prefix, watcher.ended.signal), watcher)
      const headers = { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store', Connection: 'close' }
      return new Response(body, { headers })
    } catch (error) {
      this.#watchers.delete(watcher)
      throw error
    }
  }

  /**
   * Returns the index after which events start. First waits until this node has applied every write acknowledged before
   * the request.
   */
  async #begin(asked: LogIndex | null): Promise<LogIndex> {
    const { index } = await this.#options.node.read(() => undefined, { consistency: 'linearizable' })
    if (asked === null) return index
    const way = 'read the keys again (GET /kv?prefix=), and send the X-Raft-Index of that answer as Last-Event-ID'
    if (asked > index) {
      throw new HttpError(
        410,
        'GONE',
        `this cluster has not reached index ${asked}, so it is a different cluster or was restored: ${way}`,
      )
    }
    const { evictedIndex } = this.#history
    if (asked >= evictedIndex) return asked
    throw new HttpError(
      410,
      'GONE',
      `this node has the changes after index ${evictedIndex}, and none before: ask another node, or ${way}`,
    )
  }

  async *#text(from: LogIndex, prefix: ByteString, ended: AbortSignal): AsyncGenerator<string> {
    const { heartbeatMs = HEARTBEAT_MS } = this.#options
    let cursor = from
    // An id without data is not an event, but it still sets the position to resume from.
    yield `retry: ${RETRY_MS}\nid: ${cursor}\n\n`
    while (!ended.aborted && cursor >= this.#history.evictedIndex) {
      const entry = this.#history.behind(cursor)
      if (entry !== null) {
        yield* eventText(entry, prefix)
        cursor = entry.index
        continue
      }
      cursor = Math.max(cursor, this.#history.appliedIndex)
      if (!(await this.#waitForEntry(heartbeatMs, ended))) yield `: still here\nid: ${cursor}\n\n`
    }
  }

  /** Resolves to true if an entry is applied or the watch ends within `ms`, and to false on timeout. */
  #waitForEntry(ms: number, ended: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (isHeard: boolean): void => {
        clearTimeout(timer)
        unsubscribe()
        ended.removeEventListener('abort', wake)
        resolve(isHeard)
      }
      const wake = (): void => settle(true)
      const unsubscribe = this.#history.onNext(wake)
      const timer = setTimeout(() => settle(false), ms)
      ended.addEventListener('abort', wake)
      if (ended.aborted) wake()
    })
  }

  /** Wraps the text in a stream without read-ahead, so that the client applies backpressure. */
  #bodyOf(text: AsyncGenerator<string>, watcher: Watcher): ReadableStream<Uint8Array> {
    const { makeRoom } = this.#options
    const end = (): void => {
      watcher.ended.abort()
      this.#watchers.delete(watcher)
    }
    return new ReadableStream<Uint8Array>(
      {
        pull: async (controller) => {
          for (;;) {
            const { done, value } = await text.next()
            if (done === true) {
              end()
              return controller.close()
            }
            await makeRoom?.(value.length)
            if (value === '') continue
            return controller.enqueue(Buffer.from(value))
          }
        },
        cancel: end,
      },
      { highWaterMark: 0 },
    )
  }

  #end(isMeant: (watcher: Watcher) => boolean): void {
    for (const watcher of this.#watchers) if (isMeant(watcher)) watcher.ended.abort()
  }
}

/** Ends the watch when the client closes its side. A client that has left looks the same, and must not keep its slot. */
function endWithClient(c: Context, { ended }: Watcher): void {
  const { incoming, outgoing } = (c.env ?? {}) as Partial<HttpBindings>
  if (incoming === undefined || outgoing === undefined) return
  const { socket } = incoming
  const end = (): void => ended.abort()
  if (socket.readableEnded) return end()
  socket.once('end', end)
  outgoing.once('close', () => socket.off('end', end))
}

/** Returns the index to resume after, or null for new changes only. A reconnecting browser sends Last-Event-ID. */
function resumeIndexOf(lastId: string | undefined, from: string | undefined): LogIndex | null {
  if (lastId !== undefined && lastId !== '') return indexIn(lastId, 'Last-Event-ID')
  return from === undefined ? null : Math.max(0, indexIn(from, 'from') - 1)
}

function indexIn(text: string, where: string): LogIndex {
  const index = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN
  if (Number.isSafeInteger(index)) return index
  throw badRequest(`${where} is ${JSON.stringify(text)}, but an index is needed, the id of an event`)
}
