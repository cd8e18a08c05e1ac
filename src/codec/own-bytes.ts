// Gives a custom codec the same kind of input on every member. An entry's bytes are a view into a message, a page of the
// store or a shared chunk, so a `decode` that ignores `byteOffset` or changes its input would make the members differ.
import type { Codec } from '../interfaces/codec.js'
import { builtInCodecs } from './built-in-codecs.js'
import { bytesCodec } from './bytes.js'

/** Returns a codec whose `decode` gets a `Uint8Array` that fills a buffer of its own. A built-in codec needs no copy. */
export function withOwnBytes<T>(codec: Codec<T>): Codec<T> {
  if (builtInCodecs.has(codec) || codec === (bytesCodec as object)) return codec
  return { encode: (value) => codec.encode(value), decode: (data) => codec.decode(new Uint8Array(data)) }
}
