// GET /kv: lists the keys in byte order, with pagination. Each page is a read of its own, so it shows every write that
// was acknowledged before it. It is searched in chunks over frozen maps, so the node keeps serving in between.
import type { Context } from 'hono'
import { badRequest } from '../admin/http-error.js'
import type { ByteString } from '../state-machine/byte-string.js'
import type { HttpAppOptions } from './app-options.js'
import { keyJson, valueJson } from './kv-json.js'
import { readOptionsOf } from './kv-request.js'
import type { CapturedKeys, Item, KeyRange, OrderedKeys } from './ordered-keys.js'
import { readShared } from '../state-machine/read-shared.js'

export const LIST_PARAMETERS: readonly string[] = ['prefix', 'after', 'limit']

const DEFAULT_KEYS = 100
const MAX_KEYS = 1_000
/** Soft limit on the keys and values in a page. The last item may exceed it. */
const PAGE_BYTES = 1024 * 1024

export async function listKeys(c: Context, options: HttpAppOptions, orderedKeys: OrderedKeys): Promise<Response> {
  const { node, machine, readConsistency, makeRoom } = options
  const { search, searchParams } = new URL(c.req.url)
  const range = listQueryOf(search)
  const read = await readShared(
    node,
    (): CapturedKeys => {
      const { state } = machine
      return { parts: state.database(0).capture(), now: state.logTime }
    },
    readOptionsOf(searchParams, readConsistency),
  )
  const found = await orderedKeys.first(read.value, range, async () => makeRoom?.(0))
  const page = pageOf(found, range.limit)
  const last = page.items.at(-1)
  await makeRoom?.(page.bytes)
  c.header('X-Raft-Index', String(read.index))
  return c.json({
    keys: page.items.map(([key, entry]) => ({ ...keyJson(key), ...valueJson(entry) })),
    next: last === undefined || page.items.length === found.length ? null : nextPagePath(last[0], search),
  })
}

function pageOf(found: readonly Item[], limit: number): { readonly items: readonly Item[]; readonly bytes: number } {
  let bytes = 0
  let count = 0
  for (const [key, { value }] of found) {
    if (count === limit || bytes >= PAGE_BYTES) break
    bytes += key.length + value.length
    count += 1
  }
  return { items: found.slice(0, count), bytes }
}

function listQueryOf(search: string): KeyRange {
  const given = new Map(rawParameters(search).map(({ name, value }) => [name, value]))
  const limit = given.get('limit') ?? String(DEFAULT_KEYS)
  if (!/^\d{1,4}$/.test(limit) || Number(limit) < 1 || Number(limit) > MAX_KEYS) {
    throw badRequest(`limit is ${JSON.stringify(limit)}, but a number from 1 to ${MAX_KEYS} is needed`)
  }
  const after = given.get('after')
  return {
    prefix: keyBytes(given.get('prefix') ?? ''),
    after: after === undefined ? null : keyBytes(after),
    limit: Number(limit),
  }
}

/** Returns the `prefix` query parameter, which may contain arbitrary bytes. */
export function prefixIn(search: string): ByteString {
  return keyBytes(rawParameters(search).find(({ name }) => name === 'prefix')?.value ?? '')
}

/** Returns the path of the next page: the same query, starting after `key`. */
function nextPagePath(key: ByteString, search: string): string {
  const others = rawParameters(search).flatMap(({ name, value }) => (name === 'after' ? [] : [`${name}=${value}`]))
  const encoded = key.replace(
    /[^\w.~-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  )
  return `/kv?${[...others, `after=${encoded}`].join('&')}`
}

/** Splits a query string into parameters, leaving the values percent-encoded. */
function rawParameters(search: string): readonly { readonly name: string; readonly value: string }[] {
  return Array.from(search.slice(1).matchAll(/([^&=]+)=?([^&]*)/g), ([, name = '', value = '']) => ({
    name: keyBytes(name),
    value,
  }))
}

/**
 * Percent-decodes to raw bytes, because URLSearchParams would mangle invalid UTF-8. The input is ASCII, since a URL
 * encodes everything else.
 */
function keyBytes(encoded: string): ByteString {
  return encoded
    .replaceAll('+', ' ')
    .replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
}
