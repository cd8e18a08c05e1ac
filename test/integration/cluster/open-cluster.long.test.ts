// Tests members of `openCluster` that restart at new addresses or without their disks.
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Cluster } from 'helios-raft/cluster'
import { describe, expect, it } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { clusterOpener, FAILOVER } from './cluster-opener.js'

async function membersAt(): Promise<Readonly<Record<string, string>>> {
  const [a = '', b = '', c = ''] = await freeAddresses(3)
  return { a, b, c }
}

const votersOf = ({ node }: Cluster): string =>
  node
    .status()
    .configuration.members.flatMap(({ id, suffrage }) => (suffrage === 'voter' ? id : []))
    .join('')

describe('openCluster', () => {
  it('openCluster bootstraps a cluster from the listed members, which reconnect after restarting at new addresses', async () => {
    const { start, stop } = clusterOpener(FAILOVER)
    const members = await membersAt()
    const before = await Promise.all(['a', 'b', 'c'].map((id) => start({ id, members })))
    const tokens = await Promise.all(
      before.map((cluster) => cluster.lock('one').run({}, ({ token }) => Promise.resolve(token))),
    )
    expect(new Set(tokens).size).toBe(3)
    await Promise.all(before.map(stop))

    const moved = await membersAt()
    const after = await Promise.all(['a', 'b', 'c'].map((id) => start({ id, members: moved })))
    const held = await after[0]?.lock('one').run({}, ({ token }) => Promise.resolve(token))
    expect(held).toBeGreaterThan(Math.max(...tokens))
  })

  it('a process that restarts without its disk is re-added as a voter', async () => {
    const { directory, start, stop } = clusterOpener(FAILOVER)
    const members = await membersAt()
    const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((id) => start({ id, members })))
    if (a === undefined || b === undefined || c === undefined) throw new Error('three were started')
    await Promise.all([a, b, c].map(({ node }) => node.ready()))
    await stop(c)
    await rm(join(directory, 'node-c'), { recursive: true })
    const restarted = await start({ id: 'c', members })
    await restarted.node.waitFor(({ suffrage }) => suffrage === 'voter', { timeoutMs: 20_000 })
    await restarted.sync()
    expect(votersOf(restarted)).toBe('abc')
  })

  it('the node that bootstrapped a cluster rejoins that cluster after losing its disk, instead of bootstrapping a second cluster', async () => {
    const { directory, start, stop } = clusterOpener(FAILOVER)
    const [a = '', b = '', c = ''] = await freeAddresses(3)
    const first = await start({ id: 'a', members: { a } })
    const others = [await start({ id: 'b', listen: b, join: a }), await start({ id: 'c', listen: c, join: a })]
    await first.map('any').set('key', 1)
    for (const { node } of others) {
      await node.waitFor(({ suffrage, configuration }) => suffrage === 'voter' && configuration.members.length === 3)
    }
    await first.node.waitFor(({ commitIndex, lastIndex }) => commitIndex === lastIndex)
    await stop(first)
    await rm(join(directory, 'node-a'), { recursive: true })
    const again = await start({ id: 'a', members: { a }, join: b })
    await again.node.ready()
    expect(again.map('any').get('key')).toBe(1)
  })
})
