// Wire format of the hashes in a digest response: a count (2 bytes), then each key and its hash (4 bytes each). Also of
// the window in a request: its key, start and count (4 bytes each).
import type { DigestRequest, DigestResponse } from '../core/digest-messages.js'
import { type Field, refuse, uint32 } from './field.js'

/** Maximum number of hashes in one message. */
const MAX_HASHES = 1_024

export const hashList: Field<NonNullable<DigestResponse['hashes']>> = {
  sizeOf: (list) => 2 + 8 * list.length,
  write(writer, list, name) {
    if (list.length > MAX_HASHES) refuse(`the length of ${name}`, list.length, `at most ${MAX_HASHES}`)
    writer.uint16(list.length)
    for (const word of list.flat()) uint32.write(writer, word, name)
  },
  read(reader, name) {
    const length = reader.uint16(`the length of ${name}`)
    if (length > MAX_HASHES) reader.fail(`${name} has ${length} items, more than ${MAX_HASHES}`)
    reader.need(8 * length, name)
    return Array.from({ length }, () => [reader.uint32(name), reader.uint32(name)])
  },
}

export const hashWindow: Field<NonNullable<DigestRequest['window']>> = {
  sizeOf: () => 12,
  write(writer, { key, start, count }, name) {
    for (const word of [key, start, count]) uint32.write(writer, word, name)
  },
  read: (reader, name) => ({ key: reader.uint32(name), start: reader.uint32(name), count: reader.uint32(name) }),
}
