// A cluster of real processes grows, permanently loses a node, removes that node and its leader, and shrinks, while
// clients write. No acknowledged write is lost or duplicated, and writes are never unavailable for long.
import { afterEach, describe, expect, it } from 'vitest'
import { AtlasLoad } from './load.js'
import { AtlasCluster, cleanUp, poll, createSecuritySettings } from './atlas-process.js'

const ELECTION_TIMEOUT_MS = 300
/**
 * A failed leader is detected within two election timeouts and replaced in the next; the rest is margin for a busy
 * machine.
 */
const MAX_GAP_MS = 12 * ELECTION_TIMEOUT_MS

afterEach(cleanUp)

interface Listed {
  readonly id: string
  readonly suffrage: string
  readonly address: string
}

/** Sends an admin request to one node, retrying on 409 and 503. */
async function admin(cluster: AtlasCluster, port: number, method: string, path: string): Promise<{ nodes: Listed[] }> {
  for (;;) {
    const { status, body } = await cluster.request(port, method, `/admin${path}`)
    if (status < 300) return body as { nodes: Listed[] }
    if (![409, 503].includes(status)) throw new Error(`${method} ${path}: ${JSON.stringify(body)}`)
  }
}

describe('restarting a member', () => {
  it('a restarted member uses its stored membership and ignores the peers in its flags', {
    timeout: 180_000,
  }, async () => {
    const cluster = await AtlasCluster.start()
    await cluster.join('node-4', cluster.node('node-1').http)
    await cluster.kill('node-4', 'SIGTERM')
    await cluster.kill('node-1', 'SIGTERM')
    // Restart node-4 with the flags of an initial member, and node-1 with one more peer than at bootstrap.
    for (const id of ['node-4', 'node-1']) cluster.startNode(id)
    await cluster.ready()
    const { nodes } = await admin(cluster, cluster.node('node-4').http, 'GET', '/nodes')
    expect(nodes.map(({ id, suffrage }) => `${id} ${suffrage}`)).toEqual([1, 2, 3, 4].map((n) => `node-${n} voter`))
    await cluster.processes.get('node-1')?.waitForOutput('the configured peers are ignored')
  })
})

describe('moving every node to a new address', () => {
  it('a cluster recovers when all nodes, including later joiners, restart with flags that list the new addresses', {
    timeout: 180_000,
  }, async () => {
    const cluster = await AtlasCluster.start()
    await cluster.join('node-4', cluster.node('node-1').http)
    await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id, 'SIGTERM')))
    await cluster.reassignRaftPorts()
    cluster.startAll()
    await cluster.ready()
    // A leader doesn't update its own address; any later leader's has already been updated.
    await poll(async () => {
      const leader = await cluster.leader()
      const { nodes } = await admin(cluster, cluster.node(leader).http, 'GET', '/nodes')
      const isFound = ({ id, address }: Listed) => id === leader || address === `127.0.0.1:${cluster.node(id).raft}`
      return nodes.length === 4 && nodes.every(isFound)
    })
  })
})

describe('membership changes under load', () => {
  it.each([
    ['without protection', async () => null],
    ['with TLS on every port and a password', createSecuritySettings],
  ])(
    'a cluster under load grows from 3 to 5, replaces a dead node, removes its leader and shrinks to 3, %s',
    { timeout: 360_000 },
    async (_how, protect) => {
      const cluster = await AtlasCluster.start([], await protect())
      const out = new Set<string>()
      const members = () => cluster.nodes.filter(({ id }) => !out.has(id) && cluster.processes.has(id))
      const load = new AtlasLoad({
        clients: 6,
        ports: () => members().map(({ resp }) => resp),
        connect: (port) => cluster.connect(port),
      })
      const gaps: string[] = []
      /** One step, with writes acknowledged before and after it. */
      const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
        await load.waitForMore(50)
        load.longestGapMs = 0
        await work()
        await load.waitForMore(50)
        gaps.push(`${name} ${Math.round(load.longestGapMs)} ms`)
        expect(load.longestGapMs, name).toBeLessThan(MAX_GAP_MS)
      }
      const any = (): number => members()[0]?.http ?? 0
      const remove = async (id: string): Promise<void> => {
        out.add(id)
        await admin(cluster, any(), 'DELETE', `/nodes/${id}`)
        if (cluster.processes.has(id)) expect(await cluster.kill(id, 'SIGTERM')).toEqual({ code: 0, signal: null })
      }

      await step('joining by HTTP', () => cluster.join('node-4', any()))
      await step('joining by RESP', () => cluster.join('node-5', members()[1]?.resp ?? 0))
      const dead = await cluster.leader()
      await step('killing the leader', () => cluster.kill(dead))
      await step('joining in its place', () => cluster.join('node-6', any()))
      await step('removing the dead', () => remove(dead))
      const leader = await cluster.leader()
      await step('removing the leader', () => remove(leader))
      const last = await cluster.leader()
      await step('handing over', () => admin(cluster, any(), 'POST', '/transfer'))
      await step('removing who led before', () => remove(last))
      await load.end()

      const { nodes } = await admin(cluster, any(), 'GET', '/nodes')
      expect(nodes.map(({ id, suffrage }) => `${id} ${suffrage}`)).toEqual(members().map(({ id }) => `${id} voter`))
      expect(nodes).toHaveLength(3)
      expect(load.unexpectedErrors).toEqual([])
      const keys = [...load.values.keys()]
      for (const { resp } of members()) {
        const client = await cluster.connect(resp)
        const total = Number(await client.call('GET', 'n'))
        expect(total).toBeGreaterThanOrEqual(load.acknowledged)
        expect(total).toBeLessThanOrEqual(load.acknowledged + load.unknown)
        for (let at = 0; at < keys.length; at += 500) {
          const part = keys.slice(at, at + 500)
          expect(await client.call('MGET', ...part)).toEqual(part.map((key) => load.values.get(key)))
        }
        client.close()
      }
      const { acknowledged, unknown } = load
      console.log(
        `${acknowledged} INCRs acknowledged, ${unknown} unknown, ${keys.length} SETs kept; away: ${gaps.join(', ')}`,
      )
    },
  )
})
