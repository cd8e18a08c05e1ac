// GET /watch delivers each change once, in log order, from where the client left off, and returns 410 if that history
// is gone.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Hono } from 'hono'
import * as fc from 'fast-check'
import { eventText } from '../../src/http/change-event.js'
import { ChangeHistory, historyBytes } from '../../src/http/change-history.js'
import { HttpServer } from '../../src/http/http-server.js'
import type { KvCommand } from '../../src/state-machine/command.js'
import { keyJson, valueJson } from '../../src/http/kv-json.js'
import { PARTS } from '../../src/state-machine/key-table.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { KvState } from '../../src/state-machine/kv-state.js'
import { NEVER } from '../../src/state-machine/stored-value.js'
import { bySize } from '../../../../test/support/test-size.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { accessOf, OPEN } from './access.js'
import { applyAll, arbLog, META } from './commands.js'
import { EventReader } from './event-reader.js'
import { httpAppOf, httpOptionsOf, SingleNode } from './single-node.js'

const readers: EventReader[] = []
let node: SingleNode
let app: Hono
let closing: AbortController

beforeEach(() => {
  node = new SingleNode()
  closing = new AbortController()
  app = httpAppOf(node, undefined, OPEN, { closing: closing.signal, heartbeatMs: 5 })
})

afterEach(async () => {
  for (const reader of readers.splice(0)) await reader.end()
})

const ask = async (path: string, headers: Record<string, string> = {}): Promise<Response> =>
  app.request(`http://127.0.0.1:8080${path}`, { headers: { Host: 'localhost', ...headers } })

async function watch(path = '/watch', headers: Record<string, string> = {}): Promise<EventReader> {
  const response = await ask(path, headers)
  expect([response.status, response.headers.get('Content-Type')]).toEqual([200, 'text/event-stream'])
  const reader = new EventReader(response.body as never)
  readers.push(reader)
  return reader
}

const set = (key: string, value = '1', inMs = 0): KvCommand => ({
  type: 'set',
  key,
  value: Buffer.from(value),
  condition: 'always',
  expiry: inMs === 0 ? null : { inMs },
  returnPrevious: false,
})
const put = (key: string, value: string, index: number) => ({ type: 'put', key, value, index, expiresAt: null })

describe('GET /watch', () => {
  it('GET /watch sends one event per log entry that wrote, deleted, expired or flushed keys', async () => {
    const events = await watch()
    await node.propose(set('a'))
    await node.propose({ type: 'delete', keys: ['a', 'none'] })
    await node.propose({ type: 'delete', keys: ['none'] })
    await node.propose(set('b', '2', 1_000))
    node.wallTime = () => 1_001_000
    await node.propose({
      type: 'setMany',
      pairs: [
        ['c', Buffer.from('3')],
        ['d', Buffer.of(255)],
      ],
    })
    await node.propose({ type: 'flushAll' })
    const seen = []
    for (let i = 0; i < 5; i++) seen.push(await events.next())
    const expiresAt = new Date(1_001_000).toISOString()
    expect(seen).toEqual([
      { id: '1', data: { index: 1, changes: [put('a', '1', 1)] } },
      { id: '2', data: { index: 2, changes: [{ type: 'delete', key: 'a' }] } },
      { id: '4', data: { index: 4, changes: [{ ...put('b', '2', 4), expiresAt }] } },
      {
        id: '5',
        data: {
          index: 5,
          changes: [{ type: 'expire', key: 'b' }, put('c', '3', 5), { ...put('d', '/w==', 5), encoding: 'base64' }],
        },
      },
      { id: '6', data: { index: 6, changes: [{ type: 'flush' }] } },
    ])
  })

  it('GET /watch streams only new changes by default, starts at the log index in ?from=, and resumes after a Last-Event-ID header', async () => {
    for (const key of ['a', 'b', 'c']) await node.propose(set(key))
    const now = await watch()
    await node.propose(set('d'))
    expect((await now.next())?.id).toBe('4')
    expect((await (await watch('/watch?from=2')).next())?.id).toBe('2')
    expect((await (await watch('/watch?from=1', { 'Last-Event-ID': '2' })).next())?.id).toBe('3')
  })

  it("GET /watch?prefix= streams changes to matching keys only, but still advances the stream's last event id when other keys change", async () => {
    const events = await watch('/watch?prefix=user%3A')
    await node.propose(set('other'))
    await node.propose(set('user:1'))
    expect((await events.next())?.data.changes).toEqual([put('user:1', '1', 2)])
    await node.propose(set('other'))
    const next = events.next()
    while (events.lastId !== '3') await new Promise((resolve) => setImmediate(resolve))
    expect(events.comments).toContain(': still here')
    await node.propose(set('user:2'))
    expect((await next)?.id).toBe('4')
  })

  it('GET /watch sends a single write of thousands of keys as one event that lists every matching key', {
    tags: 'slow',
  }, async () => {
    const keys = Array.from({ length: 5_000 }, (_, i) => `key:${i}`)
    const events = await watch('/watch?prefix=key:')
    await node.propose({ type: 'setMany', pairs: [...keys, 'other'].map((key) => [key, Buffer.from('1')] as const) })
    const { changes } = (await events.next())?.data
    expect(changes.map(({ key }: { key: string }) => key)).toEqual(keys)
  })

  it("GET /watch returns 410 for an index before a restored snapshot or beyond the cluster's log", async () => {
    for (const key of ['a', 'b']) await node.propose(set(key))
    const events = await watch()
    const configuration = { members: [], votersOutgoing: [] }
    const meta = { lastIncludedIndex: 2, lastIncludedTerm: 1, lastIncludedTimestamp: 0, configurationIndex: 0 }
    const snapshot = node.machine.snapshot({ signal: closing.signal } as never)
    await node.machine.restore(snapshot, { ...meta, configuration })
    await node.propose(set('c'))
    expect((await events.next())?.id).toBe('3')
    for (const [path, reason] of [
      ['/watch?from=2', /after index 2, and none before/],
      ['/watch?from=9', /a different cluster/],
    ] as const) {
      const gone = await ask(path)
      expect([gone.status, ((await gone.json()) as any).error.message]).toEqual([410, expect.stringMatching(reason)])
    }
    expect((await (await watch('/watch?from=3')).next())?.id).toBe('3')
  })

  it.each(['from=x', 'from=-1', 'since=1', 'from='])('GET /watch?%s returns 400', async (query) => {
    expect((await ask(`/watch?${query}`)).status).toBe(400)
  })

  it('a GET /watch event stream ends when the server shuts down, so that the client can resume on another node', async () => {
    const events = await watch()
    closing.abort()
    expect(await events.next()).toBe(null)
  })

  it("GET /watch requires read permission, and an open stream ends when its user's password is changed", {
    tags: 'slow',
  }, async () => {
    const directory = tempDirectory('atlas-watch-')
    const usersFile = join(directory, 'users')
    writeFileSync(usersFile, 'root admin of root\nann read of ann\n', { mode: 0o600 })
    const access = await accessOf({ usersFile })
    const server = new HttpServer({ ...httpOptionsOf(node, access), address: { host: '127.0.0.1', port: 0 } })
    await server.listen()
    try {
      const get = (headers: Record<string, string>) => fetch(`http://127.0.0.1:${server.port}/watch`, { headers })
      expect((await get({})).status).toBe(401)
      const events = new EventReader((await get({ Authorization: `Basic ${btoa('ann:of ann')}` })).body as never)
      await node.propose(set('a'))
      expect((await events.next())?.id).toBe('1')
      writeFileSync(usersFile, 'root admin of root\nann read another one\n')
      await access.reload()
      expect(await events.next()).toBe(null)
    } finally {
      await server.close()
    }
  })
})

describe('watch events', () => {
  type Item = { readonly type: string; readonly key: string; readonly keyEncoding?: string }

  /** Concatenates several generated logs, because each one is short. */
  const arbLongLog = fc.array(arbLog, { minLength: 5, maxLength: 10 }).map((logs) => {
    let now = 0
    return logs.flatMap((log) => {
      const before = now
      now += log.at(-1)?.timestamp ?? 0
      return log.map(({ command, timestamp }) => ({ command, timestamp: before + timestamp }))
    })
  })

  /** Applies all events after `from` to `known`, as a client would. */
  function follow(history: ChangeHistory, from: number, known: Map<string, unknown>): void {
    for (let place = from; ;) {
      const entry = history.behind(place)
      if (entry === null) return
      place = entry.index
      const [id = '', ...data] = [...eventText(entry, '')].join('').trimEnd().split('\n')
      const event = JSON.parse(data.map((line) => line.slice('data: '.length)).join('\n')) as { changes: Item[] }
      expect([id, event]).toMatchObject([`id: ${place}`, { index: place }])
      for (const { type, key, keyEncoding = '', ...value } of event.changes) {
        if (type === 'flush') known.clear()
        else if (type === 'put') known.set(keyEncoding + key, value)
        else expect(known.delete(keyEncoding + key)).toBe(true)
      }
    }
  }

  function dataOf({ state }: KvStateMachine): Map<string, unknown> {
    const items = Array.from({ length: PARTS }, (_, part) => [...state.database(0).part(part)]).flat()
    return new Map(
      items.map(([key, entry]) => {
        const { key: text, keyEncoding = '' } = keyJson(key) as Item
        return [keyEncoding + text, valueJson(entry)]
      }),
    )
  }

  it('applying the change events for GET /watch in order reproduces the key-value data, also on a node restored from a snapshot', {
    tags: 'slow',
  }, async () => {
    await fc.assert(
      fc.property(arbLongLog, fc.nat(), async (log, place) => {
        const cut = place % (log.length + 1)
        const machine = new KvStateMachine()
        const history = new ChangeHistory()
        const known = new Map<string, unknown>()
        machine.follow(history)
        applyAll(log.slice(0, cut), machine)
        follow(history, 0, known)
        const later = new KvStateMachine()
        const laterHistory = new ChangeHistory()
        later.follow(laterHistory)
        await later.restore(machine.snapshot({ signal: new AbortController().signal } as never), META)
        applyAll(log.slice(cut), machine, cut + 1)
        applyAll(log.slice(cut), later, cut + 1)
        const other = new Map(known)
        follow(history, cut, known)
        follow(laterHistory, cut, other)
        expect(known).toEqual(dataOf(machine))
        expect(other).toEqual(known)
      }),
      { numRuns: bySize({ quick: 20, full: 100 }) },
    )
  })
})

describe('ChangeHistory', () => {
  it('the change history behind GET /watch omits the writes of a Lua script that was rolled back', () => {
    const state = new KvState()
    const history = new ChangeHistory()
    state.follow(history)
    const write = (key: string, isKept: boolean): void =>
      state.attempt(
        () => {
          state.database(0).put(key, { value: '1', expireAt: NEVER, index: 1 })
          if (!isKept) state.flushAll()
        },
        () => isKept,
      )
    write('a', true)
    write('b', false)
    history.applied(1)
    expect(history.behind(0)?.changes).toMatchObject([{ type: 'put', key: 'a' }])
    state.database(0).delete('a')
    history.applied(2)
    expect(history.behind(1)?.changes).toEqual([{ type: 'delete', key: 'a' }])
  })

  const change = { type: 'delete', key: 'x'.repeat(800) } as const

  it('the memory limit for the /watch change history is lower on a smaller heap, to leave space for the data', () => {
    const MIB = 1024 * 1024
    expect([historyBytes(4096 * MIB), historyBytes(128 * MIB)]).toEqual([64 * MIB, 8 * MIB])
  })

  it('the change history behind GET /watch evicts its oldest entries at its size limit, and drops any single entry larger than the limit', () => {
    const history = new ChangeHistory(10_000)
    for (let index = 1; index <= 20_000; index++) {
      history.changed(change)
      history.applied(index)
    }
    expect([history.evictedIndex, history.behind(0)?.index, history.behind(19_999)?.index]).toEqual([
      19_990, 19_991, 20_000,
    ])
    expect(history.behind(20_000)).toBe(null)
    for (let i = 0; i < 11; i++) history.changed(change)
    history.applied(20_001)
    expect([history.evictedIndex, history.behind(0)]).toEqual([20_001, null])
    history.changed(change)
    history.applied(20_002)
    expect(history.behind(20_001)).toMatchObject({ index: 20_002, changes: [change] })
  })
})
