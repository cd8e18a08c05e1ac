// A release that changes the effect of a command without a new `version`: 1,000 acknowledged cents would become 900. No
// member may serve that, and a rollback must bring back the acknowledged total.
import { createStateMachine, memoryStorage } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { DeployedCluster, INTERVAL_MS, type Release } from '../../../support/deployed-cluster.js'

const DIVERGED = 'RAFT_DIVERGED'
const ABC = ['a', 'b', 'c']

function releaseWith(factor: number): Release {
  return () => {
    const stateMachine = createStateMachine({
      initialState: { cents: 0 },
      apply: (state, cents: number) => (state.cents += cents * factor),
    })
    return { stateMachine, total: () => stateMachine.state.cents }
  }
}

const good = releaseWith(1)
const bad = releaseWith(0.9)

const onAll = (ids: readonly string[], value: unknown) => Object.fromEntries(ids.map((id) => [id, value]))
const stoppedIn = ({ failures }: DeployedCluster) => [...new Set(failures.map(({ id }) => id))].sort()

/** Returns a cluster whose members have compared their states since the 1,000 cents. */
async function comparedCluster(ids = ABC): Promise<DeployedCluster> {
  const cluster = await new DeployedCluster({ ids }).begin(good)
  await cluster.add('a', 1_000)
  await cluster.clock.run(INTERVAL_MS)
  return cluster
}

describe.each(['stop', 'crash'] as const)('a bad release after a %s', (ending) => {
  it.each(['a', 'c'])('halts a rollout under writes at its first member, %s, until the rollback', async (first) => {
    const cluster = await comparedCluster()
    cluster.startWrites()

    expect(await cluster.restart([first], bad, ending)).toEqual([DIVERGED])
    expect(cluster.failures.splice(0)).toMatchObject([{ id: first, error: { code: DIVERGED } }])
    await cluster.someWrites()

    expect(await cluster.restart([first], good, ending)).toEqual(['ready'])
    await cluster.expectIntact()
  })

  it("stops all members if the rollout doesn't wait and a supervisor restarts them, until the rollback", {
    tags: 'slow',
  }, async () => {
    const cluster = await comparedCluster()
    const seen = new Set<unknown>()
    for (const id of ['c', 'b', 'a']) {
      await cluster.stop([id], ending)
      await cluster.start([id], bad)
      for (let round = 0; round < 3; round++) {
        await cluster.clock.run(1_000)
        for (const total of Object.values(await cluster.totals())) seen.add(total)
        const failed = ABC.filter((each) => cluster.node(each).status().role === 'failed')
        await cluster.stop(failed, ending)
        await cluster.start(failed, bad)
      }
    }
    await cluster.clock.run(INTERVAL_MS)
    expect([...seen].filter((total) => typeof total === 'number')).toEqual([1_000])
    expect(stoppedIn(cluster)).toEqual(ABC)
    expect(Object.values(await cluster.totals())).not.toContainEqual(expect.any(Number))

    await cluster.restart(ABC, good, ending)
    expect(await cluster.totals()).toEqual(onAll(ABC, 1_000))
  })

  it.each([[ABC], [['a']]])('stops %j if they all restart together, until the rollback', async (ids) => {
    const cluster = await comparedCluster(ids)

    expect(await cluster.restart(ids, bad, ending)).toEqual(ids.map(() => DIVERGED))
    expect(stoppedIn(cluster)).toEqual(ids)

    await cluster.restart(ids, good, ending)
    expect(await cluster.totals()).toEqual(onAll(ids, 1_000))
  })
})

describe('a changed rule that first matters after the first member was compared', () => {
  async function withBadMember(): Promise<DeployedCluster> {
    const cluster = await new DeployedCluster().begin(good)
    expect(await cluster.restart(['c'], bad, 'crash')).toEqual(['ready'])
    await cluster.passEarlyComparisons()
    await cluster.add('a', 1_000)
    await cluster.clock.run(200)
    return cluster
  }

  it('halts the rollout at the second member after a crash, where all refuse until the rollback', {
    tags: 'slow',
  }, async () => {
    const cluster = await withBadMember()

    expect(await cluster.restart(['b'], bad, 'crash')).not.toEqual(['ready'])
    expect(await cluster.totals()).toEqual(onAll(ABC, DIVERGED))
    await expect(cluster.add('a', 1)).rejects.toMatchObject({ code: DIVERGED, outcome: 'rejected' })
    expect([stoppedIn(cluster), cluster.program('a').total()]).toEqual([[], 1_000])

    await cluster.restart(['b'], good, 'crash')
    await cluster.restart(['c'], good, 'crash')
    await cluster.clock.run(INTERVAL_MS)
    expect(await cluster.totals()).toEqual(onAll(ABC, 1_000))
  })

  it('stops the first member at the clean stop of the second, and the second at its start', async () => {
    const cluster = await withBadMember()

    expect(await cluster.restart(['b'], bad, 'stop')).toEqual([DIVERGED])
    expect([stoppedIn(cluster), cluster.program('a').total()]).toEqual([['b', 'c'], 1_000])

    await cluster.restart(['b', 'c'], good, 'stop')
    expect(await cluster.totals()).toEqual(onAll(ABC, 1_000))
  })
})

it('a member that is rolled back after the leader has compacted its log is ready within a second', async () => {
  const cluster = await comparedCluster()
  await cluster.restart(['c'], bad, 'stop')
  const { lastIndex } = cluster.node('a').status()
  for (let count = 0; count < 5; count++) await cluster.add('a', 10)
  cluster.node('a').reconfigure({ snapshot: { trailingEntries: 0 } })
  await cluster.settled(cluster.node('a').takeSnapshot())
  await cluster.clock.run(INTERVAL_MS)
  expect(cluster.node('a').status().firstIndex).toBeGreaterThan(lastIndex + 1)

  const startedAt = cluster.clock.now()
  expect(await cluster.restart(['c'], good, 'stop')).toEqual(['ready'])
  expect(cluster.clock.now() - startedAt).toBeLessThan(1_000)
  expect(await cluster.totals()).toEqual(onAll(ABC, 1_050))
})

describe('while one member is down, and another starts with a bad release', () => {
  async function withOneDown(ending: 'stop' | 'crash'): Promise<DeployedCluster> {
    const cluster = await new DeployedCluster().begin(good)
    await cluster.passEarlyComparisons()
    await cluster.add('a', 1_000)
    await cluster.clock.run(300)
    await cluster.stop(['b'], ending)
    expect(await cluster.restart(['c'], bad, ending)).not.toEqual(['ready'])
    return cluster
  }

  it('only that member waits after a crash, and the leader serves', { tags: 'slow' }, async () => {
    const cluster = await withOneDown('crash')
    await cluster.add('a', 10)
    expect([await cluster.totals(), stoppedIn(cluster)]).toEqual([{ a: 1_010, c: DIVERGED }, []])

    await cluster.start(['b'], good)
    await cluster.clock.run(INTERVAL_MS)
    expect(stoppedIn(cluster)).toEqual(['c'])
    await cluster.restart(['c'], good, 'crash')
    expect(await cluster.totals()).toEqual(onAll(ABC, 1_010))
  })

  it('that member stops after a clean stop, and the majority is back with its rollback', async () => {
    const cluster = await withOneDown('stop')
    expect(stoppedIn(cluster)).toEqual(['c'])

    await cluster.restart(['c'], good, 'stop')
    expect(await cluster.totals()).toEqual({ a: 1_000, c: 1_000 })
  })
})

describe.each([[ABC], [['a']]])('a write just before %j restart together with a bad release', (ids) => {
  async function justWritten(): Promise<DeployedCluster> {
    const cluster = await new DeployedCluster({ ids }).begin(good)
    await cluster.passEarlyComparisons()
    await cluster.add('a', 1_000)
    return cluster
  }

  it('the write is covered after a clean stop', async () => {
    const cluster = await justWritten()
    expect(await cluster.restart(ids, bad, 'stop')).toEqual(ids.map(() => DIVERGED))

    await cluster.restart(ids, good, 'stop')
    expect(await cluster.totals()).toEqual(onAll(ids, 1_000))
  })

  it('the write is not covered after a crash, because no comparison has seen it', async () => {
    const cluster = await justWritten()
    await cluster.restart(ids, bad, 'crash')
    expect(await cluster.totals()).toEqual(onAll(ids, 900))
  })
})

describe('on stores without markers', () => {
  async function withoutMarkers(ids: string[]): Promise<DeployedCluster> {
    const cluster = new DeployedCluster({ ids })
    for (const id of ids) {
      const storage = memoryStorage()
      Object.defineProperty(storage.logStore, 'markers', { value: undefined })
      cluster.storages.set(id, storage)
    }
    await cluster.begin(good)
    await cluster.add('a', 1_000)
    await cluster.clock.run(INTERVAL_MS)
    return cluster
  }

  it('the other members stop the first one with a bad release, until the rollback', async () => {
    const cluster = await withoutMarkers(ABC)
    expect(await cluster.restart(['c'], bad, 'stop')).toEqual([DIVERGED])
    expect(await cluster.totals()).toMatchObject({ a: 1_000, b: 1_000 })

    await cluster.restart(['c'], good, 'stop')
    expect(await cluster.totals()).toEqual(onAll(ABC, 1_000))
  })

  it.each([[ABC], [['a']]])('%j restart together without a check of their replay', async (ids) => {
    const cluster = await withoutMarkers(ids)
    await cluster.restart(ids, bad, 'stop')
    expect(await cluster.totals()).toEqual(onAll(ids, 900))

    await cluster.restart(ids, good, 'stop')
    expect(await cluster.totals()).toEqual(onAll(ids, 1_000))
  })
})
