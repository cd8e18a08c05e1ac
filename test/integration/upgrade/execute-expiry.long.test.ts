// The previous release ignores `ttlMs` in `execute`. Members of both releases must never apply an entry differently.
import { rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { CALL, HOUR_MS, type THIS_BUILD, TokenCluster } from '../../support/expiring-tokens.js'
import { has } from '../../support/facilities.js'
import { buildRelease, PREVIOUS_RELEASE } from './release.mjs'

const IDS = ['a', 'b', 'c']
const SHORT = { ttlMs: 1 }
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: CALL.timeoutMs })

function loadPrevious(): { readonly build: typeof THIS_BUILD } {
  const load = createRequire(join(buildRelease(PREVIOUS_RELEASE).folder, 'package.json'))
  return { build: { ...load('helios-raft'), ...load('helios-raft/abstract-level'), ...load('helios-raft/wal') } }
}

async function lead(cluster: TokenCluster, id: string): Promise<void> {
  await eventually(async () => {
    await IDS.map((each) => cluster.node(each))
      .find((node) => node.isLeader && node.id !== id)
      ?.transferLeadership(id)
    return cluster.node(id).isLeader
  }).toBe(true)
}

const consents = (cluster: TokenCluster): string[] =>
  cluster
    .node('a')
    .status()
    .configuration.members.flatMap(({ id, metadata }) => (metadata?.['helios.noCommands'] === 'main:3' ? id : []))

describe.runIf(has('gitHistory'))('ttlMs in execute, with the previous release', { timeout: 300_000 }, () => {
  test('a mixed cluster agrees under either leader, and its keys expire once the last member is upgraded', async () => {
    const previous = loadPrevious()
    const cluster = await new TokenCluster(IDS).start(() => previous)
    await cluster.propose([['old', SHORT]])
    for (const id of ['a', 'b']) await cluster.run(id)
    for (const leader of ['c', 'a']) {
      await lead(cluster, leader)
      await cluster.propose([[leader, SHORT]])
      await eventually(() => consents(cluster)).toEqual(['a', 'b'])
      expect(await cluster.digests()).toHaveLength(1)
    }
    expect(await cluster.keysOf('old', 'c', 'a')).toEqual(IDS.map(() => 'old,c,a'))

    await cluster.run('c')
    await eventually(() => cluster.keysOf('old', 'c', 'a')).toEqual(IDS.map(() => 'old'))
    expect([cluster.formats, (await cluster.digests()).length, cluster.alarms]).toEqual([[3, 3, 3], 1, []])
  })

  test.each([
    ['never uses the option', undefined, {}],
    ['uses the option under maxVersion', SHORT, { maxVersion: 1 }],
  ])('a cluster that %s rolls back', async (_, options, program) => {
    const previous = loadPrevious()
    const cluster = await new TokenCluster(IDS).start((id) => (id === 'c' ? program : {}))
    await cluster.propose([options === undefined ? ['token'] : ['token', options]])
    await eventually(() => consents(cluster)).toEqual(options === undefined ? [] : ['a', 'b'])
    for (const id of IDS) {
      await cluster.node(id).takeSnapshot()
      await cluster.run(id, previous)
    }
    await eventually(() => consents(cluster)).toEqual([])
    expect(await cluster.keysOf('token')).toEqual(IDS.map(() => 'token'))
    expect([(await cluster.digests()).length, cluster.alarms]).toEqual([1, []])
  })

  test("a replay of the previous release's log gives its keys no expiry", async () => {
    const cluster = await new TokenCluster(['a']).start(loadPrevious)
    await cluster.propose([['old', SHORT]])
    await cluster.stopFor(HOUR_MS)
    rmSync(join(cluster.directory, 'a/states'), { recursive: true })
    await cluster.run('a')
    await cluster.propose([['new', SHORT]])
    await eventually(() => cluster.keysOf('new')).toEqual([''])
    expect(await cluster.keysOf('old')).toEqual(['old'])
  })

  test.each(['state', 'log'])('the previous release refuses a %s in format 3, and leaves it intact', async (source) => {
    const cluster = await new TokenCluster(['a']).start()
    await cluster.propose([
      ['first', SHORT],
      ['hour', { ttlMs: HOUR_MS }],
    ])
    await eventually(() => cluster.keysOf('first', 'hour')).toEqual(['hour'])
    await cluster.node('a').stop()
    if (source === 'log') rmSync(join(cluster.directory, 'a/states'), { recursive: true })
    await expect(cluster.run('a', loadPrevious())).rejects.toThrow(
      'format 3, not 1 or 2: start the release that wrote it',
    )
    await cluster.run('a')
    expect(await cluster.keysOf('first', 'hour')).toEqual(['hour'])
  })
})
