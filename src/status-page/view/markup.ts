// A type for HTML. `html` escapes every string that is interpolated, so that text from users and other nodes can't become markup.
import { oneLine } from '../../base/values.js'

/** Longer strings are cut off, because another node can send anything. */
const MAX_CHARACTERS = 1_000

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
}

/** Trusted HTML. Create it only with `html` or from constants. */
export class Markup {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

type Part = string | number | null | Markup | readonly Markup[]

/** An HTML template. Null renders as nothing. */
export function html(constants: TemplateStringsArray, ...parts: readonly Part[]): Markup {
  return new Markup(constants.map((constant, at) => constant + textOf(parts[at] ?? null)).join(''))
}

function textOf(part: Part): string {
  if (part === null) return ''
  if (part instanceof Markup) return part.text
  if (typeof part === 'object') return part.map(({ text }) => text).join('')
  return escape(String(part))
}

function escape(given: string): string {
  const isLong = given.length > MAX_CHARACTERS
  const text = oneLine(isLong ? `${given.slice(0, MAX_CHARACTERS)}…` : given)
  return text.replace(/[&<>"']/g, (character) => ENTITIES[character] ?? '')
}
