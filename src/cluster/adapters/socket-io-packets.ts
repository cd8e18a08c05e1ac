// Serializes emitted values the way Socket.IO does for clients: as JSON, with binary data attached separately. The
// plain-value rules for maps would reject a Date, a class instance, or a lone surrogate sent by a client.
import { isArrayBuffer } from '../../base/values.js'

/**
 * A serialized packet. `mark` is the placeholder for binary data in the text. It is random per packet, so a client
 * can't forge it.
 */
export type Packed = readonly [text: string, mark: string, bytes: readonly Uint8Array[]]

/** @throws the errors of `JSON.stringify` */
export function pack(value: object): Packed {
  const bytes: Uint8Array[] = []
  let mark = ''
  const marked = (part: unknown): unknown => {
    if (!isBinary(part)) return part
    const view = ArrayBuffer.isView(part) ? part : new Uint8Array(part)
    mark ||= globalThis.crypto.randomUUID()
    return `${mark}${bytes.push(new Uint8Array(view.buffer, view.byteOffset, view.byteLength)) - 1}`
  }
  // Replace binary values while visiting the object or array that contains them, because JSON.stringify turns a Buffer
  // into an array of numbers before it passes that value to the replacer.
  const text = JSON.stringify(value, (_, part: unknown) => {
    if (typeof part !== 'object' || part === null || isBinary(part)) return marked(part)
    if (!Object.values(part).some(isBinary)) return part
    if (Array.isArray(part)) return part.map(marked)
    return Object.fromEntries(Object.entries(part).map(([key, each]) => [key, marked(each)]))
  })
  return [text, mark, bytes]
}

/** Deserializes a packet. Binary data is returned as a Buffer, as it is when it comes from a client. */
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
