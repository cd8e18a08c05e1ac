// Wire format of the parts of a comparison's messages. Hashes: a count (2 bytes), then each key and its hash (4 bytes
// each). A window: its key, start and count (4 bytes each), then its path, in the form of hashes.
// A list: a count (2 bytes), then its items.
import type { DigestRequest, DigestResponse, Dispute } from '../core/digest-messages.js'
import { boolean, type Field, integer, refuse, uint32 } from './field.js'
import { text } from './membership-fields.js'

/** Maximum number of items in a list. */
const MAX_ITEMS = 1_024

/** @param minBytes - the size of the smallest item, so that a short message is refused before a list is allocated */
function listOf<T>(item: Field<T>, minBytes: number): Field<readonly T[]> {
  return {
    sizeOf: (list) => list.reduce((size, each) => size + item.sizeOf(each), 2),
    write(writer, list, name) {
      if (list.length > MAX_ITEMS) refuse(`the length of ${name}`, list.length, `at most ${MAX_ITEMS}`)
      writer.uint16(list.length)
      for (const each of list) item.write(writer, each, name)
    },
    read(reader, name) {
      const length = reader.uint16(`the length of ${name}`)
      if (length > MAX_ITEMS) reader.fail(`${name} has ${length} items, more than ${MAX_ITEMS}`)
      reader.need(minBytes * length, name)
      return Array.from({ length }, () => item.read(reader, name))
    },
  }
}

const keyedHash: Field<readonly [key: number, hash: number]> = {
  sizeOf: () => 8,
  write(writer, words, name) {
    for (const word of words) uint32.write(writer, word, name)
  },
  read: (reader, name) => [reader.uint32(name), reader.uint32(name)],
}

export const hashList: Field<NonNullable<DigestResponse['hashes']>> = listOf(keyedHash, 8)

export const hashWindow: Field<NonNullable<DigestRequest['pathWindow']>> = {
  sizeOf: ({ path }) => 12 + hashList.sizeOf(path),
  write(writer, { key, start, count, path }, name) {
    for (const word of [key, start, count]) uint32.write(writer, word, name)
    hashList.write(writer, path, name)
  },
  read: (reader, name) => ({
    key: reader.uint32(name),
    start: reader.uint32(name),
    count: reader.uint32(name),
    path: hashList.read(reader, name),
  }),
}

const textList = listOf(text, 2)
const groupList = listOf(textList, 2)

/** The two indexes, `groups`, `suspects`, `objectors`, `fields` (empty if absent), `isSplit`, and whether a window follows. */
export const dispute: Field<Dispute> = {
  sizeOf: ({ groups, suspects, objectors, fields = [], window }) =>
    18 +
    groupList.sizeOf(groups) +
    textList.sizeOf(suspects) +
    textList.sizeOf(objectors) +
    textList.sizeOf(fields) +
    (window ? hashWindow.sizeOf(window) : 0),
  write(writer, { index, agreedIndex, groups, suspects, objectors, fields = [], isSplit, window }, name) {
    integer.write(writer, index, name)
    integer.write(writer, agreedIndex, name)
    groupList.write(writer, groups, name)
    textList.write(writer, suspects, name)
    textList.write(writer, objectors, name)
    textList.write(writer, fields, name)
    boolean.write(writer, isSplit, name)
    boolean.write(writer, window !== undefined, name)
    if (window !== undefined) hashWindow.write(writer, window, name)
  },
  read(reader, name) {
    const index = integer.read(reader, name)
    const agreedIndex = integer.read(reader, name)
    const groups = groupList.read(reader, name)
    const suspects = textList.read(reader, name)
    const objectors = textList.read(reader, name)
    const fields = textList.read(reader, name)
    const isSplit = boolean.read(reader, name)
    const window = boolean.read(reader, name) && { window: hashWindow.read(reader, name) }
    return { index, agreedIndex, groups, suspects, objectors, isSplit, ...(fields.length > 0 && { fields }), ...window }
  },
}
