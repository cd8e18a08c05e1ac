// Recognizes the built-in codecs, also those of another copy of the library. Taken for a custom codec, one would cache
// other results in sessions than it does on the other members.
import { processWide } from '../base/process-wide.js'

/** Maps each built-in codec to its name. */
export const builtInCodecs: WeakMap<object, 'msgpack' | 'json'> = processWide('built-in-codecs', () => new WeakMap())
