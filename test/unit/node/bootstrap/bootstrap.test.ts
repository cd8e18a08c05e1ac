// Bootstrap, tested with fakes: which members a listed node waits for, what it logs, how it contacts them, and which
// events it emits.
import { type CoreState, type Message, Output } from 'helios-raft/core'
import { describe, expect, test } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import { AddressBook } from '../../../../src/node/peers/address-book.js'
import { Bootstrap } from '../../../../src/node/bootstrap/bootstrap.js'
import { EarlierCluster } from '../../../../src/node/bootstrap/earlier-cluster.js'
import type { Identity } from '../../../../src/node/identity/identity.js'
import { type PeerHello, PeerTable } from '../../../../src/node/identity/peer-table.js'
import { identityError } from '../../../../src/node/identity/store-identity.js'
import { InitialSupport } from '../../../../src/node/versions/initial-support.js'
import { TestClock } from '../../../support/test-cluster.js'
import { FakeRuntime, NO_TRANSPORT, SILENT } from '../../../support/fake-runtime.js'

const LIST = bootstrapConfiguration(['a', 'b', 'c'].map((id) => ({ id, address: `${id}:1` })))

/** Builds a Bootstrap whose peers the test can connect and disconnect. */
function createBootstrap(id: string, initial: typeof LIST | null = LIST) {
  const clock = new TestClock()
  const heard = new Map<string, Pick<PeerHello, 'nonce' | 'storeId' | 'hasList' | 'offeredNonce'>>()
  const said: string[] = []
  const created: (readonly { id: string; storeId?: string | undefined }[])[] = []
  const sent: { to: string; address: string | undefined; message: Message }[] = []
  const runtime = new FakeRuntime({
    id,
    clock,
    heartbeatIntervalMs: 50,
    logger: { ...SILENT, info: (_fields, message) => void said.push(message) },
    transport: { ...NO_TRANSPORT, send: (to, message) => void sent.push({ to: to.id, address: to.address, message }) },
  })
  runtime.options = { ...runtime.options, bootstrap: initial }
  runtime.push = (item) => void (item.type === 'found' && created.push(item.members))
  const identity = {
    belongsToCluster: false,
    get isUnattached() {
      return !this.belongsToCluster && runtime.configuration === null
    },
    storeId: `store-${id}`,
    heardOf: (peer: string) => heard.get(peer) ?? null,
    get peersInCluster() {
      return [...heard].filter(([, { nonce }]) => nonce !== '')
    },
  }
  const table = new PeerTable(clock)
  const bootstrap = new Bootstrap(runtime, {
    table,
    identity: identity as unknown as Identity,
    addresses: new AddressBook(runtime, 1),
    earlier: new EarlierCluster(runtime, identity as unknown as Identity),
    guard: { onCreated: () => {} },
    negotiation: new InitialSupport(runtime),
  })
  const report = (peer: string, status: 'up' | 'closed' | 'reset') => {
    table.onStatus(peer, status)
    bootstrap.onPeerStatus(peer)
  }
  const up = (peer: string, nonce = '', hasList = nonce === '') => {
    heard.set(peer, { nonce, storeId: `store-${peer}`, hasList, offeredNonce: `offer-${peer}` })
    report(peer, 'up')
  }
  return { clock, bootstrap, created, identity, said, sent, state: runtime.state, up, report, table }
}

describe('Bootstrap.explanation', () => {
  test('the bootstrap explanation names the missing members and how many are present', () => {
    const { bootstrap, said, up, report } = createBootstrap('b')
    bootstrap.begin()
    expect(bootstrap.explanation).toBe('Waiting for a, c to create the cluster (1 of 3 members present)')
    up('a')
    expect(bootstrap.explanation).toBe('Waiting for c to create the cluster (2 of 3 members present)')
    up('c')
    expect(bootstrap.explanation).toBe('All 3 initial members are present: a is creating the cluster')
    report('c', 'reset')
    report('c', 'closed')
    expect(said).toEqual([
      'Waiting for a, c to create the cluster (1 of 3 members present)',
      'Waiting for c to create the cluster (2 of 3 members present)',
      'All 3 initial members are present: a is creating the cluster',
      'Waiting for c to create the cluster (2 of 3 members present)',
    ])
  })

  test('a node waiting for bootstrap explains that the node which should create the cluster has no bootstrap list', () => {
    const { bootstrap, up } = createBootstrap('b')
    bootstrap.begin()
    up('c')
    up('a', '', false)
    expect(bootstrap.explanation).toMatch(
      /^Waiting for a to create the cluster: it was started without the bootstrap list/,
    )
  })

  test('a node waiting for the cluster to be created does not report a possible disk loss just because another initial member joined first', () => {
    const { bootstrap, up } = createBootstrap('b')
    bootstrap.begin()
    up('a')
    up('c', 'offer-a')
    expect(bootstrap.explanation).toMatch(/^The cluster is being created: [^.]*$/)
    up('c', 'an earlier cluster')
    expect(bootstrap.explanation).toMatch(/its disk was lost/)
  })

  test('a node does not bootstrap if a peer outside its bootstrap list already belongs to the cluster, and names that peer', () => {
    const { bootstrap, created, up } = createBootstrap('a')
    bootstrap.begin()
    up('later', 'first')
    up('b')
    up('c')
    expect(created).toEqual([])
    expect(bootstrap.explanation).toMatch(
      /^Waiting to be added: .* later belongs to it\. If 'a' is a member already, its disk was lost: remove 'a' .* first, then add it again\. Check first that its volume is mounted .* diagnose the cluster$/,
    )
  })

  test('an initial member that finds the cluster already created without it explains in its status that it is waiting to be added', () => {
    const late = createBootstrap('a')
    late.bootstrap.begin()
    late.up('b', 'first')
    late.up('c', 'first')
    expect(late.bootstrap.explanation).toMatch(
      /^Waiting to be added: .* without this node's store, and b, c belong to it\. If 'a' is a member/,
    )
    expect(late.created).toEqual([])
    expect(createBootstrap('a', null).bootstrap.explanation).toBeNull()
    const joined = createBootstrap('b')
    joined.identity.belongsToCluster = true
    expect(joined.bootstrap.explanation).toBeNull()
  })
})

describe('the bootstrapping node', () => {
  test.each([
    ['with', LIST],
    ['without', null],
  ])(
    "the bootstrapping node creates the cluster when a member %s a bootstrap list answers its probe messages, even if the transport last reported that member's connection as reset",
    async (_, list) => {
      const a = createBootstrap('a')
      const b = createBootstrap('b', list)
      for (const { bootstrap } of [a, b]) bootstrap.begin()
      b.up('a')
      a.up('b')
      a.report('b', 'reset')
      a.up('c')
      const exchangeProbe = async () => {
        for (const { to, message } of a.sent.splice(0)) if (to === 'b') b.bootstrap.onMessage('a', message)
        await b.clock.run(50)
        for (const { to, message } of b.sent.splice(0)) if (to === 'a') a.bootstrap.onMessage('b', message)
        await a.clock.run(50)
      }
      a.sent.length = b.sent.length = 0
      await a.clock.run(50)
      for (let probes = 0; probes < 7; probes++) await exchangeProbe()
      expect(a.created).toEqual([])
      await exchangeProbe()
      expect(a.created).toHaveLength(1)
    },
  )

  test('the cluster is bootstrapped once, when all members are present with empty stores, recording their store ids', () => {
    const { bootstrap, created, up, report } = createBootstrap('a')
    bootstrap.begin()
    up('b')
    report('b', 'reset')
    up('c')
    expect(created).toEqual([])
    up('b')
    report('b', 'closed')
    up('b')
    expect(created.map((members) => members.map(({ id, storeId }) => `${id}:${storeId}`))).toEqual([
      ['a:store-a', 'b:store-b', 'c:store-c'],
    ])
  })

  test('only the initial voter with the smallest id creates the cluster, and never before its bootstrap procedure starts or after that procedure is closed', () => {
    for (const id of ['b', 'c']) {
      const { bootstrap, created, up } = createBootstrap(id)
      bootstrap.begin()
      for (const peer of ['a', 'b', 'c']) if (peer !== id) up(peer)
      expect(created).toEqual([])
    }
    const { bootstrap, created, up } = createBootstrap('a')
    up('b')
    up('c')
    expect(created).toEqual([])
    bootstrap.begin()
    expect(created).toHaveLength(1)
    const ended = createBootstrap('a')
    ended.bootstrap.begin()
    ended.bootstrap.close()
    for (const peer of ['b', 'c']) ended.up(peer)
    expect(ended.created).toEqual([])
  })
})

describe('contacting the initial members', () => {
  test('a node contacts unconnected initial members every heartbeat interval until it belongs to a cluster', async () => {
    const { clock, bootstrap, identity, sent, up } = createBootstrap('b')
    bootstrap.begin()
    expect(sent.map(({ to, address }) => `${to} ${address}`)).toEqual(['a a:1', 'c c:1'])
    expect(sent[0]?.message).toMatchObject({ type: 'preVoteResponse', term: 0, voteGranted: false })
    up('a')
    sent.length = 0
    await clock.run(100)
    expect(sent.map(({ to }) => to)).toEqual(['c', 'c'])
    identity.belongsToCluster = true
    await clock.run(100)
    expect(sent).toHaveLength(2)
    expect(clock.timerCount).toBe(0)
  })

  test('a node stops contacting the other initial members once its bootstrap procedure is closed', async () => {
    const { clock, bootstrap, sent } = createBootstrap('b')
    bootstrap.begin()
    bootstrap.close()
    await clock.run(500)
    expect(sent).toHaveLength(2)
    expect(clock.timerCount).toBe(0)
  })
})

describe('Bootstrap.visibleEvents', () => {
  const alone = {
    ...LIST,
    members: LIST.members.map((m) => ({ ...m, suffrage: m.id === 'a' ? m.suffrage : ('learner' as const) })),
  }
  const led = (state: CoreState): Output => {
    const output = new Output()
    output.roles.push({ role: 'leader', previous: 'candidate', term: 2, reason: 'won' })
    output.leader = { id: 'a', term: 2 }
    Object.assign(state, { role: 'leader', currentTerm: 2, leaderId: 'a' })
    return output
  }

  test('the status of the node creating the cluster suggests that a member lost its disk only after that member was refused for having an empty store', () => {
    const { bootstrap, state, table } = createBootstrap('a')
    state.log.configurations.push({ index: 1, configuration: alone })
    expect(bootstrap.explanation).not.toMatch(/disk/)
    table.onRefused('c', { error: identityError('wiped'), storeId: 'new', isEmpty: true })
    expect(bootstrap.explanation).toMatch(/if 'c' lost its disk meanwhile, wipe them all/)
  })

  test('a node regards the cluster as starting for the first time (isFirstStart) until an entry after the initial membership is committed', () => {
    const { bootstrap, state } = createBootstrap('a')
    state.log.configurations.push({ index: 1, configuration: alone }, { index: 3, configuration: LIST })
    const isFirstAt = (commitIndex: number): boolean => {
      state.commitIndex = commitIndex
      bootstrap.visibleEvents(new Output())
      return bootstrap.isFirstStart
    }
    expect([2, 3, 4].map(isFirstAt)).toEqual([true, true, false])
  })

  test("during bootstrap, the 'leader' event is delayed until all initial members have joined, and is then emitted once", () => {
    const { bootstrap, state } = createBootstrap('a')
    state.log.configurations.push({ index: 1, configuration: alone })
    expect(bootstrap.isBootstrapping).toBe(true)
    expect(bootstrap.explanation).toMatch(/is being created/)
    expect(bootstrap.visibleEvents(led(state))).toEqual({ roles: [], leader: undefined })
    state.log.configurations.push({ index: 3, configuration: LIST })
    expect(bootstrap.visibleEvents(new Output())).toEqual({ roles: [], leader: undefined })
    state.commitIndex = 3
    expect(bootstrap.visibleEvents(new Output())).toEqual({
      roles: [{ role: 'leader', previous: 'follower', term: 2, reason: 'the cluster was created' }],
      leader: { id: 'a', term: 2 },
    })
    expect(bootstrap.isBootstrapping).toBe(false)
    expect(bootstrap.visibleEvents(new Output())).toEqual({ roles: [], leader: undefined })
  })

  test("the 'leader' event is emitted without waiting for other members if the cluster starts with a single voter or the node has no initial member list", () => {
    const single = bootstrapConfiguration([{ id: 'a', address: 'a:1' }])
    for (const initial of [single, null]) {
      const { bootstrap, state } = createBootstrap('a', initial)
      state.log.configurations.push({ index: 1, configuration: single })
      const output = led(state)
      expect(bootstrap.visibleEvents(output)).toEqual({ roles: output.roles, leader: output.leader })
    }
  })
})
