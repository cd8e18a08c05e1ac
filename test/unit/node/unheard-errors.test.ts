// How application errors are surfaced when there is neither a listener nor a logger.
import { consoleLogger, type Logger } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster
let said: string[]
let exitCode: typeof process.exitCode

beforeEach(() => {
  said = []
  exitCode = process.exitCode
  process.exitCode = undefined
  vi.spyOn(console, 'error').mockImplementation((line: unknown) => void said.push(String(line)))
})
afterEach(async () => {
  process.exitCode = exitCode
  vi.restoreAllMocks()
  await cluster.stop()
})

/** Starts a single-node cluster whose `apply` throws. */
async function startFailingCluster(logger?: Logger): Promise<TestCluster> {
  cluster = await new TestCluster({ ids: ['a'], options: logger === undefined ? {} : { logger } }).start()
  cluster.machine('a').onApply = () => {
    throw new TypeError('no such account')
  }
  return cluster
}

describe('a node that fails', () => {
  it('without a listener or logger, a fatal error goes to stderr with its stack and sets exit code 1', async () => {
    const { leader } = await startFailingCluster()
    const error = await errorOf(cluster.settled(leader.propose(bytes(1))))
    expect(said).toHaveLength(2)
    expect(said[0]).toMatch(/\[ERROR\] raft: Raft node failed node=a code=RAFT_STATE_MACHINE reason=".*no such account/)
    expect(said[1]).toMatch(/^ {2}TypeError: no such account\n +at .*unheard-errors\.test\.ts/)
    expect(process.exitCode).toBe(1)
    expect(error.message).toMatch(/the state machine failed at entry 2 of term 1: no such account/)
  })

  it('the error for an apply that throws warns of the replay, and names the page on recovery', async () => {
    const { leader } = await startFailingCluster()
    const { message } = await errorOf(cluster.settled(leader.propose(bytes(1))))
    expect(message).toContain('replays earlier entries, which must keep their effect')
    expect(message).toContain('docs/how-to/recover-when-apply-throws.md')
  })

  it('with a logger, a fatal error is logged with its stack and the exit code is not set', async () => {
    const { leader } = await startFailingCluster(consoleLogger('error'))
    await errorOf(cluster.settled(leader.propose(bytes(1))))
    expect(said).toEqual([
      expect.stringMatching(/Raft node failed node=a code=RAFT_STATE_MACHINE reason=".*no such account[^"]*"$/),
      expect.stringMatching(/^ {2}TypeError: no such account\n +at .*unheard-errors\.test\.ts/),
    ])
    expect(process.exitCode).toBeUndefined()
  })

  it('a fatal error does not overwrite an exit code that the application has set', async () => {
    const { leader } = await startFailingCluster()
    process.exitCode = 0
    await errorOf(cluster.settled(leader.propose(bytes(1))))
    expect([said.length, process.exitCode]).toEqual([2, 0])
  })

  it("a fatal error is not written to stderr if there is a 'fatal' listener or a logger", async () => {
    const failures: string[] = []
    const { leader } = await startFailingCluster()
    leader.on('fatal', ({ code }) => failures.push(code))
    await errorOf(cluster.settled(leader.propose(bytes(1))))
    const logged = await startFailingCluster(consoleLogger('silent'))
    await errorOf(logged.settled(logged.leader.propose(bytes(1))))
    expect([failures, said, process.exitCode]).toEqual([['RAFT_STATE_MACHINE'], [], undefined])
  })
})

describe('an application callback that throws', () => {
  it('an error thrown by an event listener or an onLeadership callback is written to stderr with its stack', async () => {
    cluster = new TestCluster({ ids: ['a'] })
    const node = cluster.node('a')
    node.once('role', () => {
      throw new Error('my listener')
    })
    node.onLeadership(() => Promise.reject(new Error('my task')))
    await cluster.start()
    expect(said.map((line) => line.split('\n')[0])).toEqual([
      expect.stringMatching(/\[ERROR\] raft: A listener failed node=a reason="my listener"$/),
      '  Error: my listener',
      expect.stringMatching(/\[ERROR\] raft: A leadership task failed node=a term=1 reason="my task"$/),
      '  Error: my task',
    ])
    expect([process.exitCode, node.isLeader]).toEqual([1, true])
  })
})

describe('removing an unknown member', () => {
  it('removeMember with an unknown id changes nothing and warns with the list of members', async () => {
    cluster = await new TestCluster().start()
    const [asked] = cluster.followers
    const { members } = await cluster.settled(asked!.removeMember('bb'))
    expect(members.map(({ id }) => id)).toEqual(['a', 'b', 'c'])
    expect(said).toEqual([
      expect.stringMatching(/\[WARN\] raft: Nothing to remove: no member has this id node=. removed=bb members=a,b,c$/),
    ])
    await cluster.settled(cluster.leader.removeMember(asked!.id))
    expect(said).toHaveLength(1)
    expect(process.exitCode).toBeUndefined()
  })
})
