// Formats the changes of one log entry as a single server-sent event, with the index as its id. A client receives an
// entry atomically, so it can resume from the last id on any node. The text is generated in chunks, because an entry
// can change many keys. Pure.
import type { ByteString } from '../state-machine/byte-string.js'
import type { Change } from '../state-machine/changes.js'
import type { ExpiryBranch } from '../state-machine/expiry-tree.js'
import type { ChangedEntry } from './change-history.js'
import { keyJson, valueJson } from './kv-json.js'

/** Approximate size of a chunk. */
const CHUNK_CHARACTERS = 64 * 1024
/** Maximum number of keys scanned per chunk. A chunk is empty if none of them match. */
const CHUNK_KEYS = 1_000

/** Yields the event's text in chunks. The text is empty if no key starts with `prefix`. */
export function* eventText({ index, changes }: ChangedEntry, prefix: ByteString): Generator<string> {
  let text = ''
  let isBegun = false
  let scanned = 0
  for (const json of changesJson(changes, prefix)) {
    if (json !== null) {
      text += isBegun ? `,\ndata: ${json}` : `id: ${index}\ndata: {"index":${index},"changes":[\ndata: ${json}`
      isBegun = true
    }
    scanned += 1
    if (text.length < CHUNK_CHARACTERS && scanned < CHUNK_KEYS) continue
    yield text
    text = ''
    scanned = 0
  }
  yield isBegun ? `${text}\ndata: ]}\n\n` : text
}

/** Yields the JSON for each change, or null for a key that doesn't match the prefix. */
function* changesJson(changes: readonly Change[], prefix: ByteString): Generator<string | null> {
  for (const change of changes) {
    if (change.type === 'flush') yield '{"type":"flush"}'
    else if (change.type === 'expire') {
      for (const key of keysIn(change.branch)) yield key.startsWith(prefix) ? jsonOf('expire', key) : null
    } else if (!change.key.startsWith(prefix)) yield null
    else yield jsonOf(change.type, change.key, change.type === 'put' ? valueJson(change.entry) : {})
  }
}

/** JSON.stringify escapes newlines, so the result is safe on one `data:` line. */
function jsonOf(type: Change['type'], key: ByteString, rest: object = {}): string {
  return JSON.stringify({ type, ...keyJson(key), ...rest })
}

function* keysIn(branch: ExpiryBranch): Generator<ByteString> {
  yield* branch.names
  for (const child of branch.children ?? []) if (child !== undefined) yield* keysIn(child)
}
