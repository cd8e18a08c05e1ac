// What a stopping leader logs when no other voter takes over: a warning, unless the others are stopping too.
import { afterEach, describe, expect, test } from 'vitest'
import { TestCluster } from '../../support/test-cluster.js'

const TOGETHER = 'info: Stopping together with other voters, without a leadership transfer'
const ALONE = 'warn: Stopping without a leadership transfer'

let cluster: TestCluster
let lines: string[]
afterEach(() => cluster.stop())

async function begin(): Promise<TestCluster> {
  lines = []
  const log = (level: string) => (_: object, message: string) => {
    if (/^Stopping|abandoned/.test(message)) lines.push(`${level}: ${message}`)
  }
  const logger = { debug: log('debug'), info: log('info'), warn: log('warn'), error: log('error') }
  cluster = new TestCluster({ options: { logger } })
  return cluster.start()
}

describe('a stopping leader that finds no successor', () => {
  test('a leader that stops together with its followers logs no warning', async () => {
    const { leader, followers, clock, network } = await begin()
    const stopped = leader.stop()
    await Promise.all(followers.map((node) => node.stop({ transferMs: 0 })))
    await clock.run(1)
    for (const { id } of followers) network.local(leader.id).peerStatus(id, 'reset')
    await cluster.settled(stopped)
    expect(lines.filter((line) => line !== 'info: Leadership transfer abandoned')).toEqual([TOGETHER])
  })

  test('a stopping leader warns that it found no successor if only one follower has stopped, and did so long before', async () => {
    const { leader, followers, clock, network } = await begin()
    await followers[0]!.stop()
    network.local(leader.id).peerStatus(followers[0]!.id, 'reset')
    await clock.run(200)
    network.isLost = ({ message }) => message.type === 'timeoutNow'
    await cluster.settled(leader.stop())
    expect(lines).toContain(ALONE)
  })

  test('a stopping leader that is cut off from its running followers warns that it found no successor', async () => {
    const { leader, network } = await begin()
    network.isolate(leader.id)
    await cluster.settled(leader.stop())
    expect(lines).toContain(ALONE)
  })
})
