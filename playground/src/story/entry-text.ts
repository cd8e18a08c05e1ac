// Names log entries and their commands in a sentence, so that the reader can follow a command without counting indexes.
import type { EntryView } from './moment.js'

/** How many commands a sentence names. The rest are counted. */
const MAX_NAMED = 12

/** Formats the entries `first` to `last` of a log as `entries 2 to 3 (“x=1”, empty)`. */
export function entriesText(log: readonly EntryView[], { first, last }: { first: number; last: number }): string {
  const range = first >= last ? `entry ${first}` : `entries ${first} to ${last}`
  const entries = log.filter(({ index }) => index >= first && index <= last)
  return entries.length === 0 ? range : `${range} (${contentsText(entries)})`
}

/** Formats what the entries contain as `“x=1”, empty`. */
export function contentsText(entries: readonly EntryView[]): string {
  const named = entries.slice(0, MAX_NAMED).map(contentOf).join(', ')
  return entries.length <= MAX_NAMED ? named : `${named} and ${entries.length - MAX_NAMED} more`
}

/** Quotes a command. The text is empty if the trace doesn't contain it. */
export const quoted = (text: string): string => (text === '' ? 'a command' : `“${text}”`)

function contentOf({ type, text }: EntryView): string {
  if (type === 'noop') return 'empty'
  return type === 'configuration' ? 'a list of members' : quoted(text)
}
