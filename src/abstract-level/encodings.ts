// Resolves abstract-level's encodings without a database, so that commands and change feeds encode data as a database
// does, and copies stored bytes for the application.
import { AbstractIterator, AbstractLevel } from 'abstract-level'
import { textOf } from '../base/errors.js'
import { refuse } from '../base/option-checks.js'
import { isBytes, kindOf } from '../base/values.js'

export interface Coder<T> {
  readonly name: string
  encode(value: T): Buffer
  decode(bytes: Buffer): T
}

/** The encodings with which the caller of an iterator gets its keys and values. */
export interface FinalEncodings {
  readonly keys: Coder<unknown>
  readonly values: Coder<unknown>
}

/** The built-in encodings that decode to text, as a database of buffers names them. */
const TEXT_ENCODINGS = new Set(['utf8+buffer', 'json+buffer', 'hex', 'base64'])

/** The keys under which abstract-level passes an iterator's encodings. Its type declarations omit them. */
const { keyEncoding: KEY_ENCODING, valueEncoding: VALUE_ENCODING } = AbstractIterator as unknown as Record<
  'keyEncoding' | 'valueEncoding',
  symbol
>

const NOT_ASCII = /[\x80-\xff]/

const stringDecoders = new WeakMap<object, object>()

/** A table of encodings. It keeps each object that it is given, and from then on resolves that object's name to it. */
interface EncodingTable {
  keyEncoding(encoding: unknown): unknown
}

/**
 * Creating a table takes longer than a command, so each table serves this many encoding objects before it is discarded.
 */
const OBJECTS_PER_TABLE = 64
const codersOfObjects = new WeakMap<object, unknown>()
/**
 * The table that resolves names. It is never given an encoding object, so that a name means the same in every command,
 * on every member.
 */
let builtIns: EncodingTable | null = null
/** The table that resolves encoding objects. It is never given a name. */
let forObjects: { readonly table: EncodingTable; count: number } | null = null

/**
 * Returns the encoder and decoder for an encoding.
 * @param encoding - a name or an encoding object; `utf8` if undefined.
 * @param database - resolves names; without it, only the built-in ones are known.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function coderOf<T>(encoding: unknown, database?: EncodingTable): Coder<T> {
  try {
    if (typeof encoding === 'object' && encoding !== null) return coderOfObject(encoding) as Coder<T>
    if (database !== undefined) return coderOfObject(database.keyEncoding(encoding) as object) as Coder<T>
    return (builtIns ??= newTable()).keyEncoding(encoding) as Coder<T>
  } catch (error) {
    return refuse(`${textOf(error)}: use utf8, json, buffer, view, hex, base64 or an encoding object`)
  }
}

function coderOfObject(encoding: object): unknown {
  if (!codersOfObjects.has(encoding)) {
    if (forObjects === null || forObjects.count === OBJECTS_PER_TABLE) forObjects = { table: newTable(), count: 0 }
    forObjects.count += 1
    codersOfObjects.set(encoding, forObjects.table.keyEncoding(encoding))
  }
  return codersOfObjects.get(encoding)
}

function newTable(): EncodingTable {
  return new AbstractLevel({ encodings: { buffer: true } })
}

/**
 * Copies a stored key or value for `encoding` to decode, so that the application can't modify the replicated state. As
 * in classic-level, the copy has an ArrayBuffer of its own, unless it is only turned into text: then a slice of Node's
 * pool is cheaper.
 * @param encoding - null if unknown
 * @param stored - a string has one character per byte
 */
export function copyFor(encoding: Coder<unknown> | null, stored: Buffer | string): Buffer {
  const isText = encoding !== null && TEXT_ENCODINGS.has(encoding.name)
  const copy = isText ? Buffer.allocUnsafe(stored.length) : Buffer.allocUnsafeSlow(stored.length)
  if (typeof stored === 'string') copy.write(stored, 'latin1')
  else copy.set(stored)
  return copy
}

/**
 * Records the caller's encodings in the options of a private iterator method. Sublevels, `keys` and `values` wrap an
 * iterator of buffers, which couldn't otherwise tell how they are decoded.
 */
export function withFinalEncodings<Options extends object>(
  options: Options & { finalEncodings?: FinalEncodings },
): Options & { readonly finalEncodings: FinalEncodings } {
  const encodings = options as Record<symbol, unknown>
  options.finalEncodings ??= { keys: encodings[KEY_ENCODING], values: encodings[VALUE_ENCODING] } as FinalEncodings
  return options as Options & { readonly finalEncodings: FinalEncodings }
}

/**
 * If an iterator's keys are `utf8`, returns options with which it decodes them from strings that have one character per
 * byte; otherwise null. That saves a Buffer for each key, and an ASCII key is its own result.
 */
export function withStringKeys(options: object): object | null {
  const encoding = (options as Record<symbol, Coder<string> | undefined>)[KEY_ENCODING]
  if (encoding?.name !== 'utf8+buffer') return null
  const decoder = stringDecoders.getOrInsertComputed(encoding, () => {
    const decode = (key: string): string => (NOT_ASCII.test(key) ? encoding.decode(copyFor(encoding, key)) : key)
    // `seek` registers an iterator's encoding with the database by name, which must not replace `utf8` there.
    return Object.create(encoding, { name: { value: 'helios-string-keys' }, decode: { value: decode } }) as object
  })
  return { ...options, [KEY_ENCODING]: decoder }
}

/**
 * Converts an encoding's output to a Buffer. Like classic-level, this also accepts a string or any Uint8Array, because
 * abstract-level passes a custom encoding's output on unchecked.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function asBuffer(encoded: unknown): Buffer {
  if (Buffer.isBuffer(encoded)) return encoded
  if (typeof encoded === 'string') return Buffer.from(encoded)
  if (isBytes(encoded)) return Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length)
  return refuse(`an encoding returned ${kindOf(encoded)}: return a Buffer, a Uint8Array or a string`)
}
