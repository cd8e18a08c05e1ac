// Libraries that are loaded only if a script mentions them, because each uses memory that must be restored before every run.
import type { Edition } from '../edition.js'
import { cjson } from './cjson.js'
import { CMSGPACK } from './cmsgpack.js'
import { STRUCT } from './struct.js'

/** Returns the source code of the libraries whose names appear in the script. */
export function librariesOf(text: Uint8Array, edition: Edition): readonly string[] {
  const script = Buffer.from(text.buffer, text.byteOffset, text.length)
  const libraries = { cjson: cjson(edition), cmsgpack: CMSGPACK, struct: STRUCT }
  return Object.entries(libraries).flatMap(([name, code]) => (script.includes(name) ? [code] : []))
}
