// The state version with which `openCluster` creates a cluster.
import { combine, createStateMachine, memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { LocalCluster } from '../../../../src/cluster/local-cluster.js'
import { ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import { BASELINE_VERSION, BUDGETS_VERSION, NEWEST_VERSION } from '../../../../src/cluster/state/versions.js'
import { decodeConfiguration } from '../../../../src/core/configuration-codec.js'
import { stateVersionOf } from '../../../../src/core/state-version.js'
import { CombinedStateMachine } from '../../../../src/state-machines/combined-state-machine.js'
import { ALIVE_MS, ProcessCluster, type ProcessOptions } from '../process-cluster.js'

const IDS = ['a', 'b', 'c']

let sim: ProcessCluster
beforeEach(() => void (sim = new ProcessCluster()))
afterEach(() => sim.stop())

/** Options with a state whose commands return the version by which they were applied. */
function withOrders(version: number): ProcessOptions {
  const orders = createStateMachine({ initialState: {}, version, apply: (_, _command, entry) => entry.version })
  return { states: { orders } }
}

/** Opens a new cluster, and returns the state version of its first configuration. */
async function firstVersion(ids: readonly string[], optionsOf: (id: string) => ProcessOptions): Promise<number> {
  const storage = memoryStorage()
  await sim.bootstrap(ids, (id) => ({ ...optionsOf(id), ...(id === 'a' && { storage }) }))
  const [first] = await sim.settled(storage.logStore.read(1, 1, Number.POSITIVE_INFINITY))
  return stateVersionOf(decodeConfiguration(first!.data))
}

const engineOf = (id: string) => LocalCluster.engineOf(sim.of(id), 'the test')
const ordersVersion = (id: string) => sim.settled(sim.of(id).state('orders').propose(1))

describe('a new cluster of openCluster', () => {
  it.each([
    ['one process', ['a'], () => ({}), 1],
    ['three processes', IDS, () => ({}), 1],
    ['three processes with states', IDS, () => withOrders(2), 3],
  ])(
    'a new cluster of %s starts at the baseline, and applies its first write by the newest rules',
    { tags: 'slow' },
    async (_, ids, optionsOf, others) => {
      await sim.openAll(ids, optionsOf)
      await sim.until(() => [...engineOf('a').state.processes.all()].length > 0)
      expect(engineOf('a').state.versionInForce).toBeGreaterThanOrEqual(BASELINE_VERSION)
      const versions: number[] = []
      engineOf('a').state.events.on('changed', () => void versions.push(engineOf('a').state.versionInForce))
      await sim.settled(sim.of('a').map('settings').set('first', true))
      expect(versions).toEqual([NEWEST_VERSION])
      expect(sim.of('a').node.status().stateVersion).toMatchObject({ inForce: others + NEWEST_VERSION, heldBackBy: [] })
      // An upgrade to the baseline would have left its request.
      await sim.run(ALIVE_MS)
      expect(engineOf('a').state.isRequested(BASELINE_VERSION)).toBe(false)
    },
  )

  it('a process that joins a new cluster applies its first command by the newest rules', async () => {
    await sim.openAll(['a'], () => withOrders(2))
    await sim.open('b', withOrders(2))
    expect([await ordersVersion('b'), engineOf('b').state.versionInForce]).toEqual([2, NEWEST_VERSION])
  })

  it.each([
    ['a', 2],
    ['c', 2],
    ['a', 4],
  ])(
    'a new cluster in which only %s has version %i of a state never activates that version',
    { tags: 'slow' },
    async (newer, version) => {
      expect(await firstVersion(IDS, (id) => withOrders(id === newer ? version : 1))).toBe(2 + BASELINE_VERSION)
      await sim.run(2 * ALIVE_MS)
      expect([await ordersVersion(newer), engineOf(newer).state.versionInForce]).toEqual([1, NEWEST_VERSION])
    },
  )

  it.each(['a', 'c'])("a new cluster doesn't start at the baseline if the maxVersion of %s is lower", async (held) => {
    expect(await firstVersion(IDS, (id) => (id === held ? { maxVersion: BASELINE_VERSION } : {}))).toBe(2)
  })

  it("a new cluster whose maxVersion is below the library's own state reaches the version that it allows", {
    tags: 'slow',
  }, async () => {
    await sim.bootstrap(IDS, () => ({ maxVersion: 1 + BUDGETS_VERSION }))
    await sim.run(2 * ALIVE_MS)
    expect(IDS.map((id) => engineOf(id).state.versionInForce)).toEqual(IDS.map(() => BUDGETS_VERSION))
  })

  it.each([
    { newest: 2, maxVersion: 8, held: IDS, active: 1 },
    { newest: 2, maxVersion: 8, held: ['c'], active: 1 },
    { newest: 3, maxVersion: 9, held: IDS, active: 2 },
    { newest: 7, maxVersion: 8, held: IDS, active: 1 },
  ])(
    'maxVersion $maxVersion on $held postpones version $newest of a state in a new cluster, from its first command',
    { tags: 'slow' },
    async ({ newest, maxVersion, held, active }) => {
      await sim.openAll(IDS, (id) => ({ ...withOrders(newest), ...(held.includes(id) && { maxVersion }) }))
      const firsts = IDS.map((id) => sim.of(id).state('orders').propose(1))
      expect(await sim.settled(Promise.all(firsts))).toEqual([active, active, active])
      await sim.run(2 * ALIVE_MS)
      expect([await ordersVersion('a'), engineOf('a').state.versionInForce]).toEqual([active, BASELINE_VERSION])
      for (const id of held) sim.of(id).node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
      await sim.run(ALIVE_MS)
      expect(await ordersVersion('a')).toBe(newest)
    },
  )

  it('a new cluster in which one member has a further state runs the common one at its newest version', {
    tags: 'slow',
  }, async () => {
    const stock = withOrders(1).states!['orders']!
    const optionsOf = (id: string) => ({ states: { ...withOrders(2).states, ...(id === 'a' && { stock }) } })
    expect(await firstVersion(IDS, optionsOf)).toBe(3 + BASELINE_VERSION)
    expect(await ordersVersion('b')).toBe(2)
    await expect(sim.settled(sim.of('a').state('stock').propose(1))).rejects.toMatchObject({ code: 'RAFT_VERSION' })
  })

  it('every part of a nested state takes commands in a new cluster whose maxVersion postpones one of them', async () => {
    const partOf = (version: number) => withOrders(version).states!['orders']!
    await sim.openAll(['a'], () => ({ states: { shop: combine({ one: partOf(1), two: partOf(2) }) }, maxVersion: 9 }))
    const propose = (part: string) => sim.settled(sim.of('a').state('shop').propose({ part, command: 1 }))
    expect([await propose('one'), await propose('two')]).toEqual([1, 1])
  })

  it('a new cluster starts at the version that a state wants, even if that is not its newest', {
    tags: 'slow',
  }, async () => {
    const optionsOf = () => ({
      states: { orders: Object.assign(withOrders(3).states!['orders']!, { wantedVersion: 2 }) },
    })
    expect(await firstVersion(IDS, optionsOf)).toBe(3 + BASELINE_VERSION)
    expect(await ordersVersion('a')).toBe(2)
  })

  it("a program with a newer state doesn't activate it with the versions that a new cluster counts for the library", () => {
    const cluster = new ClusterState()
    const machine = combine({ ...withOrders(2).states, cluster })
    CombinedStateMachine.setKnowledge(machine, {
      ownPart: cluster,
      baselineVersion: BASELINE_VERSION,
      isPartOfAll: () => true,
      limit: (wanted) => wanted,
    })
    const tick = { part: 'cluster', command: ['tick'] } as const
    const loggedAt = (version: number) => machine.beforePropose?.(tick, { version })
    expect(loggedAt(2 + BASELINE_VERSION)).toEqual({ ...tick, versions: { orders: 1, cluster: BASELINE_VERSION } })
    expect(loggedAt(3 + BASELINE_VERSION)).toEqual({ ...tick, versions: { orders: 2, cluster: BASELINE_VERSION } })
  })
})
