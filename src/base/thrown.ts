// Describes what the application threw, for a log line or a stored failure. It never copies a whole object, because
// errors often carry a request or a configuration with credentials, and it never throws.
import { isPlainObject } from './values.js'

/** How many causes are listed at most, and the length of each one's line, in characters. */
const MAX_CAUSES = 16
const CAUSE_CHARACTERS = 1_024
/** The start of a stack that causes never displace, in characters. */
const HEAD_CHARACTERS = 1_024
/** With `message`, the fields that describe a thrown plain object. Any other may be a credential. */
const STATUS_FIELDS = ['status', 'statusCode']
const PLAIN_FIELDS = ['name', 'code', ...STATUS_FIELDS]

/** Returns a thrown value's message, or else the best short description of it. */
export function reasonOf(thrown: unknown): string {
  const message = fieldOf(thrown, 'message')
  if (typeof message === 'string' && message !== '') return message
  if (!isObject(thrown)) return String(thrown)
  return (
    stringOf(thrown) ||
    messageOf(thrown) ||
    plainFieldsOf(thrown, PLAIN_FIELDS) ||
    summaryOf(thrown) ||
    'the thrown value has no message'
  )
}

/**
 * Returns a thrown value's stack, followed by a line for each cause. It is empty if there is neither.
 * @param maxCharacters - beyond it, the last frames are cut first
 */
export function traceOf(thrown: unknown, maxCharacters: number = Number.POSITIVE_INFINITY): string {
  const stack = fieldOf(thrown, 'stack')
  const head = typeof stack === 'string' ? stack : stacklessHeadOf(thrown)
  const causes = causeLinesOf(thrown).join('\n')
  if (causes === '') return head.slice(0, maxCharacters)
  const kept = head.slice(0, Math.max(HEAD_CHARACTERS, maxCharacters - causes.length - 1))
  return `${kept}\n${causes}`.trimStart().slice(0, maxCharacters)
}

/** Lists the `cause` and `errors` of a thrown value, and theirs, nearest first: `[cause][errors][0]: Error: refused`. */
export function causeLinesOf(thrown: unknown): readonly string[] {
  // Iterating a Map also visits the entries that are added meanwhile.
  const paths = new Map([[thrown, '']])
  const add = (cause: unknown, path: string): void => {
    if (cause !== undefined && !paths.has(cause) && paths.size <= MAX_CAUSES) paths.set(cause, path)
  }
  for (const [error, path] of paths) {
    add(fieldOf(error, 'cause'), `${path}[cause]`)
    const errors = fieldOf(error, 'errors')
    for (let at = 0; at < MAX_CAUSES && isObject(errors); at += 1) add(fieldOf(errors, at), `${path}[errors][${at}]`)
  }
  return [...paths]
    .slice(1)
    .map(([cause, path]) => `${path}: ${summaryOf(cause) || 'no message'}`.slice(0, CAUSE_CHARACTERS))
}

function stacklessHeadOf(thrown: unknown): string {
  if (messageOf(thrown) === '') return plainFieldsOf(thrown, PLAIN_FIELDS)
  return [summaryOf(thrown), plainFieldsOf(thrown, STATUS_FIELDS)].filter(Boolean).join(', ')
}

function summaryOf(value: unknown): string {
  if (!isObject(value)) return String(value)
  const [name, code] = ['name', 'code'].map((key) => {
    const field = fieldOf(value, key)
    return isObject(field) ? '' : String(field ?? '')
  })
  // The code precedes the message, so that it survives when a long line is cut.
  return [name, code, messageOf(value)].filter(Boolean).join(': ')
}

/** A message need not be a string: that of a NestJS validation error is an array. */
function messageOf(value: unknown): string {
  return stringOf(fieldOf(value, 'message') ?? '')
}

/** Converts a value to a string, which is empty if it would say nothing. */
function stringOf(value: unknown): string {
  const text = attempt(() => String(value)) ?? ''
  return text === '[object Object]' && isObject(value) ? '' : text
}

/** Lists fields of a plain object, such as `code: E_QUOTA, status: 429`. It is empty for any other value. */
function plainFieldsOf(value: unknown, keys: readonly string[]): string {
  if (attempt(() => isObject(value) && isPlainObject(value)) !== true) return ''
  return keys
    .flatMap((key) => {
      const field = fieldOf(value, key)
      return field === undefined || isObject(field) ? [] : `${key}: ${String(field)}`
    })
    .join(', ')
}

function isObject(value: unknown): value is object {
  return Object(value) === value
}

/** Reads a property of any value. A getter that throws counts as undefined. */
export function fieldOf(value: unknown, key: string | number): unknown {
  return attempt(() => Reflect.get(Object(value), key))
}

/** Returns undefined if `read` throws, for a value that may be anything. */
export function attempt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
