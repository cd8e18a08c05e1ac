// What a node logs about its bootstrap list at a restart, and about the election that creates a cluster.
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { afterEach, describe, expect, test } from 'vitest'
import { INTERNALS } from '../../../../src/node/runtime/internals.js'
import { TestCluster, type TestNode } from '../../../support/test-cluster.js'

let cluster: TestCluster
let network: MemoryNetwork
const disks = new Map<string, ReturnType<typeof memoryStorage>>()
const lines: string[] = []
const record = (level: string) => (_fields: object, message: string) => void lines.push(`${level}: ${message}`)
const logger = { debug: () => undefined, info: record('info'), warn: record('warn'), error: record('error') }
const listOf = (ids: string) => ids.split('').map((id) => ({ id, address: `${id}:1` }))

/** Creates a node that runs the real bootstrap protocol, which needs a transport with handshakes. */
function create(id: string, list?: string): TestNode {
  const bootstrap = list === undefined ? undefined : listOf(list)
  const disk = disks.get(id) ?? memoryStorage()
  disks.set(id, disk)
  const options = { ...disk, [INTERNALS]: undefined, bootstrap, transport: network.transport(id) }
  return cluster.make(id, options)
}

/** Bootstraps a cluster of a, b and c. */
async function bootstrapped(clusterId?: string): Promise<void> {
  cluster = new TestCluster({ options: { logger, clusterId } })
  network = new MemoryNetwork()
  for (const id of cluster.ids) create(id, 'abc')
  await cluster.start()
}

async function add(id: string): Promise<void> {
  await create(id).start()
  await cluster.settled(cluster.leader.addMember({ id, address: `${id}:1` }))
}

/** Restarts b with a bootstrap list, and returns the lines that mention the list. */
async function restartWith(ids: string): Promise<readonly string[]> {
  await cluster.clock.run(200)
  await cluster.node('b').stop({ transferMs: 0 })
  lines.length = 0
  await create('b', ids).start()
  return lines.filter((line) => line.includes('bootstrap list'))
}

afterEach(async () => {
  await cluster.stop()
  disks.clear()
  lines.length = 0
})

describe.each([undefined, 'shop'])('with clusterId %s', (clusterId) => {
  test('a node restarted with its original bootstrap list after a member was added logs the difference at info level', async () => {
    await bootstrapped(clusterId)
    await add('d')
    expect(await restartWith('abc')).toEqual([
      'info: The members of this cluster are now a, b, c, d; the bootstrap list (a, b, c) can stay as it is',
    ])
  })

  test.each([
    ['names a node that is not a member', 'abcd'],
    ['omits an initial member', 'ab'],
  ])('a node warns at restart if its bootstrap list was edited and %s', async (_what, ids) => {
    await bootstrapped(clusterId)
    expect(await restartWith(ids)).toEqual([expect.stringMatching(/^warn: The bootstrap list .* is ignored/)])
  })
})

test('a node restarted with its original bootstrap list after an initial member was replaced logs the difference at info level', async () => {
  await bootstrapped()
  await add('d')
  await cluster.settled(cluster.leader.removeMember('c'))
  expect(await restartWith('abc')).toEqual([
    expect.stringMatching(/^info: The members of this cluster are now a, b, d;/),
  ])
})

test('the node that creates a cluster logs that it won the election as the only voter, and later elections omit that remark', async () => {
  await bootstrapped()
  await cluster.settled(cluster.leader.transferLeadership('b'))
  expect(lines.filter((line) => line.includes('Won election'))).toEqual([
    'info: Won election as the only voter of the new cluster, then made the other initial members voters',
    'info: Won election',
  ])
})
