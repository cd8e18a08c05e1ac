// The payload of a configuration entry. It is stored permanently, so the meaning of its bytes must never change.
import * as fc from 'fast-check'
import {
  type Configuration,
  configurationProblem,
  decodeConfiguration,
  encodeConfiguration,
  type Member,
} from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { readConfiguration } from '../../../src/core/configuration-codec.js'
import { arbConfiguration } from '../codec/message-samples.js'
import { bySize } from '../../support/test-size.js'

const member = (id: string, more: Partial<Member> = {}): Member => ({
  id,
  address: `${id}:1`,
  suffrage: 'voter',
  ...more,
})

describe('the configuration codec', () => {
  // Parity: E confchange Restore round-trips
  it('every cluster configuration survives encoding and decoding, and decoding returns null if bytes are missing or added at the end', async () => {
    await fc.assert(
      fc.property(arbConfiguration, (configuration) => {
        const bytes = encodeConfiguration(configuration)
        expect(decodeConfiguration(bytes)).toEqual(configuration)
        for (let length = 0; length < bytes.length; length++) {
          expect(decodeConfiguration(bytes.slice(0, length))).toBeNull()
        }
        expect(decodeConfiguration(Uint8Array.from([...bytes, 0]))).toBeNull()
      }),
      { numRuns: bySize({ quick: 12, full: 60 }) },
    )
  })

  it('encodeConfiguration produces the golden bytes', () => {
    const configuration = {
      members: [member('a'), member('b', { suffrage: 'learner', addedAt: 5 })],
      votersOutgoing: [member('c')],
    }
    expect(Buffer.from(encodeConfiguration(configuration)).toString('hex')).toBe(
      '01000201000001006100030061003a003100020001006200030062003a0031000000000000000500010100000100630003' +
        '0063003a0031',
    )
  })

  it('the largest valid configuration round-trips, and a larger encoding is rejected before parsing (H91)', {
    tags: 'slow',
  }, () => {
    const facts = Array.from({ length: 1_024 }, (_, at) => [String.fromCharCode(at), ''])
    const largest = Array.from({ length: 64 }, (_, at) => ({
      id: `${at}`.padStart(64, 'n'),
      address: 'a'.repeat(255),
      suffrage: 'voter' as const,
      storeId: 's'.repeat(32),
      addedAt: 2 ** 53 - 1,
      metadata: Object.fromEntries(facts) as Record<string, string>,
    }))
    const configuration: Configuration = { members: largest, votersOutgoing: largest, stateVersion: 2 }
    expect(configurationProblem(configuration)).toBeNull()
    expect(decodeConfiguration(encodeConfiguration(configuration))).toEqual(configuration)
    const metadata = Object.fromEntries(Array.from({ length: 9 }, (_, at) => [`${at}`, 'x'.repeat(65_535)]))
    const bloated = encodeConfiguration({ members: [{ ...(largest[0] as Member), metadata }], votersOutgoing: [] })
    expect(bloated.length).toBeGreaterThan(1024 * 1024)
    expect(decodeConfiguration(bloated)).toBeNull()
  })

  it('encodeConfiguration gives the same bytes regardless of the order of metadata keys', () => {
    const of = (metadata: Record<string, string>) =>
      encodeConfiguration({ members: [member('a', { metadata })], votersOutgoing: [] })
    expect(of({ zone: 'x', rack: '1', host: 'h' })).toEqual(of({ host: 'h', zone: 'x', rack: '1' }))
  })

  it('readConfiguration describes the problem with malformed bytes or an invalid configuration', () => {
    const configuration = { members: [member('a')], votersOutgoing: [] }
    expect(readConfiguration(encodeConfiguration(configuration))).toEqual({ configuration })
    expect(readConfiguration(Uint8Array.of(7))).toEqual({ problem: 'it is not a valid member list' })
    const nobody = { members: [], votersOutgoing: [] }
    expect(readConfiguration(encodeConfiguration(nobody))).toEqual({ problem: 'there is no voter' })
  })

  it('a configuration with state machine version 1 is encoded in the original format, and the newer format rejects versions below 2', () => {
    const configuration = { members: [member('a')], votersOutgoing: [] }
    const [plain, versioned] = [1, 2].map((stateVersion) => encodeConfiguration({ ...configuration, stateVersion }))
    expect(plain?.[0]).toBe(1)
    expect(versioned?.[0]).toBe(2)
    expect(decodeConfiguration(versioned!)).toEqual({ ...configuration, stateVersion: 2 })
    for (const version of [0, 1]) {
      const bytes = Uint8Array.from(versioned!)
      bytes[4] = version
      expect(decodeConfiguration(bytes)).toBeNull()
    }
  })

  it.each([
    ['suffrage', 3, 2],
    ['flag', 4, 8],
  ])('decodeConfiguration rejects a member with an unknown %s', (_, offset, value) => {
    const bytes = encodeConfiguration({ members: [member('a'), member('b')], votersOutgoing: [] })
    bytes[offset] = value
    expect(decodeConfiguration(bytes)).toBeNull()
  })

  it('decodeConfiguration rejects metadata that repeats a key', () => {
    const bytes = encodeConfiguration({ members: [member('a', { metadata: { x: '', y: '' } })], votersOutgoing: [] })
    bytes[bytes.indexOf('y'.charCodeAt(0))] = 'x'.charCodeAt(0)
    expect(decodeConfiguration(bytes)).toBeNull()
  })
})
