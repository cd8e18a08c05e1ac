// The manual's procedures that change a program or a member's data in more than one step. None may raise an alarm.
import { createStateMachine, memoryStorage, recoverCluster, restoreBackup } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { DeployedCluster, INTERVAL_MS, type Release } from '../../../support/deployed-cluster.js'

const ABC = ['a', 'b', 'c']
const MEMBER = { id: 'a', address: 'a' }

type Apply = (state: { cents: number; count: number }, cents: number, version: number) => unknown

function releaseOf(apply: Apply, version = 1): Release {
  return () => {
    const stateMachine = createStateMachine({
      initialState: { cents: 0, count: 0 },
      version,
      apply: (state, cents: number, context) => apply(state, cents, context.version ?? 1),
    })
    return { stateMachine, total: () => stateMachine.state.cents }
  }
}

const adding = releaseOf((state, cents) => (state.cents += cents))

async function comparedCluster(release = adding): Promise<DeployedCluster> {
  const cluster = await new DeployedCluster().begin(release)
  await cluster.add('a', 1_000)
  await cluster.clock.run(INTERVAL_MS)
  return cluster
}

/** Adds members with empty stores to the cluster of `a`. */
async function joinEmpty(cluster: DeployedCluster, ids: readonly string[]): Promise<void> {
  for (const id of ids) {
    cluster.storages.delete(id)
    await cluster.start([id], adding, { bootstrap: undefined, join: 'a' })
    expect(await cluster.readiness([id])).toEqual(['ready'])
  }
}

describe.each(['stop', 'crash'] as const)('after a %s', (ending) => {
  it('the fix for an apply that threw halfway raises no alarm', async () => {
    const applyOf = (isFixed: boolean): Apply => {
      return (state, cents) => {
        if (isFixed && cents === 0) return
        state.count += 1
        if (cents === 0) throw new Error('no amount')
        state.cents += cents
      }
    }
    const cluster = await comparedCluster(releaseOf(applyOf(false)))
    await expect(cluster.add('a', 0)).rejects.toThrow()
    await cluster.clock.run(INTERVAL_MS)
    expect(new Set(cluster.failures.splice(0).map(({ error }) => error.code))).toEqual(new Set(['RAFT_STATE_MACHINE']))

    expect(await cluster.restart(ABC, releaseOf(applyOf(true)), ending)).toEqual(['ready', 'ready', 'ready'])
    await cluster.add('a', 10)
    await cluster.expectIntact()
  })

  it('removing an old rule raises no alarm once each member has a later snapshot', { tags: 'slow' }, async () => {
    const both = releaseOf((state, cents, version) => {
      state.count += version >= 2 ? 1 : 0
      state.cents += cents
    }, 2)
    const newOnly = releaseOf((state, cents) => {
      state.count += 1
      state.cents += cents
    }, 2)
    const cluster = await comparedCluster()
    cluster.startWrites()
    for (const id of ABC) await cluster.restart([id], both, ending)
    await cluster.clock.run(INTERVAL_MS)
    expect(cluster.node('a').status().configuration?.stateVersion).toBe(2)
    for (const id of ABC) await cluster.settled(cluster.node(id).takeSnapshot())

    for (const id of ABC) expect(await cluster.restart([id], newOnly, ending)).toEqual(['ready'])
    await cluster.expectIntact()
  })

  it.each([false, true])(
    'replacing a member raises no alarm (from a snapshot: %s)',
    { tags: 'slow' },
    async (isCompacted) => {
      const cluster = await comparedCluster()
      cluster.startWrites()
      await cluster.stop(['c'], ending)
      await cluster.settled(cluster.node('a').removeMember('c'))
      if (isCompacted) {
        cluster.node('a').reconfigure({ snapshot: { trailingEntries: 0 } })
        await cluster.settled(cluster.node('a').takeSnapshot())
      }

      await joinEmpty(cluster, ['c'])
      await cluster.clock.run(INTERVAL_MS)
      await cluster.expectIntact()
    },
  )

  it('recovering from a lost quorum raises no alarm', async () => {
    const cluster = await comparedCluster()
    await cluster.stop(ABC, ending)
    await recoverCluster({ member: MEMBER, ...cluster.storages.get('a')! })

    await cluster.start(['a'], adding, { bootstrap: undefined })
    await joinEmpty(cluster, ['b', 'c'])
    await cluster.expectIntact()
  })
})

it('restoring a backup raises no alarm, also at the next restart', async () => {
  const cluster = await comparedCluster()
  const storage = memoryStorage()
  await cluster.settled(restoreBackup({ member: MEMBER, backup: cluster.node('b').backup(), ...storage }))
  await cluster.stop(ABC, 'stop')
  cluster.storages.set('a', storage)

  await cluster.start(['a'], adding, { bootstrap: undefined })
  await joinEmpty(cluster, ['b', 'c'])
  await cluster.add('a', 10)
  await cluster.stop(ABC, 'stop')
  await cluster.start(ABC, adding, { bootstrap: undefined })
  await cluster.expectIntact()
})

it('a restart with the very same state machine object raises no alarm', { tags: 'slow' }, async () => {
  const cluster = await comparedCluster()
  cluster.startWrites()
  for (const id of ABC) {
    const program = cluster.program(id)
    expect(await cluster.restart([id], () => program, 'stop')).toEqual(['ready'])
  }
  await cluster.expectIntact()
})
