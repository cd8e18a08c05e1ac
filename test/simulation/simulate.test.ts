import { type ApplyContext, createStateMachine, type SnapshotContext, type StateMachine } from 'helios-raft'
import {
  type Action,
  type LinearizabilityModel,
  replay,
  simulate,
  SimulationFailure,
  type WorkloadStep,
} from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { bySize } from '../support/test-size.js'

type Command = { readonly add: number }

/** A counter, as a user would write it. */
class Counter implements StateMachine<Command, number> {
  sum = 0
  readonly apply = ({ add }: Command, _context: ApplyContext): number => {
    this.sum += add
    return this.sum
  }
  async *snapshot(_context: SnapshotContext): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode(String(this.sum))
  }
  async restore(): Promise<void> {
    throw new Error('no snapshot is taken in these runs')
  }
}

const adds = (count: number): WorkloadStep<Command, 'sum'>[] => {
  return Array.from({ length: count }, (_, at) => {
    return {
      atMs: 1_500 + at * 50,
      client: at % 3,
      on: 'any' as const,
      action: { type: 'propose', command: { add: 1 } } as const,
    }
  })
}

const query = (counter: Counter, _query: 'sum'): number => counter.sum

describe('simulate', () => {
  it("when simulate() runs a user's state machine with no faults injected, every call succeeds and all replicas end in the same state", {
    tags: 'slow',
  }, async () => {
    const reads: WorkloadStep<Command, 'sum'>[] = [
      { atMs: 4_000, client: 9, on: 'leader', action: { type: 'read', query: 'sum' } },
      { atMs: 4_000, client: 9, on: 'n1', action: { type: 'read', query: 'sum', consistency: 'local' } },
    ]
    const report = await simulate({
      stateMachine: () => new Counter(),
      workload: [...adds(20), ...reads],
      query,
      seed: 1,
    })
    expect(report).toMatchObject({ skippedSteps: 0 })
    expect(report.history).toHaveLength(22)
    expect(report.history.every(({ outcome }) => outcome === 'ok')).toBe(true)
    expect(report.history.filter(({ input }) => input.type === 'read').map(({ output }) => output)).toEqual([20, 20])
    expect([...report.stateMachines].map(([id, { sum }]) => [id, sum])).toEqual([
      ['n1', 20],
      ['n2', 20],
      ['n3', 20],
    ])
    expect(report.seed).toBe(1n)
  })

  it('in a simulated cluster, each command sent in a client session is applied and answered exactly once, despite a crash and lost messages', {
    tags: 'slow',
  }, async () => {
    const workload = adds(60).map((step, at): WorkloadStep<Command, 'sum'> => {
      const on = at % 2 === 0 ? 'n2' : 'n3'
      return { ...step, on, action: { type: 'propose', command: { add: 1 }, session: true } }
    })
    const faults = [
      { atMs: 0, type: 'link', lossRatio: 0.1, duplicateRatio: 0.2, latencyMs: [1, 40] },
      { atMs: 2_500, type: 'crash', node: 'n1' },
      { atMs: 3_000, type: 'restart', node: 'n1' },
      // At the end of the run the leader is killed, along with any requests that it has not answered.
      { atMs: 10_000, type: 'heal' },
    ] as const
    for (const seed of bySize({ quick: [1], full: [1, 2, 3] })) {
      const report = await simulate({ stateMachine: () => new Counter(), workload, faults: { faults }, seed })
      expect(report.history.map(({ outcome }) => outcome)).toEqual(workload.map(() => 'ok'))
      expect([...report.stateMachines.values()].map(({ sum }) => sum)).toEqual([60, 60, 60])
    }
  })

  it('simulate() warns of a result that a session converts, even if no call is retried', { tags: 'slow' }, async () => {
    const stateMachine = () => createStateMachine({ initialState: {}, apply: (_state, cents: number) => BigInt(cents) })
    const run = (session: boolean) => {
      const action = { type: 'propose', command: 5, session } as const
      return simulate({ stateMachine, workload: [{ atMs: 0, client: 1, on: 'any', action }], seed: 1 })
    }
    expect(await run(true)).toMatchObject({
      history: [{ output: 5n }],
      warnings: [expect.stringMatching(/can't store a bigint.*retry rejects/)],
    })
    expect((await run(false)).warnings).toEqual([])
  })

  it('simulate() reports how many client operations it skipped because their target node was down', {
    tags: 'slow',
  }, async () => {
    const step = { client: 1, on: 'n1', action: { type: 'propose', command: { add: 1 } } } as const
    const workload: WorkloadStep<Command, 'sum'>[] = [2_500, 2_600].map((atMs) => ({ atMs, ...step }))
    const faults = { faults: [{ atMs: 2_000, type: 'crash', node: 'n1' }] } as const
    const report = await simulate({ stateMachine: () => new Counter(), workload, faults, query, seed: 1 })
    expect(report).toMatchObject({ skippedSteps: 2, history: [] })
  })

  it('simulate() produces the same event trace and client operation history for the same seed, even with many injected faults', {
    tags: 'slow',
  }, async () => {
    const run = () => {
      return simulate({
        stateMachine: () => new Counter(),
        workload: adds(60),
        seed: 77n,
        cluster: { voters: 5, options: { electionTimeoutMs: 150, heartbeatIntervalMs: 50 } },
        faults: {
          faults: [
            { atMs: 0, type: 'link', lossRatio: 0.1, duplicateRatio: 0.2, latencyMs: [1, 40] },
            { atMs: 1_700, type: 'crash', node: 'leader' },
            {
              atMs: 1_900,
              type: 'partition',
              groups: [
                ['n1', 'n2'],
                ['n3', 'n4', 'n5'],
              ],
            },
            { atMs: 2_300, type: 'restart', node: 'n1' },
            { atMs: 2_400, type: 'pause', node: 'leader', forMs: 700 },
            { atMs: 2_600, type: 'heal' },
            { atMs: 2_700, type: 'failWrite', node: 'n3' },
            { atMs: 3_000, type: 'cut', from: 'n4', to: 'n5' },
            { atMs: 3_200, type: 'reset', nodes: ['n4', 'n1'] },
            { atMs: 3_400, type: 'stop', node: 'n2' },
          ],
        },
      })
    }
    const first = await run()
    const second = await run()
    expect(second.traceHash).toBe(first.traceHash)
    expect(second.history).toEqual(first.history)
    expect(first.stateMachines.size).toBe(5)
    const sums = new Set([...first.stateMachines.values()].map(({ sum }) => sum))
    expect(sums.size).toBe(1)
    const acknowledged = first.history.filter(({ outcome }) => outcome === 'ok').length
    expect([...sums][0]).toBeGreaterThanOrEqual(acknowledged)
  })

  it("simulate() fails if the user's state machine returns different results on different nodes", {
    tags: 'slow',
  }, async () => {
    let instances = 0
    class Forgetful extends Counter {
      readonly #number = instances++
      override readonly apply = (_command: Command): number => this.#number
    }
    const failure = await simulate({ stateMachine: () => new Forgetful(), workload: adds(3), seed: 3 }).catch(
      (error: unknown) => error,
    )
    expect(failure).toBeInstanceOf(SimulationFailure)
    const { violation, seed, trace, command } = failure as SimulationFailure
    expect(violation).toMatch(/the state machines differ/)
    expect(seed).toBe(3n)
    expect(command).toContain('seed: 3n')
    expect(await replay(trace)).toEqual({ steps: expect.any(Number), divergedAt: null })
  })

  it("simulate() fails if the replicas' snapshots differ, even though their state machines returned the same results", {
    tags: 'slow',
  }, async () => {
    let instances = 0
    class Secretive extends Counter {
      readonly #number = instances++
      override async *snapshot(): AsyncIterable<Uint8Array> {
        yield Uint8Array.of(this.#number)
      }
    }
    await expect(simulate({ stateMachine: () => new Secretive(), workload: adds(3), seed: 4 })).rejects.toThrow(
      /snapshots of n1 and n2 at index \d+ differ/,
    )
  })

  it('when a user-supplied invariant fails, simulate() reports the error and the log entry after which it failed', {
    tags: 'slow',
  }, async () => {
    const invariant = ({ sum }: Counter): void => {
      if (sum > 2) throw new Error(`the sum is ${sum}`)
    }
    const run = simulate({ stateMachine: () => new Counter(), workload: adds(5), invariant, seed: 5 })
    await expect(run).rejects.toThrow(
      /the invariant does not hold after entry \d+: the sum is 3 \(the last command was .+\)/,
    )
  })

  it('a simulation failure includes a runnable script that reproduces it, minimized unless the shrink option is false', {
    tags: 'slow',
  }, async () => {
    const invariant = ({ sum }: Counter): void => {
      if (sum > 100) throw new Error(`the sum is ${sum}`)
    }
    const workload = adds(20).map((step, at) => {
      return at === 7 ? { ...step, action: { type: 'propose', command: { add: 101 } } as const } : step
    })
    const faults = { faults: [{ atMs: 1_600, type: 'pause', node: 'n1', forMs: 20 }] } as const
    const options = { stateMachine: () => new Counter(), workload, faults, invariant, seed: 9 }
    const failureOf = async (shrink: boolean): Promise<SimulationFailure> => {
      return (await simulate({ ...options, shrink }).catch((error: unknown) => error)) as SimulationFailure
    }
    const { script } = await failureOf(true)
    expect(script.split('\n').filter((line) => line.includes('command: { add:'))).toEqual([
      '    { atMs: 1850, client: 1, on: "any", action: { type: "propose", command: { add: 101 } } },',
    ])
    expect(script).toContain('faults: { faults: [] }')
    expect(script).toMatch(/^\/\/ n\d: the invariant does not hold[^]*seed: 9n,/)
    const pasted = new Function('simulate', 'yours', `return (async () => { ${script} })()`) as (
      ...given: unknown[]
    ) => Promise<void>
    await expect(pasted(simulate, { stateMachine: options.stateMachine, invariant })).rejects.toThrow(/the sum is 101/)
    expect((await failureOf(false)).script.match(/command: \{ add:/g)).toHaveLength(20)
  })

  it('simulate() checks client operations against a user-supplied sequential model, and fails if they are not linearizable', {
    tags: 'slow',
  }, async () => {
    const reads: WorkloadStep<Command, 'sum'>[] = Array.from({ length: 10 }, (_, at) => {
      return { atMs: 2_000 + at * 70, client: 5, on: 'any', action: { type: 'read', query: 'sum' } }
    })
    const model: LinearizabilityModel<number, Action<Command, 'sum'>, number> = {
      init: () => 0,
      step: (sum, input, output) => {
        const next = input.type === 'propose' ? sum + input.command.add : sum
        return output === undefined || output === next ? next : null
      },
    }
    const faults = { faults: [{ atMs: 2_300, type: 'crash', node: 'leader' }] } as const
    const options = { stateMachine: () => new Counter(), workload: [...adds(20), ...reads], model, faults, seed: 12 }
    expect((await simulate({ ...options, query })).history).toHaveLength(30)
    // A query that sometimes returns a stale value.
    const stale = (counter: Counter): number => (counter.sum > 12 ? counter.sum - 4 : counter.sum)
    await expect(simulate({ ...options, query: stale })).rejects.toThrow(
      /the history is not linearizable: no order of .*client 5/s,
    )
  })

  it('simulate() restarts crashed nodes at the end of a run to check that the cluster recovers, unless the liveness option is false', {
    tags: 'slow',
  }, async () => {
    // Unless faults are healed, one of the two voters stays down, so there is no quorum.
    const faults = { faults: [{ atMs: 1_200, type: 'crash', node: 'n2' }] } as const
    const cluster = { voters: 2, options: {} }
    const report = await simulate({
      stateMachine: () => new Counter(),
      workload: adds(3),
      faults,
      cluster,
      seed: 6,
      liveness: false,
    })
    expect(report.history.map(({ outcome }) => outcome)).not.toContain('ok')
    expect([...report.stateMachines.keys()]).toEqual(['n1'])
    const healed = await simulate({ stateMachine: () => new Counter(), workload: adds(3), faults, cluster, seed: 6 })
    expect(healed.stateMachines.size).toBe(2)
  })

  it('simulate() does not report a failure when a congested link is still delaying messages after the injected faults have ended', {
    tags: 'slow',
  }, async () => {
    const clog = { atMs: 4_142, type: 'clog', from: 'n1', to: 'n2', forMs: 10_000 } as const
    const step = { atMs: 4_720, client: 2, on: 'leader', action: { type: 'propose', command: { add: 1 } } } as const
    const options = { electionTimeoutMs: 150, heartbeatIntervalMs: 50 }
    const report = await simulate({
      stateMachine: () => new Counter(),
      workload: [step],
      faults: { faults: [clog] },
      cluster: { voters: 2, options },
      seed: 1_335_711_181n,
    })
    expect(report.stateMachines.size).toBe(2)
  })

  it('simulate() does not report diverging replicas when a node is behind only because no leader is left to bring it up to date', {
    tags: 'slow',
  }, async () => {
    // n4 loses its disk just after confirming the leader's removal. Its vote is then needed, so there is no leader
    // when the learner restarts.
    const faults = [
      { atMs: 1_000, type: 'crash', node: 'n5' },
      { atMs: 4_214, type: 'demote', node: 'leader' },
      { atMs: 4_400, type: 'link', lossRatio: 0, duplicateRatio: 0, latencyMs: [10, 10] },
      { atMs: 4_430, type: 'remove', node: 'leader' },
      { atMs: 4_445, type: 'wipe', node: 'n4' },
      { atMs: 5_000, type: 'crash', node: 'leader' },
      { atMs: 9_000, type: 'restart', node: 'n5' },
    ] as const
    const step = { atMs: 3_075, client: 0, on: 'leader', action: { type: 'propose', command: { add: 1 } } } as const
    const report = await simulate({
      stateMachine: () => new Counter(),
      workload: [step],
      faults: { faults },
      cluster: { voters: 4, learners: 1, options: { electionTimeoutMs: 1_000, heartbeatIntervalMs: 200 } },
      seed: 1n,
    })
    expect(new Set([...report.stateMachines.values()].map(({ sum }) => sum)).size).toBe(2)
  })

  it('simulate() rejects with the abort reason when it is given an aborted AbortSignal', async () => {
    const signal = AbortSignal.abort(new Error('enough'))
    await expect(simulate({ stateMachine: () => new Counter(), workload: adds(3), seed: 7, signal })).rejects.toThrow(
      'enough',
    )
  })

  it.each([
    [{ seed: -1 }, /seed is -1/],
    [{ seed: 1.5 }, /seed is 1.5/],
    [{ seed: 1n << 64n }, /seed is 18446744073709551616/],
    [{ seed: 1, cluster: { voters: 0, options: {} } }, /cluster.voters is 0/],
    [{ seed: 1, cluster: { voters: 8, options: {} } }, /cluster.voters is 8/],
  ])('simulate() rejects the invalid options %o with an error that names the bad value', async (options, message) => {
    await expect(simulate({ stateMachine: () => new Counter(), ...options })).rejects.toThrow(message)
  })
})
