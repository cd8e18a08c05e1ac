// Membership changes under the real redis-benchmark: the cluster grows from three nodes to five, one is killed
// permanently and replaced, the leader is removed, and it shrinks back to three. Every acknowledged write is counted,
// and each step reports how long writes were unavailable.
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { has } from '../../../../test/support/facilities.js'
import { AtlasLoad } from './load.js'
import { AtlasCluster, cleanUp, STABLE_LEADER_TIMINGS } from './atlas-process.js'
import { endBenchmarks, RedisBenchmarks, RUN_COUNT } from './redis-benchmark.js'

const ELECTION_TIMEOUT_MS = 300
/**
 * Writes must resume before a dead leader would be replaced. Each new term adds the same allowance again: a leader's
 * failure is detected after one to two timeouts, and a machine busy with other tests can make a live leader look dead.
 */
const MAX_GAP_MS = 3 * ELECTION_TIMEOUT_MS
/** Upper bound, regardless of the number of elections. */
const LONGEST_GAP_MS = 12 * ELECTION_TIMEOUT_MS
const CLIENTS = 4

afterEach(async () => {
  await endBenchmarks()
  await cleanUp()
})

interface NodesAnswer {
  readonly leader: string | null
  readonly term: number
  readonly nodes: readonly { readonly id: string; readonly suffrage: string }[]
}

/** Sends an admin request to one node, retrying on 409 and 503. */
async function admin(port: number, method: string, path: string, body?: object): Promise<NodesAnswer> {
  for (;;) {
    const init = body === undefined ? { method } : { method, body: JSON.stringify(body) }
    const response = await fetch(`http://127.0.0.1:${port}/admin${path}`, init)
    const answer = (await response.json()) as NodesAnswer
    if (response.ok) return answer
    if (![409, 503].includes(response.status)) throw new Error(`${method} ${path}: ${JSON.stringify(answer)}`)
  }
}

/** A cluster under load, and the steps applied to it. */
class Drill {
  readonly lines: string[] = []
  readonly out = new Set<string>()
  readonly cluster: AtlasCluster
  readonly load: AtlasLoad
  readonly benchmarks: RedisBenchmarks

  /** @param staying - the nodes that redis-benchmark connects to; it aborts if its node goes away */
  constructor(cluster: AtlasCluster, staying: readonly string[]) {
    this.cluster = cluster
    this.load = new AtlasLoad({ clients: CLIENTS, ports: () => this.members().map(({ resp }) => resp) })
    this.benchmarks = new RedisBenchmarks(staying.map((id) => cluster.node(id).resp))
  }

  members() {
    return this.cluster.nodes.filter(({ id }) => !this.out.has(id) && this.cluster.processes.has(id))
  }

  get any(): number {
    return this.members()[0]?.http ?? 0
  }

  /** Runs one step. Every writer gets acknowledgements before and after it. */
  async step(name: string, work: () => Promise<unknown>): Promise<void> {
    const { load, benchmarks } = this
    const { acknowledged, unknown } = load
    const completed = benchmarks.completed.length
    const brokenOff = benchmarks.aborted.length
    const { term } = await admin(this.any, 'GET', '/nodes')
    load.longestGapMs = 0
    await work()
    await Promise.all([load.waitForMore(2 * CLIENTS), benchmarks.waitForMore(2)])
    const gapMs = Math.round(load.longestGapMs)
    const terms = (await admin(this.any, 'GET', '/nodes')).term - term
    const runs = `${benchmarks.completed.length - completed} (${benchmarks.aborted.length - brokenOff} broken off)`
    this.lines.push(
      `${name}: longest gap ${gapMs} ms = ${(gapMs / ELECTION_TIMEOUT_MS).toFixed(1)} election timeouts, ` +
        `new terms ${terms}, acknowledged ${load.acknowledged - acknowledged}, unknown ${load.unknown - unknown}, ` +
        `runs of redis-benchmark ${runs}`,
    )
    expect(gapMs, name).toBeLessThan(Math.min(LONGEST_GAP_MS, MAX_GAP_MS * (1 + terms)))
  }

  /** Removes a member, and stops its process if it is running. */
  async remove(id: string): Promise<void> {
    this.out.add(id)
    await admin(this.any, 'DELETE', `/nodes/${id}`)
    if (this.cluster.processes.has(id)) {
      expect(await this.cluster.kill(id, 'SIGTERM')).toEqual({ code: 0, signal: null })
    }
  }

  async end(): Promise<void> {
    await this.benchmarks.end()
    await this.load.end()
  }
}

/** Runs all steps, given the first leader. The other two initial members stay throughout. */
async function runAllSteps(drill: Drill, first: string): Promise<void> {
  const { cluster } = drill
  await drill.step('3 to 4: node-4 joins', () => cluster.join('node-4', drill.any))
  await drill.step('4 to 5: node-5 joins', () => cluster.join('node-5', drill.any))
  await drill.step(`SIGKILL of the leader ${first}`, () => cluster.kill(first))
  await drill.step('node-6 joins in its place', () => cluster.join('node-6', drill.any))
  await drill.step(`the dead ${first} is removed`, () => drill.remove(first))
  const leaving = (await cluster.leader()) === 'node-4' ? 'node-5' : 'node-4'
  await drill.step(`${leaving} is asked to lead`, () => admin(drill.any, 'POST', '/transfer', { to: leaving }))
  await drill.step(`5 to 4: the leader ${leaving} is removed`, () => drill.remove(leaving))
  const last = leaving === 'node-4' ? 'node-5' : 'node-4'
  await drill.step(`4 to 3: ${last} is removed`, () => drill.remove(last))
  await drill.end()
}

/** Checks on one node that no acknowledged write is lost or duplicated. */
async function count({ load, benchmarks }: Drill, resp: number): Promise<void> {
  const client = await RespClient.connect(resp)
  const numberOf = async (key: string): Promise<number> => Number(await client.call('GET', key))
  const total = await numberOf('n')
  expect(total).toBeGreaterThanOrEqual(load.acknowledged)
  expect(total).toBeLessThanOrEqual(load.acknowledged + load.unknown)
  for (const { key } of benchmarks.completed) expect(await numberOf(key), key).toBe(RUN_COUNT)
  for (const { key, error } of benchmarks.aborted) {
    expect(await numberOf(key), key).toBeLessThanOrEqual(RUN_COUNT)
    expect(error).toMatch(/^Error from server: (UNKNOWN|TIMEOUT|CLUSTERDOWN) /)
  }
  const keys = [...load.values.keys()]
  for (let at = 0; at < keys.length; at += 500) {
    const part = keys.slice(at, at + 500)
    expect(await client.call('MGET', ...part)).toEqual(part.map((key) => load.values.get(key)))
  }
  const lines = String(await client.call('RAFT', 'NODES')).match(/^id=.*$/gm)
  expect(lines).toHaveLength(3)
  for (const line of lines ?? []) expect(line).toMatch(/ suffrage=voter change= leader=[01] /)
  client.close()
}

function verdict({ load, benchmarks }: Drill): string {
  const { completed, aborted } = benchmarks
  return (
    `${completed.length} runs of redis-benchmark, ${completed.length * RUN_COUNT} INCRs: each counted exactly; ` +
    `${aborted.length} ended by an error that says what is unknown. Beside them ${load.acknowledged} INCRs acknowledged, ` +
    `${load.unknown} unknown, ${load.values.size} SETs: none lost, none doubled`
  )
}

describe('membership changes under redis-benchmark', () => {
  it.runIf(has('redisTools'))(
    'under redis-benchmark load, a cluster grows from 3 to 5 nodes, replaces a killed leader, removes a running leader and shrinks to 3 nodes',
    { timeout: 360_000 },
    async () => {
      const cluster = await AtlasCluster.start()
      const first = await cluster.leader()
      const staying = cluster.nodes.map(({ id }) => id).filter((id) => id !== first)
      const drill = new Drill(cluster, staying)
      try {
        await runAllSteps(drill, first)
        const { nodes } = await admin(drill.any, 'GET', '/nodes')
        const expected = [...staying, 'node-6'].map((id) => `${id} voter`)
        expect(nodes.map(({ id, suffrage }) => `${id} ${suffrage}`)).toEqual(expected)
        expect(drill.load.unexpectedErrors).toEqual([])
        for (const { resp } of drill.members()) await count(drill, resp)
        drill.lines.push(verdict(drill))
      } finally {
        console.log(drill.lines.join('\n'))
      }
    },
  )
})

describe('RAFT NODES after membership changes', () => {
  // Needs a stable leader: during an election, a node answers with its own view, which has no progress.
  it("every node reports each member's replication progress after a joined node has replaced the leader", async () => {
    const cluster = await AtlasCluster.start(STABLE_LEADER_TIMINGS)
    const first = await cluster.leader()
    await cluster.join('node-4', cluster.node(first).http)
    await admin(cluster.node(first).http, 'POST', '/transfer', { to: 'node-4' })
    await admin(cluster.node('node-4').http, 'DELETE', `/nodes/${first}`)
    await cluster.kill(first, 'SIGTERM')
    for (const { resp } of cluster.nodes.filter(({ id }) => id !== first)) {
      const client = await RespClient.connect(resp)
      // After a linearizable read, this node knows the new leader.
      await client.call('GET', 'n')
      const text = String(await client.call('RAFT', 'NODES'))
      client.close()
      expect(text.match(/ suffrage=voter change= leader=[01] .* lag=\d+ /g) ?? [], text).toHaveLength(3)
    }
  }, 120_000)
})
