import { memoryStorage, type RaftNodeOptions, type RaftStatus } from 'helios-raft'
import { prometheusInstrumentation, type PrometheusOptions } from 'helios-raft/prometheus'
import parse from 'parse-prometheus-text-format'
import { type Counter, Gauge, Registry, register as globalRegistry } from 'prom-client'
import { describe, expect, test, vi } from 'vitest'
import { samplesIn } from '../../support/samples.js'
import { Adder, bytes, TestCluster, type TestNode } from '../../support/test-cluster.js'
import { createSingleVoter } from '../node/single-voter.js'

const read = async (register: Registry): Promise<Map<string, number>> => samplesIn(await register.metrics())

async function threeNodes(): Promise<{ cluster: TestCluster; register: Registry }> {
  const register = new Registry()
  const options = { instrumentation: [prometheusInstrumentation({ register })] }
  return { cluster: await new TestCluster({ options }).start(), register }
}

async function write(cluster: TestCluster, count: number): Promise<void> {
  const written = Array.from({ length: count }, () => cluster.leader.propose(bytes(1)))
  await cluster.clock.run(200)
  await Promise.all(written)
}

describe('metrics of three nodes on one registry', () => {
  test("metrics report each node's role, term, elections, and appended and committed entries", async () => {
    const { cluster, register } = await threeNodes()
    const before = await read(register)
    await write(cluster, 5)
    const after = await read(register)
    const leader = cluster.leader.id
    for (const { id } of cluster.nodes.values()) {
      const node = `{node="${id}"}`
      expect(after.get(`raft_state${node}`), id).toBe(id === leader ? 2 : 0)
      expect(after.get(`raft_term_current${node}`), id).toBe(cluster.leader.status().currentTerm)
      expect(after.get(`raft_leader_elections_total${node}`), id).toBe(id === leader ? 1 : 0)
      for (const name of ['raft_log_entries_total', 'raft_commits_total']) {
        expect((after.get(name + node) ?? 0) - (before.get(name + node) ?? 0), `${name} of ${id}`).toBe(5)
      }
    }
    await cluster.stop()
  })

  test('only the leader reports per-peer lag, last contact and round-trip time', async () => {
    const { cluster, register } = await threeNodes()
    const leader = cluster.leader.id
    const [lost = '', other = ''] = cluster.followers.map(({ id }) => id)
    cluster.network.isolate(lost)
    await write(cluster, 4)
    await cluster.clock.run(3_000)
    const samples = await read(register)
    const lags = [...samples].filter(([name]) => name.startsWith('raft_peer_lag_entries'))
    expect(new Map(lags)).toEqual(
      new Map([
        [`raft_peer_lag_entries{node="${leader}",peer="${lost}"}`, 4],
        [`raft_peer_lag_entries{node="${leader}",peer="${other}"}`, 0],
      ]),
    )
    const ofPeer = (name: string, peer: string) => samples.get(`raft_peer_${name}{node="${leader}",peer="${peer}"}`)
    expect(ofPeer('lag_bytes', lost)).toBe(4)
    expect(ofPeer('lag_bytes', other)).toBe(0)
    expect(ofPeer('last_contact_seconds', lost)).toBeGreaterThan(0.15)
    expect(ofPeer('behind_seconds', lost)).toBeGreaterThan(1)
    expect(ofPeer('behind_seconds', other)).toBe(0)
    // 1 ms in each direction.
    expect(ofPeer('round_trip_seconds', other)).toBe(0.002)
    await cluster.stop()
  })

  test('every node reports raft_voter, and only the leader reports how many more voters may fail', async () => {
    const { cluster, register } = await threeNodes()
    const named = async (name: string) => [...(await read(register))].filter(([each]) => each.startsWith(`${name}{`))
    expect(await named('raft_fault_tolerance')).toEqual([['raft_fault_tolerance{node="a"}', 1]])
    await cluster.settled(cluster.leader.demote('c'))
    await cluster.clock.run(100)
    expect(await named('raft_fault_tolerance')).toEqual([['raft_fault_tolerance{node="a"}', 0]])
    expect((await named('raft_voter')).map(([, value]) => value)).toEqual([1, 1, 0])
    await cluster.stop()
  })

  test('only a node whose state machine has a digest reports raft_diverged', async () => {
    const register = new Registry()
    const options = { instrumentation: [prometheusInstrumentation({ register })] }
    const perNode = { b: { stateMachine: Object.assign(new Adder(), { digest: () => 'same' }) } }
    const cluster = await new TestCluster({ options, perNode }).start()
    const samples = [...(await read(register))].filter(([name]) => name.startsWith('raft_diverged'))
    expect(samples).toEqual([['raft_diverged{node="b"}', 0]])
    await cluster.stop()
  })

  test('the instrumentation keeps no state for removed members', async () => {
    const { cluster, register } = await threeNodes()
    await cluster.settled(cluster.leader.removeMember('c'))
    await cluster.node('c').stop({ transferMs: 0 })
    await cluster.settled(cluster.leader.updateMember('b', { metadata: { change: 'first' } }))
    await cluster.clock.run(100)
    const remove = vi.spyOn(register.getSingleMetric('raft_peer_rollbacks_total') as Counter, 'remove')
    await cluster.settled(cluster.leader.updateMember('b', { metadata: { change: 'second' } }))
    expect(remove).not.toHaveBeenCalledWith(expect.objectContaining({ peer: 'c' }))
    await cluster.stop()
  })

  test("a node's metrics are removed from the registry when it stops", async () => {
    const { cluster, register } = await threeNodes()
    await write(cluster, 1)
    const { leader } = cluster
    await expect(leader.propose(new Uint8Array(2 ** 24))).rejects.toThrow()
    // The parser omits the labels of histograms.
    const samples = async () => (await register.metrics()).split('\n').filter((line) => /^[^#]/.test(line))
    const before = await samples()
    expect(before).toContain(`raft_proposals_failed_total{node="${leader.id}",code="RAFT_TOO_LARGE"} 1`)
    expect(before).toContainEqual(expect.stringMatching(/^raft_proposal_stage_seconds_count\{.*stage="commit"/))
    await cluster.stop()
    expect(await samples()).toEqual([])
  })

  test('every metric has a type, a help text and a name that follows Prometheus conventions', {
    tags: 'slow',
  }, async () => {
    const { cluster, register } = await threeNodes()
    for (const { name, help, type } of parse(await register.metrics())) {
      expect(name).toMatch(/^raft_[a-z_]+$/)
      expect(help, name).not.toBe('')
      const isTimed = /^raft_(proposal|proposal_stage|log_write|election)_seconds$/.test(name)
      expect(type, name).toBe(isTimed ? 'HISTOGRAM' : name.endsWith('_total') ? 'COUNTER' : 'GAUGE')
    }
    await cluster.stop()
  })
})

describe('entry counters', () => {
  test('the entry and commit counters exclude entries received in a snapshot', async () => {
    const register = new Registry()
    const instrumentation = [prometheusInstrumentation({ register })]
    const perNode = Object.fromEntries(['a', 'b', 'c'].map((id) => [id, memoryStorage()]))
    const options = { instrumentation, snapshot: { trailingEntries: 0 } }
    const cluster = await new TestCluster({ perNode, options }).start()
    const { id = '' } = cluster.followers[0] ?? {}
    cluster.network.isolate(id)
    await write(cluster, 30)
    const taken = cluster.leader.takeSnapshot()
    await cluster.clock.run(100)
    await taken
    cluster.network.heal()
    await cluster.runUntil(() => cluster.node(id).status().snapshotIndex > 0)
    await write(cluster, 2)
    const samples = await read(register)
    expect(samples.get(`raft_snapshots_total{node="${id}",origin="leader"}`)).toBe(1)
    expect(cluster.node(id).status().lastIndex).toBeGreaterThan(30)
    for (const name of ['raft_log_entries_total', 'raft_commits_total']) {
      expect(samples.get(`${name}{node="${id}"}`), name).toBeLessThan(6)
    }
    await cluster.stop()
  })

  test('the entry and commit counters restart at 0 on every start, regardless of the existing log', async () => {
    const storage = memoryStorage()
    const bootstrap = [{ id: 'a', address: 'a:1' }]
    const grown: unknown[] = []
    for (const count of [20, 3]) {
      const register = new Registry()
      const instrumentation = [prometheusInstrumentation({ register })]
      const options: Partial<RaftNodeOptions<Uint8Array, number>> = { ...storage, bootstrap, instrumentation }
      const { node, clock } = createSingleVoter(options)
      await node.start()
      await runUntilReady(node, clock)
      const written = node.proposeMany(Array.from({ length: count }, () => bytes(1)))
      await clock.run(10)
      await written
      const samples = await read(register)
      grown.push(samples.get('raft_log_entries_total{node="a"}'), samples.get('raft_commits_total{node="a"}'))
      await node.stop()
    }
    // The counts include the initial configuration and each new leader's no-op.
    expect(grown).toEqual([22, 22, 4, 4])
  })
})

async function runUntilReady(node: TestNode, clock: { run(ms: number): Promise<void> }): Promise<void> {
  for (let ms = 0; ms < 5_000 && !node.status().ready; ms += 50) await clock.run(50)
  expect(node.status().ready).toBe(true)
}

describe('prometheusInstrumentation', () => {
  test("each node's transport counters are exported as raft_rpc_errors_total", async () => {
    const register = new Registry()
    const instrumentation = [prometheusInstrumentation({ register })]
    const transportOf = (failedDials: number) => {
      return { ...createSingleVoter().transport, counters: { failedDials, note: 'no number' } }
    }
    const nodes = [3, 5].map(
      (count) =>
        createSingleVoter({ id: `n${count}`, bootstrap: undefined, instrumentation, transport: transportOf(count) })
          .node,
    )
    const samples = await read(register)
    const errors = [...samples].filter(([name]) => name.startsWith('raft_rpc_errors_total'))
    expect(errors).toEqual([
      ['raft_rpc_errors_total{node="n3",reason="failedDials"}', 3],
      ['raft_rpc_errors_total{node="n5",reason="failedDials"}', 5],
    ])
    for (const node of nodes) await node.stop()
  })

  test("prometheusInstrumentation adds the user's labels to the metrics", async () => {
    const register = new Registry()
    const labels = { cluster: 'a "b"\\\n' }
    const { node } = createSingleVoter({ instrumentation: [prometheusInstrumentation({ register, labels })] })
    const [state] = parse(await register.metrics()).filter(({ name }) => name === 'raft_state')
    expect(state?.metrics).toEqual([{ value: '-1', labels: { node: 'a', ...labels } }])
    await node.stop()
  })

  test('prometheusInstrumentation uses the global registry by default, even after it was cleared', async () => {
    for (let round = 0; round < 2; round += 1) {
      const { node } = createSingleVoter({ instrumentation: [prometheusInstrumentation()] })
      expect((await read(globalRegistry)).get('raft_state{node="a"}')).toBe(-1)
      await node.stop()
      globalRegistry.clear()
    }
  })

  test('stopping a node does not remove the Prometheus metrics of a newer node that has the same id', async () => {
    const register = new Registry()
    const instrumentation = [prometheusInstrumentation({ register })]
    const earlier = createSingleVoter({ instrumentation }).node
    const { node } = createSingleVoter({ instrumentation })
    await earlier.stop()
    expect((await read(register)).get('raft_leader_elections_total{node="a"}')).toBe(0)
    await node.stop()
  })

  test('prometheusInstrumentation rejects a registry that has a foreign metric of the same name', () => {
    const register = new Registry()
    new Gauge({ name: 'raft_state', help: 'another', registers: [register] })
    expect(() => prometheusInstrumentation({ register })).toThrow(/raft_state has already been registered/)
  })

  test('prometheusInstrumentation rejects different label names on the same registry', () => {
    const register = new Registry()
    prometheusInstrumentation({ register, labels: { zone: 'b', cluster: 'x' } })
    prometheusInstrumentation({ register, labels: { cluster: 'y', zone: 'c' } })
    expect(() => prometheusInstrumentation({ register })).toThrow(
      /^labels are none, and on this registry cluster, zone: /,
    )
  })

  test.each([
    [5, /^the argument of prometheusInstrumentation is 5/],
    [{ registry: 1 }, /^unknown option of prometheusInstrumentation 'registry'/],
    [{ register: {} }, /^register has no method 'registerMetric'/],
    [{ labels: { 'a-b': 'x' } }, /^labels has the name 'a-b'/],
    [{ labels: { __a: 'x' } }, /^labels has the name '__a'/],
    [{ labels: { peer: 'x' } }, /^labels has 'peer', which the metrics have already/],
    [{ labels: { zone: 5 } }, /^labels.zone is 5: use a string/],
  ])('prometheusInstrumentation rejects the options %j', (options, message) => {
    expect(() => prometheusInstrumentation(options as PrometheusOptions)).toThrow(message)
  })
})

test('another version in the same process can report through the shared Prometheus metrics', async () => {
  const register = new Registry()
  prometheusInstrumentation({ register })
  const shared = Reflect.get(globalThis, Symbol.for('helios-raft/metrics')).get(register)
  const { leader } = await new TestCluster().start()
  const watch = (id: string, status: RaftStatus): void =>
    shared.watch({ id, status: () => status, on() {}, once() {}, off() {} }, { node: id }, () => ({}), {})
  watch('old', leader.status())
  await leader.stop({ transferMs: 0 })
  watch('idle', leader.status())
  shared.told.observe('raft_proposal_seconds', 0.1, { node: 'old' })
  const samples = await read(register)
  expect(shared.labelNames).toEqual([])
  expect(shared.told.count).toBeTypeOf('function')
  expect(await register.metrics()).toContain('raft_proposal_seconds_count{node="old"} 1\n')
  expect(samples.get('raft_fault_tolerance{node="old"}')).toBe(1)
  expect(samples.get('raft_standstill{node="idle"}')).toBe(0)
  expect(samples.has('raft_slowest_write_seconds{node="idle"}')).toBe(false)
})
