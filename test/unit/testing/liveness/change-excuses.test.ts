import { describe, expect, it } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import type { CoreView } from '../../../../src/core/state.js'
import type { StateMachine } from '../../../../src/interfaces/state-machine.js'
import type { Cluster } from '../../../../src/testing/cluster/cluster.js'
import { ChangeExcuses } from '../../../tools/src/scenarios/change-excuses.js'

type AnyCluster = Cluster<unknown, unknown, StateMachine<unknown, unknown>>

/** Returns the excuses after the leader a has removed b, so that its quorum needs c. */
function excusesAfterRemoval(lastSent: 'before' | 'after') {
  const time = { nowMs: 0 }
  const cluster = time as AnyCluster
  const excuses = new ChangeExcuses(cluster)
  const step = (phase: string, incoming: string[]): void => {
    time.nowMs += 1
    const state = { change: { phase, force: false }, quorum: { incoming } } as unknown as CoreView
    cluster.onStep!('a', { type: 'tick', now: time.nowMs }, state)
  }
  const send = (): void => cluster.onSend!('c', { type: 'requestVoteResponse', term: 1, voteGranted: true })
  send()
  step('catchingUp', ['a', 'b', 'c'])
  if (lastSent === 'after') send()
  step('voting', ['a', 'c'])
  return excuses
}

describe('ChangeExcuses', () => {
  it('a lost quorum is excused if the missing voter responded after the change was requested', () => {
    expect(excusesAfterRemoval('after').mayLackQuorum(['a', 'b'])).toBe(true)
  })

  it('a lost quorum is not excused if the missing voter has been silent since the change was requested', () => {
    expect(excusesAfterRemoval('before').mayLackQuorum(['a', 'b'])).toBe(false)
  })

  it('only a configuration that removes a vote excuses a leader change', () => {
    const configurations = [['a'], ['a', 'b'], ['a', 'b'], ['b']].map((ids) => ({
      configuration: bootstrapConfiguration(ids.map((id) => ({ id, address: id }))),
    }))
    const cluster = { invariants: { committed: { configurations } } } as unknown as AnyCluster
    expect(new ChangeExcuses(cluster).leaderChanges()).toBe(1)
  })
})
