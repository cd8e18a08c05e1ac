// What the status page shows for clusters with injected faults, and how it responds to HTTP requests.
import { createHash } from 'node:crypto'
import type { RaftStatus } from 'helios-raft'
import { type PageNode, statusPage } from 'helios-raft/status-page'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { startCluster, stopAllClusters } from '../node/diagnosis/clusters.js'
import { bytes, type TestCluster } from '../../support/test-cluster.js'
import { requestPage, asBrowser, renderPage } from './page-client.js'

afterEach(stopAllClusters)

const othersIn = (cluster: TestCluster, self: string) => (): readonly RaftStatus[] =>
  [...cluster.nodes.values()].map((node) => node.status()).filter(({ id, role }) => id !== self && role !== 'stopped')

/** Requests the page of a node that can poll the other members. */
const pageOf = (cluster: TestCluster, id: string) => renderPage(cluster.node(id), { others: othersIn(cluster, id) })

describe('status page content', () => {
  test('the status page shows a healthy cluster with its leader and followers', async () => {
    const cluster = await startCluster()
    await cluster.settled(cluster.leader.propose(bytes(1)))
    await cluster.clock.run(100)
    for (const id of ['a', 'b']) {
      const { words } = await pageOf(cluster, id)
      expect(words).toContain("The cluster is healthy 'a' leads in term 1, and all 3 members take part.")
      expect(words).toMatch(/Commit latency 2 ms/)
      expect(words).toMatch(/Voters that may fail 1 /)
      expect(words).toMatch(/ a a:1 State Leader voter Follows – /)
      expect(words).toMatch(
        / b b:1 State Follower voter Follows a Term 1 Lag none Last heard \d+ ms ago Round trip 2 ms /,
      )
      expect(words).not.toMatch(/not asked/i)
    }
  })

  test("without the `others` callback for polling members, the status page states that it shows only this node's view", async () => {
    const cluster = await startCluster()
    const { words } = await renderPage(cluster.node('b'))
    expect(words).toContain("This is only what 'b' knows: the other members were not asked. Only the leader knows")
    expect(words).toMatch(/ a a:1 State Leader voter Follows – /)
    expect(words).toMatch(/ c c:1 State Not asked voter /)
  })

  test('with one of three voters stopped, the status page warns about the unresponsive member and shows that no further failure can be tolerated', async () => {
    const cluster = await startCluster()
    await cluster.node('b').stop({ transferMs: 0 })
    await cluster.clock.run(1_000)
    const { words } = await pageOf(cluster, 'a')
    expect(words).toContain(
      "The cluster is working, but needs attention 'a' leads in term 1, and 2 of 3 members take part.",
    )
    expect(words).toContain("Warning: 'b' is silent: 'a' leads and has not heard from it for 1.0 s.")
    expect(words).toMatch(/ b b:1 State Silent voter /)
    expect(words).toMatch(/Voters that may fail 0 /)
    expect(words).toContain("'b' stopped answering")
  })

  test('after quorum is lost, the status page shows that there is no leader and names the unresponsive members', async () => {
    const cluster = await startCluster()
    for (const id of ['a', 'b']) await cluster.node(id).stop({ transferMs: 0 })
    await cluster.clock.run(2_000)
    const { words } = await pageOf(cluster, 'c')
    expect(words).toMatch(/No leader: writes have to wait The latest term is \d+\./)
    expect(words).toContain("There is no leader, because 'a' and 'b' are silent")
    expect(words).toMatch(/ a a:1 State Silent voter /)
    expect(words).toMatch(/ c c:1 State Candidate voter /)
  })

  test('the status page ignores a status response from a node of another cluster, and reports the mismatch', async () => {
    const cluster = await startCluster({ options: { clusterId: 'shop' } })
    const stray = await startCluster({ ids: ['c'], options: { clusterId: 'test' } })
    const told = { ...stray.node('c').status(), currentTerm: 99 }
    const { words } = await renderPage(cluster.node('b'), { others: () => [told] })
    expect(words).toContain("'a' leads in term 1.")
    expect(words).toMatch(/'[bc]' belongs to another cluster/)
    expect(words).toMatch(/ c c:1 State No answer voter /)
  })

  test('the status page shows how many entries and bytes a lagging follower is behind, and for how long', {
    tags: 'slow',
  }, async () => {
    const cluster = await startCluster()
    cluster.network.isLost = ({ to, message }) => to === 'b' && message.type === 'appendEntries'
    for (let i = 0; i < 3; i += 1) await cluster.settled(cluster.leader.propose(bytes(i)))
    await cluster.clock.run(35_000)
    const { words } = await pageOf(cluster, 'c')
    expect(words).toMatch(/ b b:1 State Behind voter Follows a Term 1 Lag 3 entries 3 bytes, for 3\d s /)
    expect(words).toContain("Warning: 'b' is far behind")
  })
})

describe('escaping untrusted text', () => {
  const EVIL = `<script>alert(1)</script><img src=x onerror='alert("2")'>\u202e&amp;`

  // Atlas KV promise: escaped status page
  test('the status page escapes HTML in node ids, addresses, metadata and explanatory text', async () => {
    const cluster = await startCluster()
    const status = cluster.node('a').status()
    const members = status.configuration.members.map((member) => ({
      ...member,
      id: `${EVIL}${member.id}`,
      address: EVIL,
      metadata: { [EVIL]: EVIL },
    }))
    const told = {
      ...status,
      id: EVIL,
      clusterId: EVIL,
      explanation: EVIL,
      configuration: { members, votersOutgoing: [] },
    }
    const node: PageNode = { id: EVIL, status: () => told, on: (...event) => cluster.leader.on(...event) }
    const { body } = await renderPage(node, { others: () => Promise.reject(new Error(EVIL)) })
    expect(body.match(/<script/g)).toHaveLength(1)
    expect(body).not.toMatch(/<img/)
    expect(body).not.toContain('\u202e')
    expect(body).toContain('\\u202e&amp;amp;')
    // Both in text nodes and in attributes.
    expect(body.split('&lt;script&gt;alert(1)&lt;/script&gt;').length).toBeGreaterThan(10)
  })
})

describe('polling the other members', () => {
  test("the status page ignores other members' responses if they are malformed, late or errors", async () => {
    const cluster = await startCluster()
    const answers = [
      new Promise(() => undefined),
      Promise.reject(new Error('down')),
      null,
      7,
      'text',
      [],
      {},
      { id: 'c', role: 'leader' },
      { ...cluster.node('c').status(), peers: [null] },
      cluster.node('a').status(),
    ]
    const { words } = await renderPage(cluster.node('b'), { others: () => answers, timeoutMs: 1 })
    expect(words).toContain('The cluster is healthy')
    expect(words).toMatch(/ a a:1 State Leader voter Follows – Term 1 /)
    expect(words).toMatch(/ c c:1 State Follower voter Follows a Term – /)
  })

  test("the status page still renders, without 'undefined' or 'NaN', when any field of a member's status response has the wrong type", {
    tags: 'slow',
  }, async () => {
    const cluster = await startCluster()
    await cluster.settled(cluster.leader.propose(bytes(1)))
    const node = cluster.node('b')
    const { configuration, ...status } = cluster.leader.status()
    const members = configuration.members.map((member) => ({ ...member, metadata: { zone: 'x' } }))
    const sound = JSON.stringify({ ...status, configuration: { ...configuration, members } })
    const told = pathsOf(JSON.parse(sound)).flatMap((path) =>
      [null, -1, 'x', [], {}, [null], true].map((wrong) => withPart(JSON.parse(sound), path, wrong)),
    )
    expect(told.length).toBeGreaterThan(400)
    for (const one of told) {
      const { status: code, words } = await renderPage(node, { others: () => [one] })
      expect([code, /undefined|NaN|\[object/.exec(words)]).toEqual([200, null])
    }
  })

  test('the status page ignores a status response that lists 300 members, which would be too slow to process', async () => {
    const cluster = await startCluster()
    const { configuration, ...status } = cluster.node('c').status()
    const members = Array.from({ length: 300 }, (_, at) => ({ id: `m${at}`, address: 'm:1', suffrage: 'voter' }))
    const told = { ...status, currentTerm: 9, role: 'leader', configuration: { ...configuration, members } }
    const { words } = await renderPage(cluster.node('b'), { others: () => [told] })
    expect(words).not.toContain('m299')
  })

  test("the status page still renders when a member's status response contains an out-of-range time", async () => {
    const cluster = await startCluster()
    const status = cluster.leader.status()
    const peers = status.peers.map((peer) => ({ ...peer, silent: true, lastContactMs: 1e16 }))
    const handler = statusPage(cluster.node('b'), { others: () => [{ ...status, peers }] })
    expect((await requestPage(handler)).status).toBe(200)
  })

  test.each([
    [
      'throws',
      () => {
        throw new Error('no route')
      },
      'no route',
    ],
    ['rejects', () => Promise.reject(new Error('no route')), 'no route'],
    ['never settles', () => new Promise<never>(() => undefined), 'they did not answer within 1 ms'],
    ['does not return an array', () => ({}) as never, 'others did not return an array'],
  ])(
    'the status page still renders when the `others` callback that polls the members %s',
    async (_, others, reason) => {
      const cluster = await startCluster()
      const { status, words } = await renderPage(cluster.node('a'), { others, timeoutMs: 1 })
      expect(status).toBe(200)
      expect(words).toContain(`The other members could not be asked: ${reason}`)
    },
  )

  test("the status page's `others` callback receives the members to poll, and a signal that aborts when polling ends", async () => {
    const cluster = await startCluster()
    const asked: { ids: readonly string[]; signal: AbortSignal }[] = []
    await renderPage(cluster.node('a'), {
      others: ({ members, signal }) => {
        asked.push({ ids: members.map(({ id }) => id), signal })
        return []
      },
    })
    expect(asked.map(({ ids }) => ids)).toEqual([['b', 'c']])
    expect(asked[0]?.signal.aborted).toBe(true)
  })

  test('concurrent status page requests share one call to the `others` callback that polls the members', async () => {
    const cluster = await startCluster()
    let calls = 0
    const others = (): readonly unknown[] => {
      calls += 1
      return [new Promise(() => undefined)]
    }
    const handler = statusPage(cluster.node('a'), { others, timeoutMs: 1 })
    const pages = await Promise.all(Array.from({ length: 50 }, () => requestPage(handler)))
    expect(new Set(pages.map(({ body }) => body)).size).toBe(1)
    expect(calls).toBe(1)
  })
})

test('the status page lists job queues with HTML-escaped names, and shows when a queue is paused or has no workers', async () => {
  const node = (await startCluster()).node('a')
  const counts = { waiting: 1_200, delayed: 2, running: 0, done: 4, failed: 5 }
  const queues = () => [
    { name: '<b>mails', counts, capacity: 0, isPaused: false },
    { name: 'images', counts, capacity: 30, isPaused: true },
  ]
  const { words } = await requestPage(statusPage({ node, queues }))
  expect(words).toContain(
    '<b>mails Workers none jobs wait until a process calls work() Waiting 1,200 Delayed 2 Running 0 Done 4 Failed 5',
  )
  expect(words).toContain('images Workers paused')
  expect((await renderPage(node)).words).not.toContain('Queues')
})

describe('HTTP requests', () => {
  test("the status page answers a request for JSON with the node's status, in a form that another node's status page can display", async () => {
    const cluster = await startCluster()
    const json = { headers: { accept: 'application/json' } }
    const { headers, body } = await requestPage(statusPage(cluster.node('a')), json)
    expect(headers['content-type']).toBe('application/json')
    expect(JSON.parse(body)).toMatchObject({ id: 'a', role: 'leader' })
    const others = async (): Promise<readonly unknown[]> => [JSON.parse(body)]
    const { words } = await renderPage(cluster.node('b'), { others })
    expect(words).toMatch(/ c c:1 State Follower /)
  })

  test('the status page responds to HEAD without a body and to POST with 405', async () => {
    const handler = statusPage((await startCluster()).node('a'))
    expect(await requestPage(handler, { ...asBrowser, method: 'HEAD' })).toMatchObject({ status: 200, body: '' })
    const refused = await requestPage(handler, { ...asBrowser, method: 'POST' })
    expect([refused.status, refused.headers['allow'], refused.body]).toEqual([405, 'GET, HEAD', ''])
  })

  test('the status page loads no external resources, and its Content Security Policy allows only its own inline script and style', async () => {
    const { headers, body } = await renderPage((await startCluster()).node('a'))
    const policy = headers['content-security-policy'] ?? ''
    expect(policy).toMatch(/^default-src 'none'; /)
    for (const name of ['script', 'style']) {
      const parts = [...body.matchAll(new RegExp(`<${name}>([^]*?)</${name}>`, 'g'))].map(([, part = '']) => part)
      expect(parts).toHaveLength(1)
      const hash = createHash('sha256')
        .update(parts[0] ?? '')
        .digest('base64')
      expect(policy).toContain(`${name}-src 'sha256-${hash}'`)
    }
    expect(body).not.toMatch(/ (style|on\w+)=|(src|href)="(?!#|data:)/)
  })
})

test("creating a status page handler for every request leaks no event listeners, and adds no listener that would swallow 'fatal' events", async () => {
  const { leader } = await startCluster()
  statusPage(leader)
  const before = leader.listenerCount('applied')
  for (let i = 0; i < 10; i += 1) await renderPage(leader)
  expect(leader.listenerCount('applied')).toBe(before)
  expect(leader.listenerCount('fatal')).toBe(0)
})

test("the status page's timer is not captured by a test's fake timers", async () => {
  const { leader } = await startCluster()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  statusPage(leader)
  expect(vi.getTimerCount()).toBe(0)
})

test('statusPage rejects invalid arguments', () => {
  expect(() => statusPage({ status: () => 0, on: () => 0 } as never, { details: 'false' as never })).toThrow(
    "details is 'false': use true or false",
  )
  expect(() => statusPage({} as never)).toThrow(/has no method 'status'/)
  expect(() => statusPage({ status: () => 0, on: () => 0 } as never, { other: () => [] } as never)).toThrow(
    /unknown option .*'other'/,
  )
  expect(() => statusPage({ status: () => 0, on: () => 0 } as never, { others: [] as never })).toThrow(
    /others is an array: use a function/,
  )
})

type Path = readonly string[]

/** Returns the path of every nested property of `value`. */
function pathsOf(value: unknown): readonly Path[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, part]) => [[name], ...pathsOf(part).map((path) => [name, ...path])])
}

function withPart(value: Record<string, unknown>, [name = '', ...rest]: Path, part: unknown): unknown {
  value[name] = rest.length === 0 ? part : withPart(value[name] as Record<string, unknown>, rest, part)
  return value
}
