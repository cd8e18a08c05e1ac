// H132: what the log, the status and `diagnose` report when heartbeats get through but entries don't.
import { afterEach, describe, expect, it } from 'vitest'
import type { TestCluster } from '../../../support/test-cluster.js'
import { startCluster, stopAllClusters, findingsOf, nodesOf } from './clusters.js'

afterEach(stopAllClusters)

/** Starts a cluster led by 'a', drops large entries to and from `id`, and proposes one such entry. */
async function startWithLargeMessageLoss(
  id: string,
  ids = ['a', 'b', 'c'],
): Promise<{ cluster: TestCluster; warnings: string[] }> {
  const warnings: string[] = []
  const warn = (_: object, text: string): void => void warnings.push(text)
  const cluster = await startCluster({ ids, options: { logger: { debug() {}, info() {}, warn, error: warn } } })
  cluster.network.isLost = ({ from, to, message }) =>
    (from === id || to === id) &&
    message.type === 'appendEntries' &&
    message.entries.some(({ data }) => data.length > 999)
  cluster.leader.propose(new Uint8Array(2_000)).catch(() => {})
  await cluster.clock.run(2_000)
  return { cluster, warnings }
}

const lostBetween = (names: string): string =>
  `Large messages get lost between ${names}: heartbeats are answered, but entries don't arrive.`

describe('loss of large messages', () => {
  it('the leader reports that large messages to a follower are being dropped, and the report clears when the network recovers', {
    tags: 'slow',
  }, async () => {
    const { cluster, warnings } = await startWithLargeMessageLoss('c')
    expect(cluster.node('a').status()).toMatchObject({ largeMessagesLostTo: ['c'], explanation: null })
    expect(warnings).toEqual([expect.stringContaining(`${lostBetween("'a' and 'c'")} Most often an MTU is wrong`)])
    expect(findingsOf(...nodesOf(cluster))).toMatchObject([
      { kind: 'largeMessages', severity: 'error', cause: lostBetween("'a' and 'c'"), members: ['a', 'c'] },
    ])
    cluster.network.heal()
    await cluster.clock.run(500)
    expect(findingsOf(...nodesOf(cluster))).toEqual([])
  })

  it('a leader whose large messages are dropped by the network gives up leadership, and diagnose() reports the cause for one minute', {
    tags: 'slow',
  }, async () => {
    const { cluster, warnings } = await startWithLargeMessageLoss('a')
    expect(cluster.node('a').isLeader).toBe(false)
    expect(warnings).toContainEqual(expect.stringContaining(lostBetween("'a' and 'b', 'c'")))
    const cause = `${lostBetween("'a' and 'b', 'c'")} So 'a' gave up its leadership within the last minute.`
    expect(findingsOf(...nodesOf(cluster))).toMatchObject([{ kind: 'largeMessages', severity: 'warning', cause }])
    await cluster.clock.run(60_000)
    expect(findingsOf(...nodesOf(cluster))).toEqual([])
  })

  it('a leader that can neither commit nor transfer leadership explains in status() that the network drops large messages', async () => {
    const { cluster } = await startWithLargeMessageLoss('a', ['a', 'b'])
    expect(cluster.node('a').status().explanation).toContain(`${lostBetween("'a' and 'b'")} Nothing is committed.`)
  })
})
