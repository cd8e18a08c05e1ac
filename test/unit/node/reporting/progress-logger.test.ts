// Logging of continuous work: enough lines to follow progress, but no more under load than without.
import { afterEach, expect, test } from 'vitest'
import { bytes, TestCluster } from '../../../support/test-cluster.js'

let cluster: TestCluster
const said: { level: string; node: unknown; message: string; fields: Record<string, unknown> }[] = []
const note = (level: string) => (all: object, message: string) => {
  const { node, ...fields } = all as Record<string, unknown>
  said.push({ level, node, message, fields })
}
const logger = { debug: note('debug'), info: note('info'), warn: note('warn'), error: note('error') }
const linesOf = (message: string) => said.filter((line) => line.message === message)

async function begin(): Promise<TestCluster> {
  cluster = await new TestCluster({ options: { logger } }).start()
  await cluster.clock.run(200)
  return cluster
}

afterEach(async () => {
  await cluster.stop()
  said.length = 0
})

test('the leader logs at info level when a peer catches up, at first or after an outage, and routine replication at debug', {
  tags: 'slow',
}, async () => {
  const { leader, followers, clock, network } = await begin()
  const caughtUp = () => linesOf('Log replication successful').filter(({ level }) => level === 'info')
  const [other] = followers
  const { lastIndex } = leader.status()
  expect(caughtUp()).toHaveLength(2)
  expect(caughtUp().find(({ fields }) => fields['peer'] === other!.id)).toMatchObject({
    node: leader.id,
    fields: { peer: other!.id, matchIndex: lastIndex },
  })
  said.length = 0
  await cluster.settled(leader.propose(bytes(1)))
  await clock.run(200)
  expect(linesOf('Log replication successful').map(({ level, fields }) => [level, fields['matchIndex']])).toEqual([
    ['debug', lastIndex + 1],
    ['debug', lastIndex + 1],
  ])

  await other!.stop({ transferMs: 0 })
  network.local(leader.id).peerStatus(other!.id, 'closed')
  await cluster.settled(leader.propose(bytes(2)))
  await clock.run(6_000)
  said.length = 0
  await cluster.make(other!.id).start()
  await clock.run(1_000)
  expect(caughtUp().map(({ fields }) => fields)).toEqual([{ peer: other!.id, matchIndex: lastIndex + 2 }])
})

test("a burst of writes produces only a few logger messages, and the last 'Entries applied' message has the final index", {
  tags: 'slow',
}, async () => {
  const { leader, clock } = await begin()
  said.length = 0
  for (let write = 0; write < 200; write++) {
    void leader.propose(bytes(1))
    await clock.run(5)
  }
  await clock.run(200)
  const { lastIndex } = leader.status()
  const applied = linesOf('Entries applied').filter(({ node }) => node === leader.id)
  expect(applied.at(-1)!.fields).toEqual({ lastApplied: lastIndex, commitIndex: lastIndex })
  // In 1.2 s: ten a second for the applies and for each peer, and one for heartbeats.
  expect(applied.length).toBeGreaterThan(5)
  expect(said.filter(({ node }) => node === leader.id).length).toBeLessThan(3 * 13 + 2)
  expect(said.every(({ level }) => level === 'debug')).toBe(true)
})

test('heartbeats are logged once a second on both the leader and the followers', async () => {
  const { leader, followers, clock } = await begin()
  said.length = 0
  await clock.run(5_000)
  const { currentTerm: term, commitIndex } = leader.status()
  const sent = linesOf('Heartbeats sent')
  expect(sent).toHaveLength(5)
  expect(sent[0]).toMatchObject({ level: 'debug', node: leader.id, fields: { term, commitIndex } })
  for (const { id } of followers) {
    expect(linesOf('Heartbeat received').filter(({ node }) => node === id)).toHaveLength(5)
  }
})

test('stepping down is logged at info level after a leadership transfer, and as a warning after a lost quorum', async () => {
  const { leader, followers, clock, network } = await begin()
  const successor = followers[0]!
  await cluster.settled(leader.transferLeadership(successor.id))
  network.isolate(successor.id)
  await clock.run(1_000)
  expect(linesOf('Stepping down')).toMatchObject([
    { level: 'info', node: leader.id },
    { level: 'warn', node: successor.id },
  ])
})

test('a leader that removes itself logs stepping down at info level', async () => {
  const { leader, clock } = await begin()
  await cluster.settled(leader.removeMember(leader.id))
  await clock.run(1_000)
  expect(linesOf('Stepping down')).toMatchObject([{ level: 'info', node: leader.id }])
})

test('a won election is logged with its vote count, and a node that rejects a pre-vote logs it', async () => {
  const { leader, followers, clock, network } = await begin()
  expect(linesOf('Won election')).toMatchObject([{ level: 'info', node: leader.id, fields: { votes: 2, term: 1 } }])
  const [deaf] = followers
  said.length = 0
  network.isLost = ({ from, to }) => from === leader.id && to === deaf!.id
  await clock.run(1_000)
  expect(linesOf('Pre-vote refused')).toContainEqual({
    level: 'debug',
    node: leader.id,
    message: 'Pre-vote refused',
    fields: { candidate: deaf!.id, term: 1 },
  })
})
