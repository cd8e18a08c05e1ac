// An application that works in slices, and yields to the event loop between them, keeps its leader (H16, H105).
import type { Clock } from 'helios-raft'
import { afterEach, expect, it } from 'vitest'
import { systemClock } from '../../../src/node/platform/system-clock.js'
import { heartbeat } from '../../support/solo-core.js'
import { settle, type TestClock, TestCluster } from '../../support/test-cluster.js'

/** A node's clock. While it is busy, every timer and turn waits for the end of a slice. */
class BusyClock implements Clock {
  readonly #clock: TestClock
  #sliceMs = 0
  #sinceMs = 0

  constructor(clock: TestClock) {
    this.#clock = clock
  }

  now = () => this.#clock.now()
  wallTime = () => this.#clock.wallTime()

  setSlices(sliceMs: number) {
    this.#sliceMs = sliceMs
    this.#sinceMs = this.now()
  }

  schedule(atMs: number, fire: () => void) {
    let timer = this.#clock.schedule(atMs, () => {
      if (this.#sliceMs === 0) return fire()
      const slices = Math.floor((this.now() - this.#sinceMs) / this.#sliceMs) + 1
      timer = this.#clock.schedule(this.#sinceMs + slices * this.#sliceMs, fire)
    })
    return { cancel: () => timer.cancel() }
  }
}

let cluster: TestCluster
afterEach(() => cluster.stop())

async function start() {
  cluster = new TestCluster({ options: { electionTimeoutMs: 500, heartbeatIntervalMs: 100 } })
  const clocks = new Map(cluster.ids.map((id) => [id, new BusyClock(cluster.clock)]))
  for (const [id, clock] of clocks) cluster.make(id, { clock })
  await cluster.start()
  return clocks
}

const BUSY_NODES = {
  'the leader': () => [cluster.leader],
  'the followers': () => cluster.followers,
  'all members': () => [...cluster.nodes.values()],
}

it.each(Object.entries(BUSY_NODES))(
  'slices of up to 200 ms on %s cause no election',
  { tags: 'slow' },
  async (_, busyNodes) => {
    const clocks = await start()
    const changes: string[] = []
    for (const node of cluster.nodes.values()) node.on('role', () => changes.push(node.id))
    for (const sliceMs of [60, 100, 140, 170, 200, 0, 200, 0]) {
      for (const { id } of busyNodes()) {
        clocks.get(id)!.setSlices(sliceMs)
        await cluster.clock.run(13)
      }
      await cluster.clock.run(3_000)
      expect(changes, `slices of ${sliceMs} ms`).toEqual([])
    }
  },
)

it.each([120, 200])('followers that work in slices of %i ms replace a silent leader', async (sliceMs) => {
  const clocks = await start()
  const { leader, followers } = cluster
  for (const { id } of followers) clocks.get(id)!.setSlices(sliceMs)
  cluster.network.isolate(leader.id)
  await cluster.clock.run(6_000)
  expect(followers.filter(({ isLeader }) => isLeader)).toHaveLength(1)
})

it('a busy leader survives responses that are late by more than an election timeout', async () => {
  const clocks = await start()
  const { leader } = cluster
  clocks.get(leader.id)!.setSlices(200)
  await cluster.clock.run(1_000)
  cluster.network.isLost = ({ to }) => to === leader.id
  await cluster.clock.run(700)
  expect(leader.isLeader).toBe(true)
})

it('a leader counts a response that arrives between its timer and its turn before it checks its quorum', async () => {
  await start()
  const { leader, clock, network } = cluster
  await clock.run(1_000)
  const heartbeats = network.sent.flatMap(({ message }) => (message.type === 'heartbeat' ? message : []))
  const answeredHeartbeatAt = heartbeats.at(-1)!.sentMs + 100
  await clock.run(answeredHeartbeatAt + 10 - clock.now())
  const { from, message } = network.sent.findLast((sent) => sent.message.type === 'heartbeatResponse')!
  network.isolate(leader.id)
  await clock.run(550)
  clock.schedule(answeredHeartbeatAt + 600, () => network.inject(from, leader.id, message))
  await clock.run(100)
  expect(leader.isLeader).toBe(true)
})

it('a busy leader that is cut off steps down within two election timeouts and a slice', async () => {
  const clocks = await start()
  const { leader } = cluster
  clocks.get(leader.id)!.setSlices(200)
  await cluster.clock.run(1_100)
  cluster.network.isolate(leader.id)
  await cluster.clock.run(1_200)
  expect(leader.isLeader).toBe(false)
})

it('a leader that is no longer busy steps down within an election timeout and a heartbeat interval of being cut off', async () => {
  const clocks = await start()
  const { leader } = cluster
  for (const sliceMs of [200, 0]) {
    clocks.get(leader.id)!.setSlices(sliceMs)
    await cluster.clock.run(1_000)
  }
  cluster.network.isolate(leader.id)
  await cluster.clock.run(600)
  expect(leader.isLeader).toBe(false)
})

it('a busy leader that is cut off serves no lease read after an election timeout, although it still leads', async () => {
  const clocks = await start()
  const { leader } = cluster
  const read = () => cluster.settled(leader.read(() => 1, { consistency: 'lease', timeoutMs: 1_000 }))
  await read()
  clocks.get(leader.id)!.setSlices(200)
  await cluster.clock.run(1_100)
  cluster.network.isolate(leader.id)
  await cluster.clock.run(500)
  expect(leader.isLeader).toBe(true)
  await expect(read()).rejects.toThrow()
})

it('a follower on the system clock answers a heartbeat before a slice of work that was scheduled earlier', async () => {
  cluster = new TestCluster({ options: { clock: systemClock, electionTimeoutMs: 60_000 } })
  cluster.store('b').hardState = { currentTerm: 1, votedFor: 'a' }
  await cluster.node('b').start()
  await settle()
  const slice = settle()
  cluster.network.inject('a', 'b', heartbeat({ term: 1 }))
  await slice
  expect(cluster.network.sent.map(({ message }) => message.type)).toContain('heartbeatResponse')
})
