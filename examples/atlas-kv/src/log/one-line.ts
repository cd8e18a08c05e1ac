// Escapes text from users, clients and other nodes for display in a log, a terminal or a reply, so that it can't start a line, end a field
// or control the terminal.

/** Characters that start a line, control a terminal, or change the direction of the following text. */
const UNSEEN = /[\u0000-\u001f\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g
/** What ends a field in a line of `name=value`. */
const BETWEEN_FIELDS = /[\s,=]/g

const SHORT: ReadonlyMap<string, string> = new Map([
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
])

/** The text as a part of one line. Line ends, escapes of the terminal and other control characters become visible. */
export function oneLine(text: string): string {
  return text.replace(UNSEEN, escaped)
}

/** JSON itself leaves some characters as they are that a terminal obeys. It stays the same value. */
export function visibleJson(json: string): string {
  return json.replace(/[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g, unicodeEscape)
}

/** The text as a value in a line of `name=value`, with spaces or commas between them. */
export function oneField(text: string): string {
  return oneLine(text).replace(BETWEEN_FIELDS, escaped)
}

function escaped(character: string): string {
  return SHORT.get(character) ?? unicodeEscape(character)
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
