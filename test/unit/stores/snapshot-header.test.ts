// Which metadata the header of a snapshot file may hold, given a correct CRC.
import { expect, test } from 'vitest'
import { crc32 } from '../../../src/codec/crc32.js'
import { RaftError } from '../../../src/base/errors.js'
import { decodeHeader, encodeHeader, FIXED_HEADER_BYTES } from '../../../src/stores/files/snapshot-header.js'
import { metaAt } from '../../../src/testing/suites/snapshot-fixture.js'

const PLACES = ['meta', 'members', 'votersOutgoing'] as const

/** Decodes a header whose meta, or whose member in one of the two lists, has a further field, given as JSON. */
function decodeWith(place: (typeof PLACES)[number], field: string) {
  const marker = { marker: true }
  const member = { id: 'a', address: 'a', suffrage: 'voter' }
  const configuration = { members: [member], votersOutgoing: [member] }
  const meta =
    place === 'meta'
      ? { ...metaAt(5), ...marker }
      : { ...metaAt(5), configuration: { ...configuration, [place]: [{ ...member, ...marker }] } }
  const json = Buffer.from(JSON.stringify(meta).replace('"marker":true', field))
  const fixed = encodeHeader({ meta: metaAt(5), sizeBytes: 0, digest: new Uint8Array(32), complete: true })
  const bytes = Buffer.concat([fixed.subarray(0, FIXED_HEADER_BYTES), json])
  bytes.writeUInt32BE(json.length, 8)
  bytes.writeUInt32BE(crc32(bytes.subarray(16), crc32(bytes.subarray(0, 12))), 12)
  return decodeHeader(bytes, (reason) => new RaftError('RAFT_CORRUPTION', reason))
}

test.each(PLACES)('a snapshot header is damaged if its %s field has a number that no release writes', (place) => {
  for (const field of ['"unknown":1e999', '"unknown":[-1e999]', '"unknown":-0', '"addedAt":1e999']) {
    expect(() => decodeWith(place, field), field).toThrow('a number that no release writes')
  }
})

test.each(PLACES)('a snapshot header keeps an unknown field of its %s that a release could write', (place) => {
  const field = '"unknown":[0,-1.5,1.7976931348623157e+308,null,"1e999"]'
  expect(JSON.stringify(decodeWith(place, field).meta)).toContain(field)
})

test.each(['members', 'votersOutgoing'] as const)(
  'a snapshot header is damaged if one of its %s has metadata other than strings',
  (place) => {
    for (const field of ['"metadata":1', '"metadata":{"zone":1}']) {
      expect(() => decodeWith(place, field), field).toThrow('a field of the wrong type')
    }
  },
)
