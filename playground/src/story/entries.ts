// Reconstructs the log of a node from the lines of a trace.
import type { StepBody } from '../../../dist/testing/trace/format.js'
import type { EntryView, NodeView } from './moment.js'
import type { Fields } from './step-context.js'

/** The longest log that the page accepts. The simulator's logs have a few hundred entries. */
const MAX_ENTRIES = 100_000
/** Maximum number of bytes of an entry that are kept for display. */
const MAX_TEXT = 60
/** Control and other invisible characters, except the joiners that some scripts and emoji need. */
const UNPRINTABLE = /[\p{C}--\p{Join_Control}]/v

/** Returns the entries that a step adds to its node's log. */
export function addedEntries(body: StepBody): readonly EntryView[] {
  if (body.step === 'append') return (body['entries'] as readonly Fields[]).map(viewOf)
  if (body.step !== 'initialEntry') return []
  return [{ index: Number(body['index']), term: Number(body['term']), type: 'command', text: String(body['command']) }]
}

/** Returns the log with the entries appended, in place of any that have their indexes. */
export function logWith({ log, baseIndex }: NodeView, entries: readonly EntryView[]): readonly EntryView[] {
  const first = entries[0]?.index ?? 1
  return [...log.slice(0, Math.max(0, first - baseIndex - 1)), ...entries]
}

export const keyOf = ({ index, term }: Pick<EntryView, 'index' | 'term'>): string => `${index} ${term}`

/**
 * Returns the log that a node restored from disk.
 * @param known - the entries seen so far, by `keyOf`. They supply the commands, because the step has only the terms.
 */
export function restoredEntries(
  body: StepBody,
  known: ReadonlyMap<string, EntryView>,
): Pick<NodeView, 'log' | 'baseIndex'> {
  const restored = body['restored'] as Fields
  const first = Number(restored['firstIndex'])
  const last = Number(restored['lastIndex'])
  const runs = restored['termRuns'] as readonly { readonly first: number; readonly term: number }[]
  const log: EntryView[] = []
  if (last - first >= MAX_ENTRIES) {
    throw new RangeError(`a log of ${last - first + 1} entries is too long for this page`)
  }
  for (let index = first; index <= last; index++) {
    const term = runs.findLast((run) => run.first <= index)?.term ?? 0
    log.push(known.get(keyOf({ index, term })) ?? { index, term, type: 'command', text: '' })
  }
  return { log, baseIndex: first - 1 }
}

export function dropOldEntries({ log, baseIndex }: NodeView, last: number): Pick<NodeView, 'log' | 'baseIndex'> {
  return { log: log.filter(({ index }) => index > last), baseIndex: Math.max(baseIndex, last) }
}

function viewOf(entry: Fields): EntryView {
  const type = String(entry['type'])
  const text = type === 'command' ? textOf(String(entry['data'])) : ''
  return { index: Number(entry['index']), term: Number(entry['term']), type, text }
}

export const textOf = (base64: string): string =>
  plainText(Uint8Array.from(atob(base64), (character) => character.charCodeAt(0)))

/** Shows bytes as text if possible, otherwise as a number or in hexadecimal. */
function plainText(data: Uint8Array): string {
  const bytes = data.subarray(0, MAX_TEXT)
  try {
    // The cut may fall inside a character, which a streaming decoder leaves out.
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: data.length > MAX_TEXT })
    if (!UNPRINTABLE.test(text)) return text
  } catch {
    // Not text.
  }
  // The simulator's clients write a number, padded with zeros.
  if (bytes.length >= 4 && bytes.subarray(4).every((byte) => byte === 0)) {
    return `#${new DataView(bytes.buffer, bytes.byteOffset).getUint32(0)}`
  }
  const digits = Array.from(bytes.subarray(0, 6), (byte) => byte.toString(16).padStart(2, '0')).join('')
  return bytes.length <= 6 ? digits : `${digits}…`
}
