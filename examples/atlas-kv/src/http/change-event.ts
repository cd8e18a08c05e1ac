// The changes of an entry as one server-sent event, with the index as its id. A client gets all of it or nothing, so it can resume after
// the last id on any node. The text is generated in pieces, however many keys the entry changed. Pure.
import type { ByteString } from '../state-machine/byte-string.js'
import type { Change } from '../state-machine/changes.js'
import type { ExpiryBranch } from '../state-machine/expiry-tree.js'
import type { ChangedEntry } from './change-history.js'
import { keyJson, valueJson } from './kv-answer.js'

/** Approximate size of a piece. */
const PIECE_CHARACTERS = 64 * 1024
/** Keys that are looked at between two pieces, which may be empty. */
const PIECE_KEYS = 1_000

/** The lines of the event; none if no key begins with `prefix`. */
export function* eventText({ index, changes }: ChangedEntry, prefix: ByteString): Generator<string> {
  let text = ''
  let isBegun = false
  let looked = 0
  for (const json of changesJson(changes, prefix)) {
    if (json !== null) {
      text += isBegun ? `,\ndata: ${json}` : `id: ${index}\ndata: {"index":${index},"changes":[\ndata: ${json}`
      isBegun = true
    }
    looked += 1
    if (text.length < PIECE_CHARACTERS && looked < PIECE_KEYS) continue
    yield text
    text = ''
    looked = 0
  }
  yield isBegun ? `${text}\ndata: ]}\n\n` : text
}

/** Null for a key that isn't wanted. */
function* changesJson(changes: readonly Change[], prefix: ByteString): Generator<string | null> {
  for (const change of changes) {
    if (change.type === 'flush') yield '{"type":"flush"}'
    else if (change.type === 'expire') {
      for (const key of keysIn(change.branch)) yield key.startsWith(prefix) ? jsonOf('expire', key) : null
    } else if (!change.key.startsWith(prefix)) yield null
    else yield jsonOf(change.type, change.key, change.type === 'put' ? valueJson(change.entry) : {})
  }
}

/** JSON has no line ends in it, which would end a line of the event. */
function jsonOf(type: Change['type'], key: ByteString, rest: object = {}): string {
  return JSON.stringify({ type, ...keyJson(key), ...rest })
}

function* keysIn(branch: ExpiryBranch): Generator<ByteString> {
  yield* branch.names
  for (const child of branch.children ?? []) if (child !== undefined) yield* keysIn(child)
}
