// The page during and after an outage: when things happened, what is known about a missing member, and how a healthy cluster looks.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import type { RaftStatus } from 'helios-raft'
import { statusPage } from 'helios-raft/status-page'
import { afterEach, describe, expect, test } from 'vitest'
import { PageHandler } from '../../../src/status-page/handler.js'
import { StatusPoller } from '../../../src/status-page/status-poller.js'
import { Recorder } from '../../../src/status-page/recorder.js'
import { moment } from '../../../src/status-page/view/format.js'
import { startCluster, stopAllClusters } from '../node/diagnosis/clusters.js'
import { bytes, type TestCluster } from '../../support/test-cluster.js'
import { type PageResult, requestPage, renderPage } from './page-client.js'

afterEach(stopAllClusters)

const MINUTE_MS = 60_000

const running = (cluster: TestCluster): readonly RaftStatus[] =>
  [...cluster.nodes.values()].map((node) => node.status()).filter(({ role }) => role !== 'stopped')

/** Builds the status page of a node, on the cluster's clock. */
function pageOf(cluster: TestCluster, id: string): () => Promise<PageResult> {
  const node = cluster.node(id)
  const clock = cluster.clock
  const inquiry = new StatusPoller(() => running(cluster), 1)
  const handler = new PageHandler({ node, recorder: new Recorder(node, clock), inquiry, clock, queues: () => [] })
  return () => requestPage((request, response) => handler.handle(request, response))
}

/** Returns the time that the page shows for an event, in ms since the epoch. */
function timeOf({ body }: PageResult, text: string): number {
  const item = body.split('<li>').find((each) => each.replaceAll('&#39;', "'").includes(text)) ?? ''
  return Date.parse(/datetime="([^"]+)"/.exec(item)?.[1] ?? '')
}

describe('event times on the status page', () => {
  test("the leader's status page shows when a follower's outage began and ended, even if the page was not viewed during the outage", {
    tags: 'slow',
  }, async () => {
    const cluster = await startCluster()
    const page = pageOf(cluster, 'a')
    await cluster.clock.run(2_000)
    const cutAt = cluster.clock.wallTime()
    cluster.network.isolate('b')
    await cluster.clock.run(10_000)
    const healedAt = cluster.clock.wallTime()
    cluster.network.heal()
    await cluster.clock.run(10_000)
    const answer = await page()
    expect(Math.abs(timeOf(answer, "'b' stopped answering") - cutAt)).toBeLessThan(100)
    expect(Math.abs(timeOf(answer, "'b' is back") - healedAt)).toBeLessThanOrEqual(1_000)
  })

  test.each(['b', 'c'])(
    'the status page of node %s shows when the leader stopped, even if it is first viewed much later',
    { tags: 'slow' },
    async (id) => {
      const cluster = await startCluster()
      const page = pageOf(cluster, id)
      const diedAt = cluster.clock.wallTime()
      await cluster.node('a').stop({ transferMs: 0 })
      await cluster.clock.run(10_000)
      expect(Math.abs(timeOf(await page(), "'a' did not answer the new leader") - diedAt)).toBeLessThan(1_000)
    },
  )

  test("a follower's status page shows a time range for a member's return if it only knows that the member came back between two page loads", {
    tags: 'slow',
  }, async () => {
    const cluster = await startCluster()
    const page = pageOf(cluster, 'c')
    cluster.network.isolate('b')
    await cluster.clock.run(1_000)
    await page()
    const firstAt = cluster.clock.wallTime()
    cluster.network.heal()
    await cluster.clock.run(10_000)
    const now = cluster.clock.wallTime()
    expect((await page()).words).toContain(
      `before ${moment(now, now)} 'b' is back some time after ${moment(firstAt, now)}`,
    )
  })

  test("a restarted node's status page doesn't date an election by its own return", { tags: 'slow' }, async () => {
    const cluster = await startCluster()
    await cluster.node('a').stop({ transferMs: 0 })
    await cluster.clock.run(16_000)
    const node = cluster.make('a')
    const page = pageOf(cluster, 'a')
    await cluster.settled(node.start())
    await cluster.clock.run(1_000)
    expect((await page()).words).toMatch(/before [\d:]+ '[bc]' became the leader in term \d+ exact time unknown/)
  })

  test('the status page of a node that was cut off shows a time range for an election that it missed, and the others an exact time', {
    tags: 'slow',
  }, async () => {
    const cluster = await startCluster()
    const pages = ['a', 'b', 'c'].map((id) => pageOf(cluster, id))
    const cutAt = cluster.clock.wallTime()
    cluster.network.isolate('a')
    await cluster.clock.run(16_000)
    cluster.network.heal()
    await cluster.clock.run(1_000)
    const [missed, ...witnessed] = await Promise.all(pages.map((page) => page()))
    expect(missed!.words).toMatch(/before [\d:]+ '[bc]' became the leader in term \d+ some time after/)
    for (const answer of witnessed) {
      expect(timeOf(answer, 'became the leader') - cutAt).toBeLessThan(1_000)
      expect(answer.words).not.toMatch(/before [\d:]+ '[bc]' became the leader/)
    }
  })

  test("the status page of a follower that was cut off doesn't show its return as an election", {
    tags: 'slow',
  }, async () => {
    const cluster = await startCluster()
    const page = pageOf(cluster, 'b')
    cluster.network.isolate('b')
    await cluster.clock.run(16_000)
    cluster.network.heal()
    await cluster.clock.run(1_000)
    const { words } = await page()
    expect(words).toContain("'b' hears from the leader 'a' again")
    expect(words).not.toContain('became the leader')
  })

  test('the status page stops sampling when the node stops', async () => {
    const cluster = await startCluster()
    pageOf(cluster, 'a')
    await cluster.stop()
    await cluster.clock.run(MINUTE_MS)
    expect(cluster.clock.timerCount).toBe(0)
  })
})

describe('a missing member', () => {
  const frozen = (): Promise<never> => new Promise(() => undefined)

  /** Returns the error of a real request to a closed port. */
  async function refusal(): Promise<unknown> {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    await once(server.close(), 'close')
    return fetch(`http://127.0.0.1:${port}/`).catch((error: unknown) => error)
  }

  async function without(...ids: readonly string[]): Promise<TestCluster> {
    const cluster = await startCluster()
    await cluster.settled(cluster.leader.propose(bytes(1)))
    await cluster.clock.run(100)
    for (const id of ids) await cluster.node(id).stop({ transferMs: 0 })
    await cluster.clock.run(2_000)
    return cluster
  }

  test.each([
    ['its request hangs', frozen],
    ['its request fails for another reason', () => Promise.reject(new Error('HTTP 502'))],
  ])("the status page labels an unreachable member 'Silent' rather than 'Down' when %s", async (_, request) => {
    const cluster = await without('b')
    const { words } = await renderPage(cluster.node('a'), {
      others: () => [...running(cluster), request()],
      timeoutMs: 1,
    })
    expect(words).toMatch(
      /Warning: 'b' is silent: 'a' leads and has not heard from it for 2\.\d s\. It may be frozen, /,
    )
    expect(words).toMatch(/ b b:1 State Silent voter /)
    expect(words).not.toMatch(/\bdown\b/i)
  })

  test("the status page labels an unreachable member 'Down' when the connection to that member is refused", async () => {
    const cluster = await without('b')
    const error = await refusal()
    const { words } = await renderPage(cluster.node('a'), {
      others: () => [...running(cluster), Promise.reject(error)],
    })
    expect(words).toMatch(/ b b:1 State Down voter /)
    expect(words).toContain("Warning: 'b' is down: 'a' leads")
    expect(words).not.toMatch(/silent/i)
  })

  test("the status page labels two unreachable members 'Silent' rather than 'Down' if it cannot tell which of the two refused a connection", async () => {
    const cluster = await without('a', 'b')
    const error = await refusal()
    const { words } = await renderPage(cluster.node('c'), {
      others: () => [Promise.reject(error), frozen()],
      timeoutMs: 1,
    })
    expect(words).toContain("There is no leader, because 'a' and 'b' are silent")
    expect(words).not.toContain('State Down')
  })

  test("the status page's Logs section shows the last entry that an unreachable member acknowledged", async () => {
    const cluster = await without('b')
    const { lastIndex } = cluster.leader.status()
    const { words } = await renderPage(cluster.node('c'), { others: () => running(cluster) })
    expect(/ Logs .* Recent events /.exec(words)?.[0]).toContain(` b Silent. It has acknowledged entry ${lastIndex}. `)
  })

  test("the status page's Logs section shows 'Stopped', rather than log indexes of 0, for a member whose status says that it has stopped", async () => {
    const cluster = await without('b')
    const { words } = await renderPage(cluster.node('a'), { others: () => [cluster.node('b').status()] })
    expect(/ Logs .* Recent events /.exec(words)?.[0]).toMatch(/ b Stopped\. .* c No answer\. /)
  })

  test("a follower's status page that does not poll the other members describes the cluster as 'working' rather than 'healthy'", async () => {
    const { words } = await renderPage((await without('b')).node('c'))
    expect(words).toContain('The cluster is working ')
    expect(words).not.toContain('healthy')
  })
})

test('the status page marks its job queue statistics as possibly out of date while the node has no leader', async () => {
  const cluster = await startCluster()
  const counts = { waiting: 0, delayed: 0, running: 3, done: 0, failed: 0 }
  const source = { node: cluster.node('c'), queues: () => [{ name: 'mails', counts, capacity: 3, isPaused: false }] }
  expect((await requestPage(statusPage(source))).words).not.toContain('as last known')
  cluster.network.isolate('c')
  await cluster.clock.run(1_000)
  expect((await requestPage(statusPage(source))).words).toContain('Queues, as last known')
})

test('the status page styles its event list as past history only after the outage has ended', async () => {
  const cluster = await startCluster()
  const page = pageOf(cluster, 'a')
  expect((await page()).words).toContain('None yet. Elections, membership changes, snapshots and outages will be')
  cluster.network.isolate('b')
  await cluster.clock.run(2_000)
  expect((await page()).body).toContain('<ol class="events">')
  cluster.network.heal()
  await cluster.clock.run(2_000)
  const { words, body } = await page()
  expect(words).toContain('The cluster is healthy')
  expect(body).toContain('<ol class="events over">')
})
