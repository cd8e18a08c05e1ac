// Option validation in `openCluster` (every error suggests a fix), and the settings derived from valid options.
import os, { hostname } from 'node:os'
import { syncBuiltinESMExports } from 'node:module'
import { consoleLogger, jsonCodec, memoryStorage, MemoryNetwork } from 'helios-raft'
import { type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { resolveClusterOptions } from '../../../../src/cluster/startup/resolve-options.js'
import { Counter } from '../../../support/counter.js'
import { PacedClock } from '../../../support/paced-clock.js'

const members = { a: '10.0.0.1:7100', b: '10.0.0.2:7100' }
const stored = { storage: memoryStorage() }

const numberCodec = {
  encode: (value: unknown) => Uint8Array.of(Number(value)),
  decode: (data: Uint8Array) => data[0],
}

const WRONG: readonly (readonly [name: string, options: unknown, says: string])[] = [
  ['missing options', undefined, 'an object such as { id, members, directory, secret }'],
  ['an unknown option', { ...stored, peers: members }, "unknown option of openCluster 'peers'"],
  ['an undefined id', { ...stored, id: undefined, members }, `the host is named '${hostname()}'; set id to a or b`],
  ['an id that is not in members', { ...stored, id: 'c', members }, 'A process that comes later gives join'],
  ['an address that is a number', { ...stored, members: { a: 7100 } }, "the address of 'a' is 7100: use 'host:port'"],
  ['an empty members object', { ...stored, members: {} }, 'members is empty'],
  ['options without directory or storage', {}, 'name a folder that outlives the process'],
  ['both directory and storage', { ...stored, directory: 'data' }, 'leave one out'],
  ['non-loopback addresses without a secret', { ...stored, id: 'a', members }, 'give it tls or a secret'],
  [
    'a secret with a custom transport',
    { ...stored, transport: new MemoryNetwork().transport('a'), secret: 'x' },
    'secret is for TCP',
  ],
  ['an aliveMs that is too short', { ...stored, aliveMs: 10 }, 'use at least 1000'],
  ['a node option that openCluster sets itself', { ...stored, node: { bootstrap: [] } }, 'give it as members'],
  ['a state with the reserved name', { ...stored, states: { cluster: {} } }, "can't be named 'cluster'"],
  ['a codec without binary support', { ...stored, node: { codec: jsonCodec } }, "node.codec can't carry the commands"],
  [
    'a result codec that supports only numbers',
    { ...stored, node: { resultCodec: numberCodec } },
    "node.resultCodec can't encode the results",
  ],
  ['a joining process without an id', { ...stored, join: '127.0.0.1:1' }, 'a name that no other process has'],
  ...[0, 2, 11, 1.5, '3'].map((voters) => [`voters: ${voters}`, { ...stored, voters }, 'use 1, 3, 5, 7 or 9'] as const),
  ['votes given as a string', { join: '127.0.0.1:1', votes: 'false' }, "votes is 'false': use true or false"],
  ['shrinkOnClose given as a string', { ...stored, shrinkOnClose: 'no' }, "shrinkOnClose is 'no': use true or false"],
  ['a voter without a disk', { join: '127.0.0.1:1', votes: true }, 'give it a directory'],
  ['a non-voting initial member', { ...stored, id: 'a', members, votes: false }, 'leave this process out of members'],
  ['a single non-voting process', { ...stored, votes: false }, 'creates the cluster must vote'],
  ['a diskless initial member', { id: 'a', members, join: '127.0.0.1:1' }, 'Only a process that uses join'],
  ['an invalid zone name', { ...stored, zone: 'rack 1' }, "zone is 'rack 1': use 1 to 64 of"],
  ['an unknown leadership preference', { ...stored, leadership: 'never' }, "use 'prefer' or 'avoid'"],
  ['signals given as a list of names', { ...stored, signals: ['SIGTERM'] }, 'use true or false'],
  ['an empty join list', { join: [], insecure: true }, 'give the address of a member'],
  ['a join address without a port', { join: ['127.0.0.1:1', 'core'] }, "'core' is not host:port"],
  ['a number as join', { join: 7100, insecure: true }, 'join is 7100'],
]

describe('openCluster', () => {
  it.each(WRONG)('openCluster rejects %s and suggests a fix', async (_, options, says) => {
    await expect(openCluster(options as ClusterOptions)).rejects.toThrow(says)
  })

  it('openCluster joins through the reachable member of the join list', { tags: 'slow' }, async () => {
    const network = new MemoryNetwork()
    const clock = new PacedClock()
    const node = { clock, logger: consoleLogger('silent'), electionTimeoutMs: 200, heartbeatIntervalMs: 40 }
    const first = await openCluster({ id: 'a', storage: memoryStorage(), transport: network.transport('a'), node })
    const later = await openCluster({ id: 'b', join: ['gone', 'a'], transport: network.transport('b'), node })
    onTestFinished(() => later.close().then(() => first.close()))
    await later.map('any').set('key', 1)
    expect(later.node.status().suffrage).toBe('learner')
  })
})

describe('resolveClusterOptions', () => {
  const join = '127.0.0.1:1'
  const resolved = (options: ClusterOptions) => resolveClusterOptions(options, () => {})

  it.each<[ClusterOptions, object]>([
    [stored, { votes: 'may' }],
    [{ ...stored, id: 'b', join }, { votes: 'may' }],
    [{ ...stored, id: 'b', join, votes: false }, { votes: 'never' }],
    [{ join }, { votes: 'diskless' }],
    [{ join, votes: false }, { votes: 'diskless' }],
    [
      { ...stored, voters: 1, zone: 'north', leadership: 'prefer' },
      { votes: 'may', voters: 1, zone: 'north', leadership: 'prefer' },
    ],
    [
      { ...stored, voters: 9, leadership: 'avoid' },
      { votes: 'may', voters: 9, leadership: 'avoid' },
    ],
    [
      { ...stored, states: { stock: new Counter(), orders: new Counter() } },
      { votes: 'may', states: 'orders, stock' },
    ],
  ])(
    "the openCluster options determine the tags that are stored in the member's metadata (case %#)",
    async (options, tags) => {
      expect((await resolved(options)).tags).toEqual(tags)
    },
  )

  it.each([
    ['web-7d9f-x2', /^web-7d9f-x2-[0-9a-f]{8}$/],
    ["Ann's laptop", /^Ann-s-laptop-[0-9a-f]{8}$/],
    ['x'.repeat(64), /^x{55}-[0-9a-f]{8}$/],
  ])(
    'a process without a data directory gets a new id at each start, derived from the host name %s',
    async (host, id) => {
      const spy = vi.spyOn(os, 'hostname').mockReturnValue(host)
      syncBuiltinESMExports()
      onTestFinished(() => {
        spy.mockRestore()
        syncBuiltinESMExports()
      })
      const one = await resolved({ join })
      const other = await resolved({ join })
      expect(one.id).toMatch(id)
      expect(other.id).not.toBe(one.id)
      expect((await resolved({ join, id: 'given' })).id).toBe('given')
    },
  )

  it('a process started by `helios-raft try` bootstraps as a voter, even if its options say to join as a non-voter', async () => {
    const place = { id: 'b', members: { a: '127.0.0.1:1', b: '127.0.0.1:2' }, directory: 'unused' }
    vi.stubGlobal(Symbol.for('helios-raft/try-out'), place)
    onTestFinished(() => void vi.unstubAllGlobals())
    for (const options of [{ join }, { join, directory: 'data', id: 'own', votes: false }]) {
      const expected = { id: 'b', joinMode: { members: place.members }, tags: { votes: 'may' }, join: [] }
      expect(await resolved(options)).toMatchObject(expected)
    }
  })
})
