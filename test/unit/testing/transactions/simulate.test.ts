// simulate with calls of transactions: it passes correct ones among faults, and finds mistakes of the application, and
// of a layer that a test has broken.
import * as fc from 'fast-check'
import { combine, createStateMachine, RaftError } from 'helios-raft'
import { arbFaultPlan, arbWorkload, type Fault, simulate } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { type Layer, layersOf } from '../../../../src/testing/states/transactions.js'
import type { Caller } from '../../../../src/transactions/calls/caller.js'
import { Draft } from '../../../../src/transactions/effects/draft.js'
import { Counter } from '../../../support/counter.js'
import {
  calls,
  createBadlyRestoredBank,
  createBank,
  createLeakyBank,
  createMovingBank,
  invariant,
  MISTAKES,
  messageOf,
} from './banks.js'

const FAULTS: readonly Fault[] = [
  { atMs: 600, type: 'crash', node: 'leader' },
  ...['n1', 'n2', 'n3'].map((node) => ({ atMs: 1_800, type: 'restart', node }) as const),
  { atMs: 2_200, type: 'link', lossRatio: 0.1, duplicateRatio: 0.1, latencyMs: [1, 40] },
  { atMs: 2_500, type: 'crash', node: 'leader' },
]

/** Returns three concurrent steps for each 100 ms. */
function stepsOf<Action>(count: number, actionOf: (at: number) => Action) {
  return Array.from({ length: count }, (_, at) => {
    return { atMs: Math.floor(at / 3) * 100, client: at % 3, on: 'any' as const, action: actionOf(at) }
  })
}

async function sampleOf<T>(arbitrary: fc.Arbitrary<T>, seed: number): Promise<T> {
  const [value] = await fc.sample(fc.noBias(arbitrary), { seed, numRuns: 1 })
  return value as T
}

function createCounter() {
  return createStateMachine({
    initialState: { count: 0 },
    transactions: { add: (state) => ++state.count, get: (state) => state.count },
  })
}

const ADD = { type: 'call', transaction: 'add' } as const
const addWithKey = (at: number) => ({ ...ADD, idempotencyKey: `key-${at}` })

describe('simulate with correct transactions', { tags: 'slow' }, () => {
  it.each([1, 2, 3, 4])('generated calls, reads and faults pass without a warning, with seed %i', async (seed) => {
    const steps = arbWorkload({ calls, query: fc.constant('ann'), maxSteps: 200 }).filter(({ length }) => length > 8)
    const { history, warnings, restored } = await simulate({
      stateMachine: createBank,
      workload: await sampleOf(steps, seed),
      faults: await sampleOf(arbFaultPlan(), seed),
      cluster: { voters: 3, options: { snapshot: { everyEntries: 4, trailingEntries: 0 } } },
      query: (bank, name) => bank.state.accounts.get(name)?.cents,
      invariant,
      seed,
    })
    expect(history.filter(({ input, outcome }) => input.type === 'call' && outcome === 'ok')).not.toEqual([])
    expect(warnings).toEqual([])
    expect(restored).toEqual({ restarts: 1, installs: 1 })
  })

  it('a call with a key is retried after a crash, takes effect once, and is listed once', async () => {
    const { history, coverage, stateMachines, skippedSteps } = await simulate({
      stateMachine: createCounter,
      workload: stepsOf(78, addWithKey),
      faults: { faults: FAULTS },
      model: {
        init: () => 0,
        step: (count: number, _, output) => [output === undefined || output === count + 1, count + 1],
      },
      seed: 1,
    })
    const results = history.flatMap(({ outcome, output }) => (outcome === 'ok' ? [output] : []))
    expect(coverage['call.transaction.retry']).toBeGreaterThan(0)
    expect(history.filter(({ outcome }) => outcome === 'unknown')).toEqual([])
    expect([history.length, skippedSteps]).toEqual([78, 0])
    for (const { state } of stateMachines.values()) expect(state.count).toBe(new Set(results).size)
  })

  it('the same seed gives the same times, ids and trace', async () => {
    const run = async (seed: number) => {
      const workload = stepsOf(6, () => ({ type: 'call', transaction: 'stamp' }) as const)
      const { history, traceHash } = await simulate({ stateMachine: createBank, workload, seed })
      return { outputs: history.map(({ output }) => output), traceHash }
    }
    const first = await run(1)
    expect(new Set(first.outputs.map((output) => (output as unknown[])[3])).size).toBe(6)
    expect(await run(1)).toEqual(first)
    expect((await run(2)).outputs).not.toEqual(first.outputs)
  })

  it('a part takes calls from the version `since` on, beside commands', async () => {
    const { history, warnings } = await simulate({
      stateMachine: () => combine({ bank: createMovingBank(), counter: new Counter() }),
      workload: stepsOf(60, (at) =>
        at % 3 === 0
          ? ({ type: 'propose', command: { part: 'bank', command: at } } as const)
          : ({ type: 'call', transaction: 'bank/transfer', input: { from: 'ann', to: 'ann', cents: 1 } } as const),
      ),
      cluster: { voters: 3, options: { maxVersion: 1 } },
      faults: { faults: [{ atMs: 500, type: 'upgrade' }] },
      invariant: ({ parts }) => invariant(parts.bank),
      seed: 1,
    })
    const outcomes = history.flatMap(({ input, outcome }) => (input.type === 'call' ? [outcome] : []))
    expect([outcomes[0], outcomes.at(-1)]).toEqual(['rejected', 'ok'])
    expect(warnings).toEqual([])
  })

  it('a key that is reused, or used again after its time, is no violation', async () => {
    const create = () =>
      createStateMachine({
        initialState: { count: 0 },
        idempotencyKeys: { ttlMs: 2_000 },
        transactions: { add: (state, by: number) => (state.count += by) },
      })
    const workload = [0, 200, 400, 4_000].map((atMs) => {
      return { atMs, client: 0, on: 'any', action: { ...addWithKey(0), input: atMs === 400 ? 2 : 1 } }
    })
    const { history } = await simulate({ stateMachine: create, workload, seed: 1 })
    expect(history.map(({ outcome, output }) => output ?? outcome)).toEqual([1, 1, 'rejected', 2])
  })
})

describe('simulate with wrong transactions', { tags: 'slow' }, () => {
  it.each(MISTAKES)('a transaction that %s fails the run', async (_, stateMachine, problem) => {
    const workload = stepsOf(1, () => ({ type: 'call', transaction: 'act' }) as const)
    expect(await messageOf(simulate({ stateMachine, workload, seed: 1, shrink: false }))).toMatch(problem)
  })

  it('a broken invariant shrinks to one call', async () => {
    const workload = stepsOf(12, (at) => {
      const input = { from: 'ann', to: at === 7 ? 'ann' : 'bob', cents: 1 }
      return { type: 'call', transaction: 'transfer', input } as const
    })
    const message = await messageOf(simulate({ stateMachine: createLeakyBank, workload, invariant, seed: 1 }))
    expect(message).toContain('the bank holds 21 cents (the last command was a batch that called transfer')
    expect(message.match(/type: "call".*/g)).toEqual([
      'type: "call", transaction: "transfer", input: { from: "ann", to: "ann", cents: 1 } } },',
    ])
  })

  it('a restore that loses a field, and an impure apply beside transactions, fail the run', async () => {
    const stamps = stepsOf(4, () => ({ type: 'call', transaction: 'stamp' }) as const)
    const restored = simulate({ stateMachine: createBadlyRestoredBank, workload: stamps, seed: 1, shrink: false })
    expect(await messageOf(restored)).toMatch(/after `restore` the state differs: `state.notes`/)
    const impure = simulate({
      stateMachine: () => createMovingBank((state) => state.notes.push(Math.random())),
      workload: [...stamps, ...stepsOf(1, () => ({ type: 'propose', command: 1 }) as const)],
      seed: 1,
      shrink: false,
    })
    expect(await messageOf(impure)).toContain('`apply` reads random numbers (Math.random), so')
  })

  it('a workload without calls causes a warning, and an unknown transaction or a wrong input is refused', async () => {
    const { warnings } = await simulate({ stateMachine: createCounter, seed: 1 })
    expect(warnings).toEqual([expect.stringContaining('no transaction was called')])
    const send = stepsOf(1, () => ({ type: 'call', transaction: 'send' }) as const)
    // @ts-expect-error -- there is no such transaction
    const unknown = simulate({ stateMachine: createCounter, workload: send, seed: 1 })
    expect(await messageOf(unknown)).toBe("there is no transaction 'send': use add or get")
    const functions = stepsOf(1, () => ({ ...ADD, input: () => 1 }))
    // @ts-expect-error -- the input has the wrong type
    const unsent = simulate({ stateMachine: createCounter, workload: functions, seed: 1 })
    expect(await messageOf(unsent)).toContain('the input of add is refused')
  })
})

describe('simulate with a broken layer', { tags: 'slow' }, () => {
  type Action = { readonly type: 'call'; readonly transaction: 'add' | 'get'; readonly idempotencyKey?: string }

  function failureOf(breakLayer: (layer: Layer) => void, actionOf: (at: number) => Action = () => ADD) {
    const stateMachine = () => {
      const counter = createCounter()
      breakLayer(layersOf(counter)[0]!)
      return counter
    }
    return messageOf(simulate({ stateMachine, workload: stepsOf(12, actionOf), seed: 1, shrink: false }))
  }

  /** Changes each caller when its node starts. */
  function inCaller(change: (caller: Caller) => void): (layer: Layer) => void {
    return ({ replicated }) => {
      let listener: Caller | null = null
      Object.defineProperty(replicated, 'listener', {
        get: () => listener,
        set(caller: Caller | null) {
          listener = caller
          if (caller !== null) change(caller)
        },
      })
    }
  }

  it('a call that the leader queues twice is reported', async () => {
    const queuesTwice = inCaller((caller) => {
      const endTurn = caller.endTurn.bind(caller)
      caller.endTurn = (leader) =>
        endTurn(
          leader && {
            term: leader.term,
            begin: () => leader.begin(),
            addLocal: (id, request) => leader.addLocal(id, request) && leader.addLocal(id, request),
          },
        )
    })
    expect(await failureOf(queuesTwice)).toMatch(/add\(undefined\) on n\d\): it took effect twice, at/)
  })

  it('a retry that runs again because its key was lost is reported', async () => {
    const losesKeys = ({ replicated }: Layer): void => {
      const applyBatch = replicated.applyBatch.bind(replicated)
      replicated.applyBatch = (batch, context) => {
        const isApplied = applyBatch(batch, context)
        replicated.keys.clear()
        return isApplied
      }
    }
    expect(await failureOf(losesKeys, (at) => addWithKey(at % 6))).toContain(
      'took effect twice with one idempotency key',
    )
  })

  it('a rejected call that took effect is reported', async () => {
    const rejects = inCaller((caller) => {
      const { code, message, retryable } = new RaftError('RAFT_OVERLOADED', 'full')
      caller.onOutcome = (number, term) => caller.onRefusal(number, term, { code, message, retryable })
    })
    expect(await failureOf(rejects)).toMatch(/it was rejected with RAFT_OVERLOADED, but took effect at \d+/)
  })

  it('an answer that is not the logged outcome is not linearizable', async () => {
    const answersZero = inCaller((caller) => {
      const onOutcome = caller.onOutcome.bind(caller)
      caller.onOutcome = (number, term, outcome) => onOutcome(number, term, outcome, 0)
    })
    expect(await failureOf(answersZero)).toMatch(/not linearizable: it got \{ result: 0 \}, but its outcome at/)
  })

  it('an answer from the local state, without the log, is reported', async () => {
    const answersLocally = inCaller((caller) => {
      const call = caller.call.bind(caller)
      caller.call = (given, options) => Promise.race([call(given, options).catch(() => 0), Promise.resolve(0)])
    })
    expect(await failureOf(answersLocally)).toContain('it was answered, but no committed batch holds it')
  })

  it('a transaction that misses the earlier calls of its batch is not linearizable', async () => {
    const accept = Draft.prototype.accept
    Draft.prototype.accept = () => {}
    try {
      const message = await failureOf(
        () => {},
        (at) => ({ type: 'call', transaction: at % 3 === 1 ? 'add' : 'get' }),
      )
      expect(message).toMatch(
        /not linearizable: get in entry \d+ didn't run on the state that the calls before it left/,
      )
    } finally {
      Draft.prototype.accept = accept
    }
  })
})
