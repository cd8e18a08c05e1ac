// The exact log lines of an Atlas KV node, because users search for them.
import { expect, test } from 'vitest'
import { raftLogAdapter, toAtlasTerms } from '../../src/log/raft-log-adapter.js'
import { textLogger } from '../../src/log/text-logger.js'
import { TestCluster } from '../../../../test/support/test-cluster.js'

test("library log messages are rewritten to use Atlas KV's flag and command names", () => {
  const lines: string[] = []
  const logger = raftLogAdapter(textLogger({ write: (line) => void lines.push(line.slice(20, -1)) }))
  logger.warn({ node: 'a', reason: 'check the addresses and the bootstrap lists of both' }, 'Peer refused')
  logger.warn({}, 'The bootstrap list (a, b) is ignored: change them with addMember and removeMember')
  logger.warn({}, 'If it is permanently lost, accept the loss with helios-raft recover.')
  logger.warn({ node: 'a', term: 3, reason: 'heard b' }, 'Stepping down')
  expect(lines).toEqual([
    '[WARN] raft: Peer refused node=a reason="check the addresses and --raft-peers of both"',
    '[WARN] raft: --raft-peers (a, b) is ignored: change them with atlasctl members add and remove',
    '[WARN] raft: If it is permanently lost, accept the loss with atlasctl recover.',
    '[WARN] raft: Stepping down reason="heard b" node=a term=3',
  ])
})

test('an election and the first replication produce the expected log lines', { tags: 'slow' }, async () => {
  const lines: string[] = []
  const write = (line: string): void => void lines.push(line.slice(20, -1))
  const perNode = Object.fromEntries(
    ['a', 'b', 'c'].map((id) => [id, { logger: raftLogAdapter(textLogger({ level: 'debug', write })) }]),
  )
  const cluster = await new TestCluster({ perNode }).start()
  await cluster.clock.run(200)
  const { id } = cluster.leader
  const [peer] = cluster.followers
  await cluster.stop()
  const expected = [
    `[INFO] raft: Raft node initialized nodeID=${id} term=0 lastLogIndex=0`,
    '[INFO] raft: Won election votes=2 term=1',
    '[INFO] raft: Entering leader state term=1',
    `[INFO] raft: Became leader node=${id} term=1`,
    `[INFO] raft: Node ${id} is the LEADER term=1`,
    `[INFO] raft: Log replication successful peer=${peer!.id} matchIndex=1`,
    `[DEBUG] raft: Entries applied node=${id} lastApplied=1 commitIndex=1`,
    `[DEBUG] raft: Heartbeats sent node=${id} term=1`,
  ]
  for (const text of expected) expect(lines.filter((line) => line.startsWith(text))).not.toEqual([])
})

test("the advice for a wrong address is rewritten to atlasctl's arguments", () => {
  expect(toAtlasTerms('helios-raft members update b=HOST:PORT.')).toBe('atlasctl members update b HOST:PORT.')
})
