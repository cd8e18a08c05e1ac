// The async context in which a node calls the application's functions. The test advances the clock in a context of its
// own, so an unbound function sees that one, or the other request's.
import { executionAsyncResource } from 'node:async_hooks'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { MembershipOptions } from 'helios-raft'
import { ManualClock } from 'helios-raft/testing'
import { issueCertificate, makeAuthority } from '../../../src/cli/certs/certificates.js'
import { Certificates } from '../../../src/transports/tcp/security/certificates.js'
import { resolveOptions } from '../../../src/transports/tcp/options.js'
import { Adder, bytes, TestCluster, TestLogStore, type TestNode } from '../../support/test-cluster.js'
import { inTwoRequests, OWN_CONTEXTS, request, useRequests } from './requests.js'

let cluster: TestCluster

const settled = <T>(promise: Promise<T>) => request.run('test', () => cluster.settled(promise))

async function startEachInOwnContext(): Promise<void> {
  for (const [id, node] of cluster.nodes) await request.run(`start of ${id}`, () => node.start())
  await settled(Promise.all([...cluster.nodes.values()].map((node) => node.ready())))
}

useRequests()
beforeEach(() => void (cluster = new TestCluster()))
afterEach(() => cluster.stop())

describe('functions that a call passes', () => {
  beforeEach(startEachInOwnContext)

  it.each(['linearizable', 'lease', 'local'] as const)(
    "the query of a %s read runs in its caller's async context, on the leader and on a follower",
    async (consistency) => {
      for (const node of [cluster.leader, cluster.followers[0]!]) {
        const seen = await settled(inTwoRequests((record) => node.read(record, { consistency })))
        expect(seen).toEqual(OWN_CONTEXTS)
      }
    },
  )

  it("every check of a waitFor condition runs in its caller's async context", async () => {
    const { leader } = cluster
    const { lastApplied } = leader.status()
    const waiting = inTwoRequests((record) => leader.waitFor((status) => (record(), status.lastApplied > lastApplied)))
    await settled(leader.propose(bytes(1)))
    expect(await settled(waiting)).toEqual(OWN_CONTEXTS)
  })

  it('a leadership task runs in the async context of onLeadership, also when the node becomes leader later', async () => {
    const follower = cluster.followers[0]!
    const running = inTwoRequests((record) => new Promise((done) => follower.onLeadership(() => done(record()))))
    await settled(cluster.leader.transferLeadership(follower.id))
    expect(await settled(running)).toEqual(OWN_CONTEXTS)
  })

  it("the onProgress of a membership change runs in its caller's async context", async () => {
    const add = (id: string, onProgress: MembershipOptions['onProgress']) => {
      cluster.stores.set(id, new TestLogStore())
      void cluster.make(id, { bootstrap: undefined }).start()
      return cluster.leader.addMember({ id, address: `${id}:1` }, { onProgress })
    }
    // Progress is reported with each heartbeat while the new member catches up.
    cluster.network.latencyMs = 30
    // One change runs at a time, so the second request waits for the first.
    const ids = ['d', 'e']
    let previous: Promise<unknown> = Promise.resolve()
    const seen = inTwoRequests((record) => (previous = previous.then(() => add(ids.shift()!, record))))
    expect(await settled(seen)).toEqual(OWN_CONTEXTS)
  })

  it('a query that is bound to its async context still gets no arguments', async () => {
    const { value } = await settled(cluster.leader.read((...given: unknown[]) => given))
    expect(value).toEqual([])
  })

  it("the async resource of a bound query tells leak detectors that it doesn't keep the process alive", async () => {
    const { value } = await settled(cluster.leader.read(() => (executionAsyncResource() as NodeJS.Timeout).hasRef()))
    expect(value).toBe(false)
  })

  it('enterWith in one query changes the async context of neither the next query nor apply', async () => {
    const { leader } = cluster
    const seen: unknown[] = []
    cluster.machine(leader.id).onApply = () => void seen.push(request.getStore())
    const read = () => leader.read(() => (seen.push(request.getStore()), request.enterWith('changed')))
    await settled(request.run('reader', () => Promise.all([read(), read(), leader.propose(bytes(1))])))
    expect(seen.sort()).toEqual(['reader', 'reader', `start of ${leader.id}`])
  })
})

describe("the node's own turns", () => {
  beforeEach(startEachInOwnContext)

  it.each([
    ['a synchronous', () => undefined],
    ['an asynchronous', async () => undefined],
  ])(
    '%s apply and the events run in the async context of start(), whichever request wakes the node',
    async (_, end) => {
      const seen = new Set<string>()
      for (const [id, node] of cluster.nodes) {
        cluster.machine(id).onApply = () => (seen.add(`${id} applies in ${request.getStore()}`), end())
        request.run('listener', () => node.on('applied', () => seen.add(`${id} emits in ${request.getStore()}`)))
      }
      await settled(inTwoRequests(() => cluster.followers[0]!.proposeMany([bytes(1), bytes(2)])))
      await request.run('test', () => cluster.clock.run(100))
      const expected = cluster.ids.flatMap((id) => [`${id} applies in start of ${id}`, `${id} emits in start of ${id}`])
      expect([...seen].sort()).toEqual(expected)
    },
  )

  it('fatal is emitted in the async context of start() when a write fails in another context', async () => {
    const follower = cluster.followers[0]!
    const fatal = new Promise((resolve) => follower.on('fatal', () => resolve(request.getStore())))
    let fail!: (error: Error) => void
    cluster.store(follower.id).write = () => new Promise((_, reject) => (fail = reject))
    await settled(cluster.leader.propose(bytes(1)))
    request.run('disk', () => fail(new Error('EIO')))
    expect(await settled(fatal)).toBe(`start of ${follower.id}`)
  })
})

it("beforePropose runs in the proposer's async context, also when it is repeated once the node is ready", async () => {
  const seen = new Set<string>()
  const nodes: TestNode[] = cluster.ids.map((id) => {
    const beforePropose = (command: Uint8Array, { version }: { version: number }) => {
      seen.add(`${command[0]} in ${request.getStore()}`)
      return version > 0 ? command : bytes()
    }
    // A hook that reads `version` before an upgrade runs for each version.
    return cluster.make(id, {
      stateMachine: Object.assign(new Adder(), { version: 2, wantedVersion: 2, beforePropose }),
    })
  })
  for (const node of nodes) await node.start()
  await settled(
    Promise.all([1, 2].map((value) => request.run(`request ${value}`, () => nodes[0]!.propose(bytes(value))))),
  )
  expect([...seen]).toEqual(['1 in request 1', '2 in request 2'])
})

it("a ManualClock's timer fires in the async context of schedule, as a real timer does", async () => {
  const clock = new ManualClock()
  const fired = inTwoRequests((record) => new Promise((done) => clock.schedule(1, () => done(record()))))
  request.run('test', () => clock.advance(1))
  expect(await fired).toEqual(OWN_CONTEXTS)
})

it('the onWarning of a TcpTransport runs in the async context in which the transport was created', async () => {
  const seen = await inTwoRequests(async (onWarning) => {
    const options = resolveOptions({ listen: '127.0.0.1:0', insecure: true, onWarning })
    request.run('socket', () => options.onWarning?.('a warning'))
  })
  expect(seen).toEqual(OWN_CONTEXTS)
})

it('the tls.nodeIds of a TcpTransport runs in the async context in which the transport was created', async () => {
  const authority = await makeAuthority()
  const texts = { ...(await issueCertificate(authority, 'a')), ca: authority.cert }
  const seen = await inTwoRequests(async (record) => {
    const certificates = new Certificates({ ...texts, nodeIds: () => record() ?? ['a'] }, texts)
    request.run('socket', () => certificates.problemOfOwn({ nodeId: 'a', clusterId: '' }))
  })
  expect(seen).toEqual(OWN_CONTEXTS)
})
