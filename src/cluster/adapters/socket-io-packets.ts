// What an application emits, carried as Socket.IO carries it to clients: as JSON, with binary data attached separately.
// The rules of maps would refuse a Date, an instance of a class, and half a character that a client has sent.
import { isArrayBuffer } from '../../values.js'

/**
 * The mark is a placeholder for bytes in the text. It is random for each packet, so a client's text can't imitate it.
 */
export type Packed = readonly [text: string, mark: string, bytes: readonly Uint8Array[]]

/** @throws what `JSON.stringify` throws */
export function pack(value: object): Packed {
  const bytes: Uint8Array[] = []
  let mark = ''
  const marked = (part: unknown): unknown => {
    if (!isBinary(part)) return part
    const view = ArrayBuffer.isView(part) ? part : new Uint8Array(part)
    mark ||= globalThis.crypto.randomUUID()
    return `${mark}${bytes.push(new Uint8Array(view.buffer, view.byteOffset, view.byteLength)) - 1}`
  }
  // Bytes are replaced in their parent: JSON would turn a Buffer into an array of numbers before it asks.
  const text = JSON.stringify(value, (_, part: unknown) => {
    if (typeof part !== 'object' || part === null || isBinary(part)) return marked(part)
    if (!Object.values(part).some(isBinary)) return part
    if (Array.isArray(part)) return part.map(marked)
    return Object.fromEntries(Object.entries(part).map(([key, each]) => [key, marked(each)]))
  })
  return [text, mark, bytes]
}

/** Bytes come back as a Buffer, as they do from a client. */
export function unpack([text, mark, bytes]: Packed): unknown {
  if (bytes.length === 0) return JSON.parse(text)
  return JSON.parse(text, (_, part: unknown) =>
    typeof part === 'string' && part.startsWith(mark)
      ? Buffer.from(bytes[Number(part.slice(mark.length))] ?? [])
      : part,
  )
}

function isBinary(value: unknown): value is ArrayBuffer | ArrayBufferView {
  return isArrayBuffer(value) || ArrayBuffer.isView(value)
}
