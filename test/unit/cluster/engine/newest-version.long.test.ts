// Tests when a cluster upgrades to the newest state version, and what happens while that upgrade is blocked.
import type { StateMachine, StateMachineParts } from 'helios-raft'
import { type Cluster, keyvStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { LocalCluster } from '../../../../src/cluster/local-cluster.js'
import { OnceJobs } from '../../../../src/cluster/state/once.js'
import { NEWEST_VERSION } from '../../../../src/cluster/state/versions.js'
import { ClientSession } from '../../../../src/node/sessions/session.js'
import { CombinedStateMachine } from '../../../../src/state-machines/combined-state-machine.js'
import { poseAsOlderRelease, startBelowNewestVersion } from '../older-release.js'
import { ALIVE_MS, ProcessCluster, type ProcessOptions } from '../process-cluster.js'

const IDS = ['a', 'b', 'c']
const TEXT = 'x'.repeat(500)
/** Limits that allow ten map values of `TEXT`, and five jobs. */
const LIMITS = { limits: { mapBytes: 5_100, jobs: 5 } }
const NOT_ENFORCED = 'limits is not enforced'
/** How long a process with an older release still blocks the upgrade after it has left the configuration. */
const RESTART_MS = 6 * ALIVE_MS

let sim: ProcessCluster
beforeEach(() => void (sim = new ProcessCluster()))
afterEach(() => sim.stop())

const stateOf = (cluster: Cluster) => LocalCluster.engineOf(cluster, 'the test').state
const versions = (): number[] => [...new Set([...sim.running.values()].map((one) => stateOf(one).versionInForce))]
const logged = (text: string): string[] => sim.warnings.filter((line) => line.includes(text))
const thirty = <T>(call: (key: string) => T): T[] => Array.from({ length: 30 }, (_, at) => call(`k${at}`))

async function accepted(calls: readonly Promise<unknown>[]): Promise<number> {
  return (await sim.settled(Promise.allSettled(calls))).filter(({ status }) => status === 'fulfilled').length
}

async function restart(id: string, options?: ProcessOptions): Promise<Cluster> {
  await sim.close(id)
  return sim.add(id, options)
}

/** Returns how long the first write of a process takes once the process is registered, in ms. */
async function firstWriteMs(cluster: Cluster): Promise<number> {
  const write = cluster.map('m').set('first', 1)
  await sim.until(() => LocalCluster.engineOf(cluster, 'the test').liveness.registration !== null)
  const began = sim.clock.now()
  await sim.settled(write)
  return sim.clock.now() - began
}

/** Holds back the registration of a process until the returned function is called. */
function delayRegistration(id: string): () => void {
  let release = (): void => {}
  const released = new Promise<void>((resolve) => (release = resolve))
  const { propose } = ClientSession.prototype
  const spy = vi.spyOn(ClientSession.prototype, 'propose')
  spy.mockImplementation(function (this: ClientSession<unknown, unknown>, given, options) {
    const [, asked] = (given as { command: [string, { type?: string; id?: string }?] }).command
    const send = () => propose.call(this, given, options)
    return asked?.type === 'hello' && asked.id === id ? released.then(send) : send()
  })
  onTestFinished(() => spy.mockRestore())
  return release
}

/** Options with an application state machine whose commands return the version under which they were applied. */
function withOrders(version: number): ProcessOptions {
  const orders: StateMachine = { version, apply: (_, entry) => entry.version, async *snapshot() {}, async restore() {} }
  return { states: { orders } }
}

describe('a new cluster of three processes that starts below the newest version', () => {
  beforeEach(startBelowNewestVersion)

  it('a new cluster upgrades to the newest state version even if no feature needs it, and logs no warning about unenforced limits', async () => {
    await sim.bootstrap(IDS, () => LIMITS)
    await sim.run(ALIVE_MS)
    expect([versions(), logged(NOT_ENFORCED)]).toEqual([[NEWEST_VERSION], []])
  })

  it.each([
    ['map writes', 10, (cluster: Cluster, key: string) => cluster.map('m').set(key, TEXT)],
    ['jobs', 5, (cluster: Cluster, key: string) => cluster.queue('q').add(key)],
  ])(
    "a new cluster's first %s obey the storage limits, even if they are submitted before every member has announced its supported versions",
    async (_, limit, call) => {
      const register = delayRegistration('c')
      await sim.openAll(IDS, () => LIMITS)
      const calls = thirty((key): Promise<unknown> => call(sim.of('a'), key))
      const count = Promise.allSettled(calls)
      const { processes } = stateOf(sim.of('a'))
      await sim.until(() => processes.of('a') !== undefined)
      await sim.run(500)
      expect(processes.announcements.of('c')).toBeUndefined()
      register()
      await sim.settled(count)
      expect(await accepted(calls)).toBe(limit)
    },
  )

  it("if a member of a new cluster dies before it registers, only the first writes are delayed, and a warning says that the storage limits aren't enforced", async () => {
    delayRegistration('c')
    await sim.openAll(IDS, () => LIMITS)
    await sim.until(() => sim.of('c').node.status().ready)
    await sim.kill('c')
    expect(await firstWriteMs(sim.of('a'))).toBeLessThan(2_500)
    expect(await firstWriteMs(sim.of('a'))).toBeLessThan(50)
    await sim.run(ALIVE_MS)
    expect(logged(`a: The option ${NOT_ENFORCED}`)).toHaveLength(1)
  })

  it("a restarted process's first write is not delayed by another member that has never registered", async () => {
    delayRegistration('c')
    await sim.openAll(IDS, () => ({}))
    await sim.run(3 * ALIVE_MS)
    await sim.kill('a')
    expect(await firstWriteMs(await sim.open('a'))).toBeLessThan(50)
  })

  it("node.propose accepts the first command for the application's state while an upgrade to the newest state version is requested but not yet active", async () => {
    // Strip the state machine versions from each command. A process sends such commands if it registers before the
    // cluster has first agreed on versions.
    const { beforePropose } = CombinedStateMachine.prototype
    const spy = vi.spyOn(CombinedStateMachine.prototype, 'beforePropose')
    spy.mockImplementation(function (this: CombinedStateMachine<StateMachineParts>, given, context) {
      const { part, command } = beforePropose.call(this, given, context) as typeof given
      return { part, command }
    })
    onTestFinished(() => spy.mockRestore())
    const register = delayRegistration('c')
    await sim.openAll(IDS, () => withOrders(1))
    await sim.until(() => sim.leader.node.status().configuration.stateVersion === 3)
    const { leader } = sim
    register()
    await sim.until(() => stateOf(leader).wantedVersion === NEWEST_VERSION)
    expect(leader.node.status().configuration.stateVersion).toBe(3)
    expect((await sim.settled(leader.node.propose({ part: 'orders', command: 1 }))).result).toBe(1)
  })

  it("a new cluster applies the first command for the application's state machine under that machine's newest version", async () => {
    await sim.openAll(IDS, () => withOrders(2))
    const firsts = IDS.map((id) => sim.of(id).state('orders').propose(1))
    expect(await sim.settled(Promise.all(firsts))).toEqual([2, 2, 2])
  })
})

describe('a new cluster whose maxVersion postpones one of two states', () => {
  const stock = () => withOrders(1).states!['orders']!
  const options = (): ProcessOptions => ({
    states: { ...withOrders(3).states, stock: stock() },
    maxVersion: 10,
  })

  it('the first command for the other state waits for a member that registers late', async () => {
    const register = delayRegistration('c')
    await sim.openAll(IDS, options)
    const first = sim.of('a').state('stock').propose([])
    await sim.until(() => stateOf(sim.of('a')).processes.of('a') !== undefined)
    await sim.run(500)
    register()
    expect(await sim.settled(first)).toBe(1)
  })

  it('the other state still takes its first command after a deployment has added a state that is postponed', async () => {
    await sim.bootstrap(['a'], () => ({ states: { ...withOrders(2).states, stock: stock() }, maxVersion: 9 }))
    await sim.run(ALIVE_MS)
    const states = { ...withOrders(2).states, stock: stock(), added: stock() }
    const cluster = await restart('a', { states, maxVersion: 9 })
    expect(await sim.settled(cluster.state('stock').propose([]))).toBe(1)
    await expect(sim.settled(cluster.state('added').propose([]))).rejects.toMatchObject({ code: 'RAFT_VERSION' })
  })

  it('the postponed state has the version that maxVersion allows, even if a member never registers', async () => {
    delayRegistration('c')
    await sim.openAll(IDS, options)
    expect(await sim.settled(sim.of('a').state('orders').propose([]))).toBe(2)
  })
})

describe('while the newest version is held back', () => {
  const HOLDS: Readonly<Record<string, () => ProcessOptions>> = {
    'an older release': () => {
      poseAsOlderRelease(['c'])
      return {}
    },
    maxVersion: () => ({ maxVersion: 2 }),
  }

  it.each(Object.keys(HOLDS))(
    "a running or stopped member that blocks the state version upgrade with %s delays no write, and one warning says that the storage limits aren't enforced",
    async (hold) => {
      const ofC = HOLDS[hold]!()
      await sim.bootstrap(IDS, (id) => (id === 'c' ? ofC : LIMITS))
      expect(await firstWriteMs(sim.of('a'))).toBeLessThan(50)
      expect(await accepted(thirty((key) => sim.of('a').map('m').set(key, TEXT)))).toBe(30)
      await sim.kill('c')
      await sim.run(3 * ALIVE_MS)
      expect(logged(`a: The option ${NOT_ENFORCED}`)).toHaveLength(1)
      await sim.kill('a')
      expect(await firstWriteMs(await sim.open('a', LIMITS))).toBeLessThan(50)
      expect(versions()).toEqual([1])
    },
  )

  it("a process that doesn't set the option limits gives no warning about unenforced storage budgets until it opens a cache", async () => {
    await sim.bootstrap(['a'], () => ({ maxVersion: 2 }))
    await sim.run(ALIVE_MS)
    expect(logged(NOT_ENFORCED)).toEqual([])
    keyvStore(sim.of('a').map('cache'))
    await sim.run(ALIVE_MS)
    expect(logged(NOT_ENFORCED)).toHaveLength(1)
  })

  it('a cluster with no space for a request still upgrades to the newest state version', async () => {
    startBelowNewestVersion()
    const full = vi.spyOn(OnceJobs.prototype, 'apply').mockReturnValue({ type: 'full' })
    onTestFinished(() => full.mockRestore())
    await sim.openAll(IDS, () => LIMITS)
    await sim.run(2 * ALIVE_MS)
    expect(versions()).toEqual([NEWEST_VERSION])
  })

  it("the application's state machine waits for the upgrade of the cluster's own state that an older member blocks", async () => {
    const older = poseAsOlderRelease(['c'])
    const current = async () => [await sim.settled(sim.of('a').state('orders').propose(1)), versions()]
    await sim.bootstrap(IDS, () => withOrders(1))
    for (const id of IDS) await restart(id, withOrders(2))
    await sim.run(ALIVE_MS)
    expect(await current()).toEqual([1, [1]])
    older.clear()
    await sim.run(ALIVE_MS)
    expect(await current()).toEqual([2, [NEWEST_VERSION]])
  })

  it("a new cluster whose maxVersion holds back the application's state uses that state's first version", async () => {
    await sim.bootstrap(['a'], () => ({ ...withOrders(2), maxVersion: 3 }))
    expect(await sim.settled(sim.of('a').state('orders').propose(1))).toBe(1)
  })

  it('a newly added application state rejects commands with RAFT_VERSION while maxVersion pins the cluster to its previous state version', async () => {
    await sim.bootstrap(['a'])
    await sim.run(ALIVE_MS)
    const cluster = await restart('a', { ...withOrders(1), maxVersion: 1 + NEWEST_VERSION })
    await expect(sim.settled(cluster.state('orders').propose(1))).rejects.toMatchObject({ code: 'RAFT_VERSION' })
  })

  it("an added state is refused without a wait while maxVersion allows only a part of the library's upgrade", async () => {
    await sim.bootstrap(['a'], () => ({ maxVersion: 4 }))
    const cluster = await restart('a', { ...withOrders(1), maxVersion: 4 })
    const began = sim.clock.now()
    await expect(sim.settled(cluster.state('orders').propose(1))).rejects.toMatchObject({ code: 'RAFT_VERSION' })
    expect([versions(), sim.clock.now() - began < 100]).toEqual([[3], true])
  })

  it("a maxVersion below the cluster's state version is logged once, and only if it blocks an upgrade", async () => {
    await sim.bootstrap(['a'], () => withOrders(1))
    await sim.run(ALIVE_MS)
    const counts: number[] = []
    for (const [version, maxVersion] of [
      [1, 3],
      [2, 2 + NEWEST_VERSION],
      [2, 4],
    ] as const) {
      await restart('a', { ...withOrders(version), maxVersion })
      await sim.run(ALIVE_MS)
      counts.push(logged('maxVersion is below').length)
    }
    expect(counts).toEqual([0, 0, 1])
  })

  it("adding the first job doesn't upgrade the application's state machine to a version that a stopped member lacks", async () => {
    const older = poseAsOlderRelease(['a'])
    await sim.bootstrap(IDS, () => withOrders(1))
    for (const id of ['a', 'b']) await restart(id, withOrders(2))
    await sim.kill('c')
    older.clear()
    await sim.until(() => sim.leader.node.status().configuration.stateVersion === 2 + NEWEST_VERSION)
    sim.of('a').node.reconfigure({ maxVersion: 2 + NEWEST_VERSION })
    await sim.run(ALIVE_MS)
    await accepted([sim.of('a').queue('q').add(1)])
    expect(await sim.settled(sim.of('a').state('orders').propose(1))).toBe(1)
  })

  it("if maxVersion allows only some of the pending upgrades, the cluster's own state is upgraded before the application's state machine", async () => {
    await sim.bootstrap(['a'], () => ({ ...withOrders(1), maxVersion: 3 }))
    await restart('a', { ...withOrders(2), maxVersion: 3 })
    const seen: unknown[] = []
    for (const maxVersion of [3, 4, 6, 8, 9]) {
      sim.of('a').node.reconfigure({ maxVersion })
      await sim.run(ALIVE_MS)
      seen.push([await sim.settled(sim.of('a').state('orders').propose(1)), ...versions()])
    }
    expect(seen).toEqual([
      [1, 1],
      [1, 2],
      [1, 4],
      [1, 6],
      [2, 6],
    ])
  })
})

describe('a rolling upgrade', () => {
  it('a member that supports only version 4 lets the cluster reach that version, and holds back the next until it is upgraded', async () => {
    const older = poseAsOlderRelease(['c'], 4)
    await sim.bootstrap(IDS)
    await sim.run(ALIVE_MS)
    expect([versions(), stateOf(sim.leader).wantedVersion]).toEqual([[4], 4])
    older.clear()
    await restart('c')
    await sim.run(ALIVE_MS)
    expect(versions()).toEqual([NEWEST_VERSION])
  })

  it('the state version rises when the last member is upgraded, but not while a rolled-back member is running or down', async () => {
    const older = poseAsOlderRelease(IDS)
    const deploy = async (id: string, release: 'older' | 'newer'): Promise<number[]> => {
      await sim.close(id)
      await sim.run(ALIVE_MS)
      if (release === 'older') older.add(id)
      else older.delete(id)
      await sim.add(id)
      await sim.run(ALIVE_MS)
      return versions()
    }
    await sim.bootstrap(IDS)
    expect([await deploy('a', 'newer'), await deploy('b', 'newer')]).toEqual([[1], [1]])
    expect([await deploy('a', 'older'), await deploy('c', 'newer')]).toEqual([[1], [1]])
    expect([await deploy('a', 'older'), await deploy('a', 'newer')]).toEqual([[1], [NEWEST_VERSION]])
  })

  it("the state version doesn't rise until every member's maxVersion is removed, even if all members are upgraded", async () => {
    const older = poseAsOlderRelease(IDS)
    await sim.bootstrap(IDS)
    for (const id of IDS) {
      older.delete(id)
      await restart(id, { maxVersion: 2 })
    }
    for (const id of IDS) {
      await sim.run(RESTART_MS)
      expect(stateOf(sim.leader).wantedVersion).toBe(1)
      sim.of(id).node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
    }
    await sim.run(ALIVE_MS)
    expect(versions()).toEqual([NEWEST_VERSION])
  })

  it.each([
    ['without a disk', { storage: undefined }],
    ['with a disk', { votes: false }],
  ])(
    "the state version doesn't rise while a process of an older release %s has left the configuration to restart",
    async (_, options) => {
      const older = poseAsOlderRelease([...IDS, 'worker'])
      await sim.bootstrap(IDS)
      await sim.add('worker', options)
      for (const id of IDS) older.delete(id)
      await sim.run(ALIVE_MS)
      await sim.close('worker')
      await sim.until(() => !sim.members.includes('worker'))
      await sim.run(ALIVE_MS)
      await sim.add('worker', options)
      await sim.run(RESTART_MS)
      expect(stateOf(sim.leader).wantedVersion).toBe(1)
      older.delete('worker')
      await restart('worker', options)
      await sim.run(ALIVE_MS)
      expect(versions()).toEqual([NEWEST_VERSION])
    },
  )

  it.each(['its log', 'a snapshot'])(
    'an upgraded member that starts from %s postpones the newest state version for a limited time, in case an older process that just left returns',
    async (source) => {
      const older = poseAsOlderRelease(['a', 'worker'])
      await sim.bootstrap(['a'])
      await sim.add('worker', { storage: undefined })
      await sim.close('worker')
      if (source === 'a snapshot') await sim.settled(sim.of('a').node.takeSnapshot())
      await sim.close('a')
      older.delete('a')
      await sim.add('a')
      await sim.run(ALIVE_MS)
      expect(versions()).toEqual([1])
      await sim.run(RESTART_MS)
      expect(versions()).toEqual([NEWEST_VERSION])
    },
  )

  it('a sole member that restarts from a recent snapshot with maxVersion removed upgrades to the newest state version immediately', async () => {
    await sim.bootstrap(['a'], () => ({ maxVersion: 2 }))
    await sim.run(RESTART_MS + ALIVE_MS)
    await sim.settled(sim.of('a').node.takeSnapshot())
    await restart('a')
    expect(versions()).toEqual([NEWEST_VERSION])
  })

  it.each(['its log', 'a snapshot'])(
    'a member that restarts from %s with a newer application state machine postpones its upgrade for a limited time, in case an older diskless process returns',
    async (source) => {
      const worker = () => ({ ...withOrders(1), storage: undefined })
      const ordersVersion = (id: string) => sim.settled(sim.of(id).state('orders').propose(1))
      await sim.bootstrap(['a'], () => withOrders(1))
      await sim.add('worker', worker())
      await sim.close('worker')
      if (source === 'a snapshot') await sim.settled(sim.of('a').node.takeSnapshot())
      await restart('a', withOrders(2))
      await sim.run(ALIVE_MS)
      await sim.add('worker', worker())
      expect(await ordersVersion('worker')).toBe(1)
      await sim.close('worker')
      await sim.run(RESTART_MS - ALIVE_MS)
      expect(await ordersVersion('a')).toBe(1)
      await sim.run(2 * ALIVE_MS)
      expect(await ordersVersion('a')).toBe(2)
    },
  )

  it("a sole member that restarts with a newer application state machine doesn't raise the state version while it replays its log", async () => {
    await sim.bootstrap(['a'], () => withOrders(1))
    await sim.run(ALIVE_MS)
    await sim.settled(sim.of('a').node.takeSnapshot())
    await sim.settled(sim.of('a').state('orders').propose(1))
    await sim.add('worker', { ...withOrders(1), storage: undefined })
    for (const id of ['worker', 'a']) await sim.close(id)
    let resume = (): void => {}
    const resumed = new Promise<void>((resolve) => (resume = resolve))
    const orders = { ...withOrders(2).states!['orders']!, apply: () => resumed }
    const { node } = await sim.open('a', { states: { orders } })
    await sim.run(ALIVE_MS)
    resume()
    await sim.run(ALIVE_MS)
    expect(node.status()).toMatchObject({ role: 'leader', configuration: { stateVersion: 2 + NEWEST_VERSION } })
  })
})
