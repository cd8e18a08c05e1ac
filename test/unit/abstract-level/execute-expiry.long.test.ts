// The option `ttlMs` in `execute`: its first use moves the state to format 3, and the keys written until then get their
// deadlines afterwards.
import { join } from 'node:path'
import { combine, MemoryNetwork } from 'helios-raft'
import { ReplicatedLevel } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { decodeCommand } from '../../../src/abstract-level/write-command.js'
import { CALL, createTokens, HOUR_MS, type Puts, TokenCluster } from '../../support/expiring-tokens.js'
import { SILENT } from '../../support/fake-runtime.js'
import { tempDirectory } from '../../support/temp-directory.js'

const IDS = ['a', 'b', 'c']
const SHORT = { ttlMs: 1 }
const LONG = { ttlMs: HOUR_MS }
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: CALL.timeoutMs })

describe('ttlMs in execute', { timeout: 180_000 }, () => {
  it("a cluster's first key with ttlMs expires without further writes, and later ones also after an outage", async () => {
    const cluster = await new TokenCluster(IDS).start()
    await cluster.propose([['first', SHORT], ['permanent']], 'b')
    await eventually(() => cluster.keysOf('first', 'permanent')).toEqual(IDS.map(() => 'permanent'))
    await eventually(() =>
      cluster
        .node('a')
        .status()
        .configuration.members.filter(({ metadata }) => metadata),
    ).toEqual([])

    await cluster.propose([
      ['hour', LONG],
      ['day', { ttlMs: 24 * HOUR_MS }],
      ['never', { ttlMs: Infinity }],
    ])
    await cluster.stopFor(2 * HOUR_MS)
    await cluster.start()
    await cluster.propose([])
    expect(await cluster.keysOf('hour', 'day', 'never')).toEqual(IDS.map(() => 'day,never'))
    expect([cluster.formats, (await cluster.digests()).length, cluster.alarms]).toEqual([[3, 3, 3], 1, []])
  })

  it("one member's maxVersion postpones the expiry, which then spares the keys that were written again", async () => {
    const cluster = await new TokenCluster(IDS).start((id) => (id === 'c' ? { maxVersion: 1 } : {}))
    await cluster.propose([['due', SHORT], ['kept', SHORT], ['twice', SHORT], ['twice'], ['renewed', SHORT]])
    await cluster.propose([['kept'], ['renewed', LONG]])
    const keys = ['due', 'kept', 'twice', 'renewed']
    await eventually(() => cluster.warnings).toContainEqual(
      expect.stringMatching(/don't expire yet.*maxVersion on 'c'$/),
    )
    expect(await cluster.keysOf(...keys)).toEqual(IDS.map(() => keys.join()))

    cluster.node('c').reconfigure({ maxVersion: Infinity })
    await eventually(() => cluster.keysOf(...keys)).toEqual(IDS.map(() => 'kept,twice,renewed'))
    await cluster.stopFor(2 * HOUR_MS)
    await cluster.start()
    await cluster.propose([])
    expect(await cluster.keysOf(...keys)).toEqual(IDS.map(() => 'kept,twice'))
  })

  it.each([
    ['before it is marked', 'mark'],
    ['between its mark and its deadline', 'expire'],
  ])('a key that gets the same value without ttlMs %s does not expire', async (_, action) => {
    const cluster = await new TokenCluster(['a']).start()
    const node = cluster.node('a')
    const propose = node.propose.bind(node)
    vi.spyOn(node, 'propose').mockImplementation(async (command, options) => {
      if (Buffer.from(command.$level).includes(`"${action}"`)) await propose([['kept']], CALL)
      return propose(command, options)
    })
    await cluster.propose([
      ['kept', SHORT],
      ['due', SHORT],
    ])
    await eventually(() => cluster.keysOf('due')).toEqual([''])
    expect(await cluster.keysOf('kept')).toEqual(['kept'])
  })

  it('a rewritten key stays although a member that lags proposes the deadlines through another one', async () => {
    const cluster = await new TokenCluster(IDS).start((id) => (id === 'c' ? { maxVersion: 1 } : {}))
    const node = cluster.node('c')
    const propose = async (command: unknown) => (await cluster.node('a').propose(command, CALL)).result
    await using _ = new ReplicatedLevel({ node, machine: cluster.tokens('c'), propose }, 'tokens')
    await cluster.propose([
      ['kept', SHORT],
      ['due', SHORT],
    ])
    await eventually(() => node.status().configuration.members.filter(({ metadata }) => metadata)).toHaveLength(2)
    await cluster.keysOf()
    cluster.network.partition(['a', 'b'], ['c'])
    await cluster.propose([['kept']])
    node.reconfigure({ maxVersion: Infinity })
    await eventually(() => cluster.tokens('a').stats().format).toBe(3)
    cluster.network.heal()
    await eventually(() => cluster.keysOf('due')).toEqual(IDS.map(() => ''))
    expect(await cluster.keysOf('kept')).toEqual(IDS.map(() => 'kept'))
  })

  it('a key expires that is written while the node starts', async () => {
    const cluster = new TokenCluster(['a'])
    const started = cluster.start()
    await eventually(() => cluster.node('a')).toBeDefined()
    await cluster.node('a').start()
    await Promise.all([started, cluster.node('a').propose([['first', SHORT]], CALL)])
    await eventually(() => cluster.keysOf('first')).toEqual([''])
  })

  it('a key that a large write replaces while it waits does not expire', async () => {
    const cluster = await new TokenCluster(['a']).start(() => ({ maxVersion: 1, limits: { commandBytes: 8_192 } }))
    await cluster.propose([
      ['kept', SHORT],
      ['due', SHORT],
    ])
    await using db = new ReplicatedLevel({ node: cluster.node('a'), machine: cluster.tokens('a') }, 'tokens')
    await db.put('kept', 'x'.repeat(20_000))
    cluster.node('a').reconfigure({ maxVersion: Infinity })
    await eventually(() => cluster.keysOf('due')).toEqual([''])
    expect(await cluster.keysOf('kept')).toEqual(['kept'])
  })

  it('more waiting keys than fit into one command all expire', async () => {
    const cluster = await new TokenCluster(['a']).start(() => ({ maxVersion: 1, limits: { commandBytes: 8_192 } }))
    const keys = Array.from({ length: 200 }, (_, at) => String(at).padEnd(100, '.'))
    for (let at = 0; at < keys.length; at += 20) {
      await cluster.propose(keys.slice(at, at + 20).map((key) => [key, SHORT]))
    }
    cluster.node('a').reconfigure({ maxVersion: Infinity })
    await eventually(() => cluster.keysOf(...keys)).toEqual([''])
  })

  it('large values get their deadlines a few at a time, because an entry rewrites them in one turn', async () => {
    const cluster = await new TokenCluster(['a']).start(() => ({ maxVersion: 1 }))
    const keys = Array.from({ length: 6 }, (_, at) => String(at))
    for (const key of keys) await cluster.propose([[key, SHORT, 'x'.repeat(400_000)]])
    const propose = vi.spyOn(cluster.node('a'), 'propose')
    cluster.node('a').reconfigure({ maxVersion: Infinity })
    await eventually(() => cluster.keysOf(...keys)).toEqual([''])
    const marks = propose.mock.calls
      .map(([command]) => decodeCommand(command))
      .filter(({ action }) => action.type === 'mark')
    expect(Math.max(...marks.map(({ batches }) => batches[0]!.writes.length))).toBe(2)
  })

  it('a key expires in a nested part of combine, also after a restart', async () => {
    const program = { wrap: (tokens: any) => combine({ outer: combine({ tokens }) }) }
    const cluster = await new TokenCluster(['a']).start(() => program)
    const put = (...command: Puts) => cluster.propose({ part: 'outer', command: { part: 'tokens', command } })
    await put(['first', SHORT], ['hour', LONG])
    await eventually(() => cluster.keysOf('first', 'hour')).toEqual(['hour'])
    await cluster.node('a').takeSnapshot()
    await cluster.stopFor(2 * HOUR_MS)
    await cluster.run('a', program)
    await eventually(() => cluster.keysOf('hour')).toEqual([''])
  })

  it('a key expires in a state of openCluster', async () => {
    const tokens = createTokens()
    const cluster = await openCluster({
      directory: join(tempDirectory(), 'a'),
      transport: new MemoryNetwork().transport('a'),
      node: { logger: SILENT },
      states: { tokens },
    })
    onTestFinished(() => cluster.close())
    await cluster.state('tokens').propose([['first', SHORT]], CALL)
    await eventually(() => tokens.database('tokens').get('first')).toBeUndefined()
  })

  it('a state whose codec drops bytes proposes nothing, and reports that its keys do not expire', async () => {
    const codec = {
      encode: (command: unknown) => Buffer.from(JSON.stringify(command)),
      decode: (bytes: Uint8Array) => JSON.parse(Buffer.from(bytes).toString()),
    }
    const cluster = await new TokenCluster(['a']).start(() => ({ codec }))
    await cluster.propose([['first', SHORT]])
    await eventually(() => cluster.warnings).toContainEqual(expect.stringContaining('Use the default codec'))
    expect([cluster.formats, cluster.alarms]).toEqual([[1], []])
  })

  it('an unusable option stops no node: a time that has run out expires, and the others are reported', async () => {
    const cluster = await new TokenCluster(['a']).start()
    const options = {
      zero: { ttlMs: 0 },
      past: { ttlMs: -5 },
      text: { ttlMs: '5' },
      ttl: { ttl: 5 },
      json: { valueEncoding: 'json' },
    }
    await cluster.propose(Object.entries(options))
    await eventually(() => cluster.keysOf(...Object.keys(options))).toEqual(['text,ttl,json'])
    expect(cluster.warnings.filter((text) => text.includes('put'))).toEqual([
      expect.stringContaining('ttlMs that is not a number'),
      expect.stringContaining('ignores the option ttl:'),
      expect.stringContaining('ignores the option valueEncoding:'),
    ])
  })
})
