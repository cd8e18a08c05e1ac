// A divergence with real stores and time: `openCluster`, a ReplicatedLevel and the command line.
// @module-tag slow
import { readdirSync } from 'node:fs'
import { createStateMachine, MemoryNetwork } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { type Cluster, openCluster } from 'helios-raft/cluster'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import { SILENT } from '../../support/fake-runtime.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from '../../unit/cli/helios.js'
import { command, ServedNodes } from '../admin/served-nodes.js'

const IDS = ['a', 'b', 'c']
const TIMINGS = { electionTimeoutMs: 300, heartbeatIntervalMs: 30 }
const WAIT = { timeoutMs: 30_000 }

const ledger = (rate: number) =>
  createStateMachine({ initialState: { cents: 0 }, apply: (state, price: number) => (state.cents += rate * price) })

it.each([[['a']], [IDS]])('openCluster of %j rejects a release that replays to another state', async (ids) => {
  const directory = tempDirectory()
  const network = new MemoryNetwork()
  const members = Object.fromEntries(ids.map((id) => [id, id]))
  const open = (id: string, rate: number) =>
    openCluster({
      id,
      members,
      directory,
      transport: network.transport(id),
      states: { ledger: ledger(rate) },
      signals: false,
      node: { logger: SILENT, ...TIMINGS },
    })
  const clusters = await Promise.all(ids.map((id) => open(id, 1)))
  onTestFinished(async () => void (await Promise.all(clusters.map((cluster) => cluster.close()))))
  await clusters[0]!.state('ledger').propose(1_000, WAIT)
  await clusters[0]!.close()

  await expect(open('a', 0.9)).rejects.toMatchObject({
    code: 'RAFT_DIVERGED',
    message: expect.stringContaining('start it with the program that it ran before'),
  })
  expect(readdirSync(directory)).toHaveLength(ids.length)
  clusters.push(await open('a', 1))
  expect(await clusters.at(-1)!.state('ledger').propose(0, WAIT)).toBe(1_000)
})

it('a ReplicatedLevel fails its calls during a split, and works again afterwards', async () => {
  const directory = tempDirectory()
  const network = new MemoryNetwork()
  let isSplit = false
  const open = (id: string): Promise<Cluster> =>
    openCluster({
      id,
      members: { a: 'a', b: 'b', c: 'c' },
      directory,
      transport: network.transport(id),
      states: {
        level: new LevelState(),
        own: createStateMachine({ initialState: {}, apply: () => 0, digest: () => (isSplit ? id : 'same') }),
      },
      signals: false,
      node: { logger: SILENT, ...TIMINGS },
    })
  const clusters = await Promise.all(IDS.map(open))
  onTestFinished(async () => void (await Promise.all(clusters.map((cluster) => cluster.close()))))
  const { node } = clusters[0]!
  await node.ready(WAIT)
  const db = new ReplicatedLevel(clusters[0]!.state('level') as never, 'db')
  await db.put('before', '1')
  const feedEnd = db
    .changes()
    .next()
    .catch((error: unknown) => error)

  isSplit = true
  await node.waitFor(({ comparison }) => comparison === 'contradicted', WAIT)
  const refused = { cause: { code: 'RAFT_DIVERGED' }, message: expect.stringContaining('states of members differ') }
  await expect(db.put('during', '1')).rejects.toMatchObject({ ...refused, outcome: 'rejected' })
  await expect(db.get('before')).rejects.toMatchObject(refused)
  expect(await feedEnd).toMatchObject({ retryable: true, message: expect.stringContaining('because states differ') })

  isSplit = false
  await node.ready(WAIT)
  await db.put('after', '1')
  expect(await db.keys().all()).toEqual(['after', 'before'])
})

it('status, verify and inspect name an outvoted member', async () => {
  const directories = Object.fromEntries(IDS.map((id) => [id, tempDirectory()]))
  const served = await ServedNodes.of('abc', (id) => ({
    ...TIMINGS,
    ...walStorage({ directory: directories[id]! }),
    stateMachine: ledger(id === 'c' ? 0.9 : 1),
  }))
  const { a, b, c } = served.nodes
  const stopped = new Promise((resolve) => c!.on('fatal', resolve))
  await a!.propose(1_000, WAIT)
  await stopped
  await a!.waitFor(({ peers }) => peers.some(({ id, silent }) => id === 'c' && silent), WAIT)

  const { stdout } = await served.run('status')
  expect(stdout).toMatch(/^c +c +voter +diverged /m)
  expect(stdout.match(/^error: .{26}/gm)).toEqual(['error: The states of members diff'])
  const others = await command([served.endpoints['a']!, served.endpoints['b']!], 'status')
  expect(others).toMatchObject({ code: 1, stdout: expect.stringMatching(/^c +c +voter +outvoted$/m) })

  await Promise.all([b!.stop({ transferMs: 0 }), c!.stop()])
  for (const name of ['verify', 'inspect'] as const) {
    expect((await helios(name, directories['c']!)).stdout).toMatch(
      /^marker agreed-state: this member was outvoted, .* in 'cents' at index \d+\. Keep .*repair-a-divergence\.md$/m,
    )
    expect((await helios(name, directories['b']!)).stdout).not.toContain('marker')
  }
})
