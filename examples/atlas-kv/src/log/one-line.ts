// Escapes text from users, clients and other nodes for display in a log, a terminal or a reply, so that it can't start a line, end a field
// or control the terminal.

/** Characters that start a line, control a terminal, or change the direction of the following text. */
const CONTROL_CHARACTERS = /[\u0000-\u001f\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g
/** Field delimiters in a line of `name=value` pairs. */
const FIELD_DELIMITERS = /[\s,=]/g

const SHORT: ReadonlyMap<string, string> = new Map([
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
])

/**
 * Escapes newlines, terminal escapes and other control characters, so that the text can be embedded in a single line.
 */
export function oneLine(text: string): string {
  return text.replace(CONTROL_CHARACTERS, escaped)
}

/**
 * Escapes the terminal control characters that `JSON.stringify` leaves unescaped. The result parses to the same value.
 */
export function visibleJson(json: string): string {
  return json.replace(/[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g, unicodeEscape)
}

/** Escapes text for use as a value in a line of `name=value` pairs separated by spaces or commas. */
export function oneField(text: string): string {
  return oneLine(text).replace(FIELD_DELIMITERS, escaped)
}

function escaped(character: string): string {
  return SHORT.get(character) ?? unicodeEscape(character)
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
