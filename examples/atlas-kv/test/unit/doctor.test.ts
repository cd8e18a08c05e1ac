// How atlasctl doctor interprets the members' responses: statuses of running nodes, served as Atlas KV serves them.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { clusterView } from '../../src/admin/node-view.js'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import type { OperatorCommand } from '../../src/config/operator-options.js'
import { diskSpaceOf } from '../../src/node/disk-space.js'
import { runOperatorCommand } from '../../src/tools/operator.js'
import { freeAddresses } from '../../../../test/support/free-addresses.js'
import { TestCluster } from '../../../../test/support/test-cluster.js'

const closes: (() => unknown)[] = []
afterEach(async () => {
  for (const close of closes.splice(0)) await close()
})

/**
 * Starts a cluster whose members serve their status over HTTP, transformed by `answer`.
 * @param lost - an isolated member whose HTTP address no other member knows
 */
async function serve(
  ids: readonly string[],
  answer: (id: string, status: object) => unknown = (_, status) => status,
  lost: string | null = null,
) {
  const cluster = new TestCluster({ ids })
  closes.push(() => cluster.stop())
  await cluster.start()
  if (lost !== null) cluster.network.isolate(lost)
  await cluster.clock.run(1_000)
  const places = new Map<string, string>()
  for (const id of ids) {
    const server = createServer((request, response) => {
      const view = clusterView(cluster.leader.status())
      const nodes = view.nodes.map((node) => ({ ...node, http: node.id === lost ? null : places.get(node.id) }))
      const body = request.url === '/admin/nodes' ? { ...view, nodes } : answer(id, cluster.node(id).status())
      response.setHeader('Connection', 'close').end(JSON.stringify(body))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    closes.push(() => server.close())
    places.set(id, `127.0.0.1:${(server.address() as AddressInfo).port}`)
  }
  /** @param others - listed after the first member, or around it where `own` appears */
  return (form: string, ...others: readonly string[]) => {
    const own = places.get(ids[0]!)!
    const named = others.includes('own') ? others.map((each) => (each === 'own' ? own : each)) : [own, ...others]
    const words = ['doctor', '-o', form, '--addr', named.join(',')]
    return runOperatorCommand(resolveAtlasctlOptions(words) as OperatorCommand)
  }
}

describe('atlasctl doctor', () => {
  it("atlasctl doctor reports 'nothing is wrong' for a healthy cluster", { tags: 'slow' }, async () => {
    const doctor = await serve(['a', 'b', 'c'])
    expect(await doctor('table')).toEqual({ text: 'nothing is wrong', isHealthy: true })
    expect(JSON.parse((await doctor('json')).text)).toEqual({ healthy: true, findings: [] })
  })

  it("atlasctl doctor treats a cluster as healthy if it only has advice to give, and the 'simple' output format omits the suggested fix", {
    tags: 'slow',
  }, async () => {
    const doctor = await serve(['a', 'b'])
    const cause = 'advice: There are two voters: when either of them is away, nothing can be written.'
    const text = `${cause}\n  Add a voter, or make one of them a learner.`
    expect(await doctor('table')).toEqual({ text, isHealthy: true })
    expect(await doctor('simple')).toEqual({ text: cause, isHealthy: true })
  })

  it('atlasctl doctor warns about a node that refused clients at its connection limit within the last minute', {
    tags: 'slow',
  }, async () => {
    const told: Record<string, object> = {
      b: { count: 127, sinceLastMs: 59_999 },
      c: { count: 5, sinceLastMs: 60_000 },
    }
    const doctor = await serve(['a', 'b', 'c'], (id, status) => ({ refusals: told[id] ?? null, ...status }))
    const text = "warning: 'b' reached its client limit 59 s ago, and has rejected 127 since it started."
    expect(await doctor('simple')).toEqual({ text, isHealthy: false })
  })

  it('atlasctl doctor warns when a node reports a nearly full disk', { tags: 'slow' }, async () => {
    const room = await diskSpaceOf('.')()
    expect(room!.freeBytes).toBeLessThanOrEqual(room!.sizeBytes)
    expect(await diskSpaceOf('no/such/directory')()).toBeNull()
    const disk = { ...room, freeBytes: 0.04 * 1e10, sizeBytes: 1e10 }
    const doctor = await serve(['a', 'b', 'c'], (id, status) => ({ disk: id === 'b' ? disk : null, ...status }))
    const { text, isHealthy } = await doctor('simple')
    expect(text).toBe("warning: The disk of 'b' is nearly full: 381 of 9536 MiB are free.")
    expect(isHealthy).toBe(false)
  })

  it('atlasctl doctor warns about a disk that is low on inodes, but not about a file system that does not report inode counts', {
    tags: 'slow',
  }, async () => {
    const space = { freeBytes: 1e10, sizeBytes: 1e10 }
    const disks = { a: [0, 0], b: [12, 3_000], c: [150, 3_000] } as Record<string, number[]>
    const doctor = await serve(['a', 'b', 'c'], (id, status) => {
      return { disk: { ...space, freeInodes: disks[id]![0], inodes: disks[id]![1] }, ...status }
    })
    const text = "warning: The disk of 'b' is nearly out of inodes: 12 of 3000 inodes are free (df -i)."
    expect(await doctor('simple')).toEqual({ text, isHealthy: false })
  })

  it('atlasctl doctor still examines the cluster when one of the given addresses is unreachable, even if that address is listed first', {
    tags: 'slow',
  }, async () => {
    const doctor = await serve(['a', 'b', 'c'])
    const [place = ''] = await freeAddresses(1)
    const answer = { text: `warning: ${place} does not answer.`, isHealthy: false }
    expect(await doctor('simple', place)).toEqual(answer)
    expect(await doctor('simple', place, 'own')).toEqual(answer)
  })

  it('given the HTTP address of a member that its peers cannot reach, atlasctl doctor finds that the peers have the wrong address', {
    tags: 'slow',
  }, async () => {
    const lost = new TestCluster({ ids: ['c'], options: { clusterId: 'alone', addresses: { c: 'c:2' } } })
    closes.push(() => lost.stop())
    await lost.start()
    const server = createServer((_, response) => response.end(JSON.stringify(lost.node('c').status())))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    closes.push(() => server.close())
    const doctor = await serve(['a', 'b', 'c'], (_, status) => status, 'c')
    const { text } = await doctor('table')
    expect(text).toMatch(/^warning: 'c' is silent: .*\n.* Add its HTTP address to --addr, after a comma/)
    const { text: more } = await doctor('simple', `127.0.0.1:${(server.address() as AddressInfo).port}`)
    expect(more).toBe(
      "error: The address of 'c' is wrong: the members look for it at c:1, and it is at c:2, in a cluster of its own.",
    )
  })

  it.each([
    [{}],
    [null],
    [{ id: 'b', role: 'follower', peers: [], configuration: { members: [7] } }],
    [{ id: 'b', role: 'follower', peers: [], configuration: { members: [], votersOutgoing: [] } }],
  ])('atlasctl doctor treats a member that returns the malformed status %j as not responding', async (strange) => {
    const doctor = await serve(['a', 'b', 'c'], (id, status) => (id === 'b' ? strange : status))
    const { text, isHealthy } = await doctor('json')
    expect(isHealthy).toBe(false)
    expect(JSON.parse(text)).toMatchObject({ healthy: false, findings: [{ kind: 'unanswered', members: ['b'] }] })
  })
})
