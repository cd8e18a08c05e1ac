import { bytesCodec, MemoryNetwork, memoryStorage, presets, RaftError, type RaftNodeOptions } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { DEFAULTS, resolveOptions } from '../../../../src/node/options/options.js'

const base = (): RaftNodeOptions => ({
  id: 'a',
  bootstrap: [{ id: 'a', address: 'a:1' }],
  ...memoryStorage(),
  transport: new MemoryNetwork().transport('a'),
  stateMachine: { apply: () => undefined, async *snapshot() {}, restore: async () => undefined },
  codec: bytesCodec,
})
const messageOf = (changes: object): string => {
  try {
    resolveOptions({ ...base(), ...changes })
  } catch (error) {
    expect(error).toBeInstanceOf(RaftError)
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION', outcome: 'rejected' })
    return (error as Error).message
  }
  return 'accepted'
}
const MIB = 1024 * 1024
const OVERHEAD = 96 + 32

describe('resolveOptions', () => {
  test('resolveOptions fills in the defaults and freezes the result', () => {
    const resolved = resolveOptions(base())
    expect(resolved).toMatchObject({
      electionTimeoutMs: 500,
      heartbeatIntervalMs: 100,
      forwardProposals: true,
      limits: DEFAULTS.limits,
    })
    expect(Object.isFrozen(resolved) && Object.isFrozen(resolved.limits) && Object.isFrozen(resolved.bootstrap)).toBe(
      true,
    )
    expect(resolved.bootstrap?.members).toEqual([{ id: 'a', address: 'a:1', suffrage: 'voter' }])
  })

  test('resolveOptions treats undefined as an omitted option', () => {
    expect(
      messageOf({ clock: undefined, seed: undefined, limits: { appendBytes: undefined }, bootstrap: undefined }),
    ).toBe('accepted')
  })

  test('resolveOptions accepts the lan and wan presets', () => {
    expect(messageOf(presets.lan)).toBe('accepted')
    expect(messageOf(presets.wan)).toBe('accepted')
  })

  test('resolveOptions copies the bootstrap list, so later mutations have no effect', () => {
    const bootstrap = [{ id: 'a', address: 'a:1', metadata: { zone: 'x' } }]
    const resolved = resolveOptions({ ...base(), bootstrap })
    bootstrap[0]!.metadata.zone = 'y'
    bootstrap.push({ id: 'b', address: 'b:1', metadata: { zone: 'x' } })
    expect(resolved.bootstrap?.members).toMatchObject([{ id: 'a', metadata: { zone: 'x' } }])
  })

  test.each([
    ['an unknown option', { electionTimeout: 5 }, /'electionTimeout'.*electionTimeoutMs/],
    ['an unknown limit', { limits: { appendByte: 5 } }, /'appendByte'/],
    ['an id with invalid characters', { id: 'a/b' }, /'a\/b'/],
    [
      'a state machine without restore',
      { stateMachine: { apply: () => 0, snapshot: () => 0 } },
      /stateMachine has no method 'restore'/,
    ],
    ['a missing transport', { transport: undefined }, /transport is undefined/],
    ['an empty bootstrap list', { bootstrap: [] }, /there is no voter/],
    [
      'a bootstrap list without voters',
      { bootstrap: [{ id: 'a', address: 'a', suffrage: 'learner' }] },
      /there is no voter/,
    ],
    [
      'a member listed twice',
      {
        bootstrap: [
          { id: 'a', address: 'a' },
          { id: 'a', address: 'b' },
        ],
      },
      /'a' is listed twice/,
    ],
    [
      'a member with a bad id',
      {
        bootstrap: [
          { id: 'a', address: 'a' },
          { id: '', address: 'b' },
        ],
      },
      /'' is not a node id/,
    ],
    ['a bootstrap list without this node', { bootstrap: [{ id: 'b', address: 'b' }] }, /not this node, 'a'/],
    [
      'two members at the same address',
      {
        transport: { start: () => 0, send: () => 0, stop: () => 0, maxMessageBytes: 1e7, addressProblem: () => null },
        bootstrap: [
          { id: 'a', address: 'h:1' },
          { id: 'b', address: 'h:2' },
          { id: 'c', address: 'h:1' },
        ],
      },
      /'a' and 'c' have the same address, h:1/,
    ],
    ['addresses that are not an object', { addresses: ['b:1'] }, /addresses is .*use an object/],
    ['an address for an invalid id', { addresses: { 'b/c': 'b:1' } }, /'b\/c' is not a node id/],
    ['an empty address', { addresses: { b: '' } }, /addresses: the address of 'b'/],
    ['a member without an address', { bootstrap: [{ id: 'a', address: '' }] }, /address of 'a'/],
    ['a member of unknown suffrage', { bootstrap: [{ id: 'a', address: 'a', suffrage: 'witness' }] }, /'witness'/],
    [
      'an unknown field of a member',
      { bootstrap: [{ id: 'a', address: 'a', adress: 'a' }] },
      /'adress': use id, address, suffrage or metadata$/,
    ],
    [
      'metadata of more than 1 KiB',
      { bootstrap: [{ id: 'a', address: 'a', metadata: { k: 'v'.repeat(1024) } }] },
      /1025 characters/,
    ],
    [
      'a bootstrap list too large for the limits',
      {
        bootstrap: ['a', 'b', 'c'].map((id) => ({ id, address: id, metadata: { k: '中'.repeat(1000) } })),
        limits: { commandBytes: 4_000, snapshotChunkBytes: 4_000 },
      },
      /bootstrap needs up to \d+ bytes in the log, and only 4000 are sure to fit every member/,
    ],
    ['a cluster id with invalid characters', { clusterId: 'a b' }, /'a b'/],
    ['a non-integer seed', { seed: 0.5 }, /0.5/],
    ['a non-numeric election timeout', { electionTimeoutMs: '500' }, /electionTimeoutMs is '500'/],
    ['a heartbeat interval of 0', { heartbeatIntervalMs: 0 }, /heartbeatIntervalMs is 0/],
    ['a storageStallMs of 0', { storageStallMs: 0 }, /storageStallMs is 0: use milliseconds above 0/],
    ['an infinite storageStallMs', { storageStallMs: Number.POSITIVE_INFINITY }, /storageStallMs is Infinity/],
    ['a negative learnerBatchMs', { learnerBatchMs: -1 }, /learnerBatchMs is -1: use milliseconds .* or 0 for no/],
    ['an infinite learnerBatchMs', { learnerBatchMs: Number.POSITIVE_INFINITY }, /learnerBatchMs is Infinity/],
    ['a learnerBatchMs that is not a number', { learnerBatchMs: Number.NaN }, /learnerBatchMs is NaN/],
    ['a limit of 0', { limits: { inflightMessages: 0 } }, /limits.inflightMessages is 0/],
    ['a non-integer limit', { limits: { appendBytes: 1.5 } }, /limits.appendBytes is 1.5/],
    ['commandBytes above uncommittedBytes', { limits: { uncommittedBytes: 100 } }, /limits.uncommittedBytes is 100/],
    ['more entries than a message holds', { limits: { appendEntries: 65_537 } }, /65537.*65536/],
    ['a non-boolean forwardProposals', { forwardProposals: 'no' }, /'no'/],
  ])('resolveOptions rejects %s with a descriptive error', (_what, changes, message) => {
    expect(messageOf(changes)).toMatch(message)
  })

  // Parity: R election_tick_range
  test('resolveOptions requires electionTimeoutMs to be at least 3 × heartbeatIntervalMs', () => {
    expect(messageOf({ electionTimeoutMs: 300, heartbeatIntervalMs: 100 })).toBe('accepted')
    expect(messageOf({ electionTimeoutMs: 301, heartbeatIntervalMs: 100 })).toBe('accepted')
    expect(messageOf({ electionTimeoutMs: 299, heartbeatIntervalMs: 100 })).toMatch(/299.*100.*300/)
  })

  test.each(['commandBytes', 'appendBytes'])(
    'resolveOptions requires limits.%s plus headers to fit in one message (H124)',
    (name) => {
      const largest = 8 * MIB - OVERHEAD
      expect(messageOf({ limits: { [name]: largest - 1 } })).toBe('accepted')
      expect(messageOf({ limits: { [name]: largest } })).toBe('accepted')
      expect(messageOf({ limits: { [name]: largest + 1 } })).toMatch(/does not fit/)
    },
  )
})
