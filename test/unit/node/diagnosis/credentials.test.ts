// Findings for what a transport reports about credentials.
import type { Transport } from 'helios-raft'
import { afterEach, expect, it } from 'vitest'
import { TestCluster } from '../../../support/test-cluster.js'
import { findingsOf, nodesOf } from './clusters.js'

type Reported = ReturnType<NonNullable<Transport['credentialStatus']>>

let cluster: TestCluster
afterEach(() => cluster.stop())

/** Starts a cluster that 'a' leads. Each transport reports its entry of the result, and no address answers. */
async function start(): Promise<Record<string, Reported>> {
  const reported: Record<string, Reported> = {}
  cluster = new TestCluster()
  for (const id of cluster.ids) {
    const methods = { credentialStatus: () => reported[id] ?? { refusals: [] }, answersAt: async () => false }
    cluster.make(id, { transport: Object.assign(cluster.network.transport(id), methods) })
  }
  await cluster.start()
  await cluster.settled(cluster.leader.transferLeadership('a'))
  return reported
}

const refusing = (...peers: string[]): Reported => ({
  refusals: peers.map((peer) => ({ peer, address: `${peer}:1`, reason: 'it refused our secret' })),
})

function expiringIn(ms: number): Reported {
  const expiresAtMs = cluster.clock.wallTime() + ms
  return { certificate: { expiresAtMs, renewAtMs: expiresAtMs - 1_000 }, refusals: [] }
}

const findings = () => findingsOf(...nodesOf(cluster))

it.each([
  [1_001, []],
  [1_000, ['warning']],
  [0, ['warning']],
  [-1, ['error']],
])(
  'a certificate that is due a second before its expiry in %d ms has findings of severity %j',
  async (ms, severities) => {
    const reported = await start()
    reported['b'] = expiringIn(ms)
    expect(findings()).toMatchObject(
      severities.map((severity) => ({ kind: 'certificateExpiry', severity, members: ['b'] })),
    )
  },
)

it('a member with a wrong secret is named in one finding, and neither called cut off nor silent', async () => {
  const reported = await start()
  reported['a'] = refusing('b')
  reported['b'] = refusing('a', 'c')
  cluster.network.isolate('b')
  await cluster.clock.run(1_000)
  const cause = expect.stringContaining("'a' can't connect to 'b' at b:1, because it refused our secret")
  expect(findings()).toMatchObject([{ kind: 'credentials', severity: 'error', cause, members: ['b'] }])
  expect(findingsOf(cluster.node('a'))).toMatchObject([{ kind: 'credentials', cause }])
})

it("voters that refuse each other's credentials are advised neither to check firewalls nor to recover", async () => {
  const reported = await start()
  reported['a'] = refusing('b', 'c')
  cluster.network.isolate('a', 'b', 'c')
  await cluster.clock.run(1_000)
  for (const found of [findings(), findingsOf(cluster.node('a'))]) {
    expect(found.map(({ kind }) => kind)).toEqual(['credentials', 'noLeader'])
    expect(found[1]?.cause).toContain('credentials')
  }
})

it.each([
  ['a refused secret', () => refusing('b'), 'credentials'],
  ['an expired certificate', () => expiringIn(-1), 'certificateExpiry'],
])(
  '%s lowers the fault tolerance of an open connection, and is never called a wrong address',
  { tags: 'slow' },
  async (_, fault, kind) => {
    const reported = await start()
    reported['a'] = fault()
    cluster.network.local('a').peerStatus('b', 'up')
    await cluster.runUntil(() => cluster.node('a').status().faultTolerance === 0)
    expect(findings()).toMatchObject([{ kind }])
    reported['a'] = refusing()
    expect(findings()).toEqual([])
  },
)

it('a refusal by a node that is no member causes no finding', async () => {
  const reported = await start()
  reported['a'] = refusing('removed')
  expect(findings()).toEqual([])
})

it("a node still has a status if its transport's credentialStatus throws", async () => {
  const reported = await start()
  Object.defineProperty(reported, 'a', { get: () => expect.fail('broken') })
  expect(cluster.node('a').status()).toMatchObject({ role: 'leader' })
})
