// The text of what a transaction threw. The log stores it. With the texts of `value-text.ts`:
//
//   text = [name, message, stack | null, {field: the text of its value, ...}]
import { attempt, fieldOf, reasonOf, traceOf } from '../../base/thrown.js'
import { isError, isObject } from '../../base/values.js'
import { encodeValue, reviveValue } from './value-text.js'

/** The largest text of an error, in bytes of UTF-8. */
export const MAX_ERROR_BYTES: number = 16 * 1024
/** The largest size of each part, as JSON. The fields get what these leave. */
const MAX_NAME_BYTES = 256
const MAX_MESSAGE_BYTES = 4 * 1024
const MAX_STACK_BYTES = 6 * 1024
/** Later fields are dropped unread. */
const MAX_FIELDS = 256

const OWN_PARTS = ['name', 'message', 'stack']
/** Every DOMException inherits 25 constants, such as `ABORT_ERR`. */
const CONSTANT_NAME = /^[A-Z_]+$/

/** What remains of a thrown value. */
export interface RevivedError {
  readonly name: string
  readonly message: string
  readonly stack: string | undefined
  readonly fields: Record<string, unknown>
}

/**
 * Returns a thrown value's name, message, stack and fields as JSON. It shortens long texts, and drops
 * each field that can't be stored or doesn't fit. The stack ends with a line for each cause. Never throws.
 */
export function encodeError(thrown: unknown): string {
  const name = fieldOf(thrown, 'name')
  const trace = attempt(() => traceOf(thrown, MAX_STACK_BYTES)) ?? ''
  const head = [
    shortTextOf(typeof name === 'string' ? name : 'Error', MAX_NAME_BYTES),
    shortTextOf(messageOf(thrown), MAX_MESSAGE_BYTES),
    trace === '' ? 'null' : shortTextOf(trace, MAX_STACK_BYTES),
  ].join(',')
  const freeBytes = MAX_ERROR_BYTES - byteLengthOf(`[${head},{}]`)
  return `[${head},{${fieldTextsOf(thrown, freeBytes).join(',')}}]`
}

/** Returns the parts of a parsed text, which it consumes. */
export function reviveError(parsed: unknown): RevivedError {
  const [name, message, stack, fields] = parsed as [string, string, string | null, Record<string, unknown>]
  for (const key of Object.keys(fields)) fields[key] = reviveValue(fields[key])
  return { name, message, stack: stack ?? undefined, fields }
}

function messageOf(thrown: unknown): string {
  const message = fieldOf(thrown, 'message')
  return typeof message === 'string' ? message : (attempt(() => reasonOf(thrown)) ?? '')
}

function shortTextOf(whole: string, maxBytes: number): string {
  let kept = whole.slice(0, maxBytes)
  for (;;) {
    const text = JSON.stringify(kept.length < whole.length ? `${kept}…` : kept)
    const sizeBytes = byteLengthOf(text)
    if (sizeBytes <= maxBytes) return text
    kept = kept.slice(0, Math.floor((kept.length * maxBytes) / sizeBytes))
  }
}

function fieldTextsOf(thrown: unknown, maxBytes: number): string[] {
  if (!isObject(thrown)) return []
  const texts: string[] = []
  let freeBytes = maxBytes
  for (const key of attempt(() => fieldNamesOf(thrown)) ?? []) {
    if (OWN_PARTS.includes(key)) continue
    const text = attempt(() => `${JSON.stringify(key)}:${encodeValue(Reflect.get(thrown, key))}`)
    if (text === undefined || text.length >= freeBytes) continue
    const sizeBytes = byteLengthOf(`${text},`)
    if (sizeBytes > freeBytes) continue
    freeBytes -= sizeBytes
    texts.push(text)
  }
  return texts
}

/** Libraries also keep fields hidden, as zod does its `issues`, or on the prototype, as http-errors does its `status`. */
function fieldNamesOf(thrown: object): readonly string[] {
  const names = new Set<string>()
  for (const name in thrown) {
    if (CONSTANT_NAME.test(name) && !Object.hasOwn(thrown, name)) continue
    if (names.add(name).size === MAX_FIELDS) break
  }
  if (isError(thrown)) for (const name of Object.getOwnPropertyNames(thrown)) names.add(name)
  return [...names].slice(0, MAX_FIELDS)
}

function byteLengthOf(text: string): number {
  return new TextEncoder().encode(text).length
}
