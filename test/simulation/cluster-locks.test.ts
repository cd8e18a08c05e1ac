// The replicated state of `helios-raft/cluster` in the simulator: clients acquire and release a lock while nodes crash,
// messages are lost and snapshots are sent. The history is then checked for linearizability.
// @module-tag slow
import {
  type Action,
  type FaultPlan,
  type LinearizabilityModel,
  type LockInput,
  type LockOutput,
  models,
  simulate,
  type WorkloadStep,
} from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { type ClusterAnswer, type ClusterCommand, ClusterState } from '../../src/cluster/state/cluster-state.js'

type ClusterAction = Action<ClusterCommand, never>

const CLIENTS = 3
const ATTEMPTS = 15

const step = (atMs: number, client: number, command: ClusterCommand): WorkloadStep<ClusterCommand> => ({
  atMs,
  client,
  on: 'any',
  action: { type: 'propose', command, session: true },
})

/**
 * The first client sends the `hello` (registration) commands for all, so that each incarnation's number equals its
 * client's.
 */
const hellos = Array.from({ length: CLIENTS }, (_, at) =>
  step(1_500, 0, ['processes', { type: 'hello', id: `p${at}`, after: 0, aliveMs: 10_000, foundingId: 'f' }]),
)

const attempts = Array.from({ length: CLIENTS * ATTEMPTS }, (_, at) => {
  const client = 1 + (at % CLIENTS)
  const ticket = 1 + Math.floor(at / CLIENTS)
  return [
    step(3_000 + 150 * at, client, ['locks', client, { type: 'ask', lock: 'door', ticket, waits: false }]),
    step(3_200 + 150 * at, client, ['locks', client, { type: 'leave', ticket }]),
  ]
}).flat()

/**
 * Returns the model of one lock. Each attempt is a separate owner. The result of `leave` doesn't reveal whether the
 * lock was held.
 */
function modelOfDoor(): LinearizabilityModel<unknown, ClusterAction, ClusterAnswer> {
  const lock = models.lock() as LinearizabilityModel<unknown, LockInput, LockOutput>
  return {
    init: () => lock.init(),
    equal: (one, other) => lock.equal?.(one, other) === true,
    hash: (state) => lock.hash?.(state) ?? 0,
    describe: (input, output) => JSON.stringify([input, output]),
    step(state, action, answer) {
      if (action.type !== 'propose' || action.command[0] !== 'locks' || answer?.type === 'ended') return state
      const [, process, command] = action.command
      const owner = `${process}/${command.ticket}`
      const outcomes = { left: [true, false], held: [true], taken: [false] } as const
      if (answer === undefined) {
        return lock.step(state, { op: command.type === 'ask' ? 'acquire' : 'release', owner }, undefined)
      }
      for (const ok of outcomes[answer.type as keyof typeof outcomes] ?? []) {
        const token = 'token' in answer ? answer.token : 0
        const next = lock.step(state, { op: command.type === 'ask' ? 'acquire' : 'release', owner }, { ok, token })
        if (next !== null) return next
      }
      return null
    },
  }
}

const faults: FaultPlan = {
  faults: [
    { atMs: 3_000, type: 'link', lossRatio: 0.05, duplicateRatio: 0.2, latencyMs: [1, 40] },
    { atMs: 4_000, type: 'crash', node: 'leader' },
    { atMs: 5_500, type: 'restart', node: 'n1' },
    { atMs: 5_500, type: 'restart', node: 'n2' },
    { atMs: 5_500, type: 'restart', node: 'n3' },
    { atMs: 7_000, type: 'snapshot', node: 'leader' },
    { atMs: 8_000, type: 'wallClock', node: 'leader', aheadMs: 86_400_000 },
    { atMs: 9_000, type: 'pause', node: 'leader', forMs: 3_000 },
  ],
}

describe('a cluster lock', () => {
  it('a cluster lock has one holder at a time and increasing fencing tokens, despite faults', async () => {
    let granted = 0
    // A run grants the lock between 1 and 25 times, so further runs follow until enough grants have been checked. In
    // some runs over 30 calls overlap during the failover, which is more than the checker can order.
    for (let seed = 1; seed <= 6 || (granted <= 4 * ATTEMPTS && seed <= 20); seed++) {
      const { history } = await simulate({
        stateMachine: () => new ClusterState(),
        workload: [...hellos, ...attempts],
        model: modelOfDoor(),
        faults,
        seed,
        shrink: false,
      })
      const tokens = history.flatMap(({ output }) => (output !== undefined && 'token' in output ? output.token : []))
      expect(new Set(tokens).size).toBe(tokens.length)
      granted += tokens.length
    }
    expect(granted).toBeGreaterThan(4 * ATTEMPTS)
  })
})
