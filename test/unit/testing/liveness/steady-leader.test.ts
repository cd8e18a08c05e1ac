import { describe, expect, it } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import type { StateMachine } from '../../../../src/interfaces/state-machine.js'
import { TransferHistory } from '../../../../src/testing/checkers/transfer-history.js'
import type { Cluster } from '../../../../src/testing/cluster/cluster.js'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { expectSteadyLeader } from '../../../tools/src/scenarios/steady-leader.js'

const LIST = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }))

type AnyCluster = Cluster<unknown, unknown, StateMachine<unknown, unknown>>

/** Returns the violation, if any, for a cluster led by n1 when `happens` runs while n2 or n3 is partially connected. */
async function violationAfter(
  happens: (leadership: { leader: string | null; changes: number }) => void,
  transfers = new TransferHistory(),
): Promise<string | null> {
  const leadership = { leader: 'n1' as string | null, changes: 1 }
  let violation: string | null = null
  const cluster = {
    ids: ['n1', 'n2', 'n3'],
    soundIds: ['n1', 'n2', 'n3'],
    processes: [],
    process: () => null,
    nowMs: 0,
    get leader() {
      return leadership.leader === null
        ? null
        : { id: leadership.leader, current: { observer: { state: { currentTerm: 1 } } } }
    },
    invariants: {
      transfers,
      configurations: { newest: { index: 0, configuration: bootstrapConfiguration(LIST) }, version: 0 },
      get leaderChanges() {
        return leadership.changes
      },
      get violation() {
        return violation
      },
      fail: (_check: string, problem: string) => {
        violation ??= problem
      },
    },
    coverage: { count: () => {} },
    network: { heal: () => {} },
    inject: () => {},
    run: () => Promise.resolve(happens(leadership)),
  } as unknown as AnyCluster
  await expectSteadyLeader(cluster, { electionTimeoutMs: 100, random: new SimulationRandom(1n) })
  return violation
}

describe('expectSteadyLeader', () => {
  it('expectSteadyLeader passes if the leader stays in office', async () => {
    expect(await violationAfter(() => {})).toBeNull()
  })

  it('expectSteadyLeader flags a leader change (H9, H14)', async () => {
    const change = (leadership: { leader: string | null; changes: number }): void => {
      Object.assign(leadership, { leader: 'n3', changes: 2 })
    }
    expect(await violationAfter(change)).toMatch(/leadership moved 1 times/)
  })

  it('expectSteadyLeader flags a leader that steps down without a successor', async () => {
    const stepDown = (leadership: { leader: string | null }): void => {
      leadership.leader = null
    }
    expect(await violationAfter(stepDown)).toMatch(/n1 leads no more, and nobody followed it/)
  })

  it.each([
    ['passes if a TimeoutNow from before the partition is accepted', 'before', 0, true, false],
    ['passes if a requested transfer is accepted', 'during', 1, true, false],
    ['flags an automatic transfer during the partition', 'during', 0, true, true],
    ['flags an ordinary election after a TimeoutNow that no node accepted', 'before', 0, false, true],
  ])('expectSteadyLeader %s', async (_title, sent, id, leadershipTransfer, isFlagged) => {
    const transfers = new TransferHistory()
    const sendTimeoutNow = (): void => transfers.onSend('n1', { type: 'timeoutNow', term: 1 }, { id })
    if (sent === 'before') sendTimeoutNow()
    const violation = await violationAfter((leadership) => {
      if (sent === 'during') sendTimeoutNow()
      transfers.onSend(
        'n3',
        { type: 'requestVote', term: 2, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer },
        null,
      )
      Object.assign(leadership, { leader: 'n3', changes: 2 })
    }, transfers)
    expect(violation !== null).toBe(isFlagged)
  })
})
