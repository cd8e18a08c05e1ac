// Watchers of a replicated map while processes crash and links fail. Each records the changes that it receives, and
// resumes after its last seen version when it restarts. In the end, all must have received the same changes, once and
// in order.
import * as fc from 'fast-check'
import { type FaultKind, SimulatedCluster } from 'helios-raft/testing'
import { expect, it } from 'vitest'
import type { Change } from '../../src/cluster/index.js'
import type { Engine } from '../../src/cluster/engine/engine.js'
import { ClusterMaps } from '../../src/cluster/maps/map.js'
import { type ClusterAnswer, type ClusterCommand, ClusterState } from '../../src/cluster/state/cluster-state.js'
import { msgpackCodec, type RaftNode } from '../../src/index.js'

type Node = RaftNode<ClusterCommand, ClusterAnswer>
const MAP = 'settings'
const IDS = ['n1', 'n2', 'n3']

/** A watcher that mirrors the map, and keeps its copy across restarts of its node. */
class MapMirror {
  readonly id: string
  readonly copy = new Map<string, unknown>()
  /** Errors found in the received changes. */
  readonly faults: string[] = []
  version = 0
  resets = 0
  #node: Node | null = null
  #watchAbort = new AbortController()

  constructor(id: string) {
    this.id = id
  }

  /** Restarts the watch if the node has been restarted. */
  attach(node: Node | undefined, state: ClusterState | undefined): void {
    if (node === undefined || state === undefined || node === this.#node) return
    this.#watchAbort.abort()
    this.#watchAbort = new AbortController()
    this.#node = node
    // Stubs are enough, because watchers never write and need no delays.
    const clock = { now: () => 0, wallTime: () => 0, schedule: (_: number, fire: () => void) => queueMicrotask(fire) }
    const liveness = { closeSignal: new AbortController().signal, waiters: { pause: async () => {} } }
    const logClock = { now: () => state.logTime }
    const maps = new ClusterMaps({ node, state, clock, logClock, liveness } as unknown as Engine)
    void this.#follow(maps, this.#watchAbort.signal)
  }

  async #follow(maps: ClusterMaps, signal: AbortSignal): Promise<void> {
    for await (const change of maps.map(MAP).watch({ from: this.version, signal })) this.#take(change)
  }

  #take(change: Change<unknown>): void {
    const isNext = change.type === 'reset' ? change.version > this.version : change.version === this.version + 1
    if (!isNext) this.faults.push(`${change.type} ${change.version} behind ${this.version}`)
    this.version = change.version
    if (change.type === 'reset') {
      this.resets += 1
      this.copy.clear()
      for (const [key, value] of change.entries) this.copy.set(key, value)
    } else {
      if (this.copy.get(change.key) !== change.previous) this.faults.push(`${change.version} has another 'previous'`)
      if (change.type === 'set') this.copy.set(change.key, change.value)
      else this.copy.delete(change.key)
    }
  }
}

const node = fc.constantFrom(...IDS)
const faults: fc.Arbitrary<FaultKind> = fc.oneof(
  fc.record({ type: fc.constant('crash' as const), node }),
  fc.record({ type: fc.constant('snapshot' as const), node }),
  fc.record({ type: fc.constant('pause' as const), node, forMs: fc.constantFrom(200, 2_000) }),
  node.map((id) => ({ type: 'partition' as const, groups: [[id], IDS.filter((each) => each !== id)] })),
  fc.constant({ type: 'heal' as const }),
)
const writes = fc.record({
  key: fc.constantFrom('a', 'b', 'c', 'd'),
  value: fc.option(fc.nat(9), { freq: 4 }),
  ttlMs: fc.option(fc.constantFrom(50, 1_000), { nil: undefined }),
})
const scenarios = fc.array(fc.record({ fault: fc.option(faults), all: fc.array(writes, { maxLength: 12 }) }), {
  minLength: 4,
  maxLength: 12,
})

type Story = typeof scenarios extends fc.Arbitrary<infer Steps> ? Steps : never

/** Cuts off a node until it needs a snapshot. A few random stories may never do that. */
const LEFT_BEHIND: Story = Array.from({ length: 12 }, (_, step) => ({
  fault: step === 0 ? { type: 'partition', groups: [['n3'], ['n1', 'n2']] } : null,
  all: Array.from({ length: 10 }, (_, value) => ({ key: 'a', value, ttlMs: undefined })),
}))

async function runScenario(story: Story, seed: number) {
  const options = { snapshot: { everyEntries: 15, trailingEntries: 3 } }
  await using cluster = new SimulatedCluster<ClusterCommand, ClusterAnswer, ClusterState>({
    stateMachine: () => new ClusterState(),
    cluster: { voters: IDS.length, options },
    seed,
  })
  const followers = IDS.map((id) => new MapMirror(id))
  const run = async (ms: number): Promise<void> => {
    await cluster.advance(ms)
    for (const each of followers) each.attach(cluster.nodes.get(each.id), cluster.stateMachines.get(each.id))
  }
  await run(3_000)
  const hello = { type: 'hello', id: 'writer', after: 0, aliveMs: 10_000, foundingId: 'one' } as const
  await cluster.settle((cluster.leader as Node).propose(['processes', hello]))
  const write = (command: ClusterCommand): void => void cluster.live[0]?.node.propose(command).catch(() => {})
  for (const { fault, all } of story) {
    if (fault !== null) await cluster.inject(fault)
    for (const { key, value, ttlMs } of all) {
      if (value === null) write(['maps', 1, { type: 'delete', map: MAP, key }])
      else {
        const ends = ttlMs === undefined ? {} : { ttlMs }
        write(['maps', 1, { type: 'set', map: MAP, key, value: msgpackCodec.encode(value), ...ends }])
      }
    }
    await run(300)
    if (fault?.type !== 'crash') continue
    // Resume the watcher before the restarted node has caught up.
    await cluster.inject({ type: 'restart', node: fault.node })
    await run(10)
  }
  await cluster.healAll()
  while (cluster.leader === null) await run(100)
  await cluster.settle((cluster.leader as Node).propose(['tick']))
  await cluster.settleAll()
  await run(0)
  const table = cluster.stateMachines.get('n1')?.parts.maps.table(MAP)
  const entries = new Map([...(table?.entries.values() ?? [])].map(({ key, value }) => [key, value]))
  for (const { version, copy, faults } of followers) {
    expect(faults).toEqual([])
    expect(version).toBe(table?.version ?? 0)
    expect(copy).toEqual(entries)
  }
  return followers.reduce((sum, { resets }) => sum + resets, 0)
}

it('a map watcher that resumes from its last seen version receives each change once and in order', {
  timeout: 360_000,
}, async () => {
  let resets = 0
  await fc.assert(
    fc.property(scenarios, fc.nat(), async (story, seed) => {
      resets += await runScenario(story, seed)
    }),
    { numRuns: 7, examples: [[LEFT_BEHIND, 1]] },
  )
  // At least one watcher must have fallen behind the retained history and received a reset.
  expect(resets).toBeGreaterThan(0)
})
