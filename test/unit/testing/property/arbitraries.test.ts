// The simulation arbitraries generate plain data that is always valid for `simulate` and shrinks to an empty case.
import * as fc from 'fast-check'
import {
  arbCluster,
  arbFaultPlan,
  arbWorkload,
  type ClusterShape,
  type FaultPlan,
  simulate,
  type WorkloadStep,
} from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { FAULT_TYPES } from '../../../../src/testing/cluster/fault-plan.js'
import { bySize } from '../../../support/test-size.js'
import { runProperty } from '../../../../src/testing/base/fast-check.js'
import { type Add, Counter } from './machines.js'

const command = fc.record({ add: fc.nat(9) })
const SEED = { seed: 1 }

/** Returns the value that an always-failing property shrinks to. */
async function smallest(arbitrary: fc.Arbitrary<unknown>, seed: number): Promise<unknown> {
  const never = fc.property(arbitrary, () => false)
  const { counterexample } = await runProperty(fc, never, { seed })
  return counterexample?.[0]
}

describe('simulation arbitraries', { timeout: 360_000 }, () => {
  it('a correct counter state machine passes simulate() with randomly generated clusters, faults and workloads', {
    tags: 'slow',
  }, async () => {
    const workload = arbWorkload({ command, query: fc.constant('sum' as const), maxSteps: 10 })
    const nodes = ['n1', 'n2', 'n3', 'n4', 'n5']
    const property = fc.property(
      arbCluster(),
      arbFaultPlan({ nodes }),
      workload,
      fc.nat(),
      async (cluster, faults, steps, seed) => {
        const query = ({ sum }: Counter): number => sum
        await simulate({ stateMachine: () => new Counter(), query, cluster, faults, workload: steps, seed })
      },
    )
    await fc.assert(property, { numRuns: bySize({ quick: 5, full: 25 }) })
  })

  it.each([1, 2, 3])(
    'the fast-check generators for simulations shrink to a single voter with default options, no faults and an empty workload (seed %i)',
    async (seed) => {
      expect(await smallest(arbCluster(), seed)).toEqual({ voters: 1, learners: 0, options: {} })
      expect(await smallest(arbFaultPlan(), seed)).toEqual({ faults: [] })
      expect(await smallest(arbWorkload({ command }), seed)).toEqual([])
    },
  )

  it('the fast-check generator arbCluster shrinks to the smallest allowed numbers of voters and learners', async () => {
    expect(await smallest(arbCluster({ voters: [3, 7], learners: [0, 2] }), 1)).toEqual({
      voters: 3,
      learners: 0,
      options: {},
    })
  })

  it('fast-check shrinks a generated fault plan that disconnects nodes to a single partition into two groups at time 0', async () => {
    const cuts = ({ faults }: FaultPlan): boolean => {
      return faults.some((fault) => {
        return fault.type === 'cut' || (fault.type === 'partition' && fault.groups.length > 1)
      })
    }
    for (const seed of [1, 2, 3, 4]) {
      const { counterexample } = await runProperty(
        fc,
        fc.property(arbFaultPlan({ types: ['cut', 'partition', 'heal'] }), (plan) => !cuts(plan)),
        { seed },
      )
      const { faults } = counterexample?.[0] ?? { faults: [] }
      expect(faults).toEqual([{ atMs: 0, type: 'partition', groups: expect.any(Array) }])
      expect(faults[0]).toHaveProperty('groups.length', 2)
    }
  })

  it('generated fault plans, clusters and workloads print as code that can be pasted into a test', async () => {
    const revive = (text: string): unknown => new Function(`return ${text}`)()
    const print = (values: readonly unknown[]): unknown[] => values.map((value) => revive(fc.stringify(value)))
    const plans: FaultPlan[] = await fc.sample(arbFaultPlan(), { ...SEED, numRuns: 200 })
    expect(print(plans)).toEqual(plans)
    const shapes: ClusterShape[] = await fc.sample(arbCluster(), { ...SEED, numRuns: 50 })
    expect(print(shapes)).toEqual(shapes)
    const workloads: (readonly WorkloadStep<Add>[])[] = await fc.sample(arbWorkload({ command }), {
      ...SEED,
      numRuns: 50,
    })
    expect(print(workloads)).toEqual(workloads)
    expect(JSON.parse(JSON.stringify(plans))).toEqual(plans)
  })
})

describe('arbFaultPlan', async () => {
  const plans = await fc.sample(arbFaultPlan(), { ...SEED, numRuns: 1_000 })

  it('arbFaultPlan generates every fault type, sorted by time, in whole ms and within bounds', { tags: 'slow' }, () => {
    const faults = plans.flatMap((plan) => plan.faults)
    expect(new Set(faults.map(({ type }) => type))).toEqual(new Set(FAULT_TYPES))
    for (const plan of plans) {
      const times = plan.faults.map(({ atMs }) => atMs)
      expect(times).toEqual(times.toSorted((a, b) => a - b))
      expect(times.every((ms) => Number.isInteger(ms) && ms >= 0 && ms <= 5_000)).toBe(true)
      expect(plan.faults.length).toBeLessThanOrEqual(8)
    }
    for (const fault of faults) if (fault.type === 'pause') expect(Number.isInteger(fault.forMs)).toBe(true)
  })

  it("arbFaultPlan uses only the cluster's nodes, and each exactly once in a partition", { tags: 'slow' }, () => {
    const known = ['n1', 'n2', 'n3']
    for (const fault of plans.flatMap((plan) => plan.faults)) {
      if ('node' in fault) expect([...known, 'leader']).toContain(fault.node)
      if (fault.type === 'partition') expect(fault.groups.flat().sort()).toEqual(known)
      if (fault.type === 'cut') expect(new Set([fault.from, fault.to, ...known]).size).toBe(3)
      if (fault.type === 'cut') expect(fault.from).not.toBe(fault.to)
      if (fault.type === 'reset') expect(fault.nodes[0]).not.toBe(fault.nodes[1])
    }
  })

  it('arbFaultPlan often follows a crash with a restart of the same node', () => {
    const crashes = plans.flatMap(({ faults }) => {
      return faults.flatMap((fault, at) => (fault.type === 'crash' ? [{ fault, later: faults.slice(at + 1) }] : []))
    })
    const known = crashes.filter(({ fault }) => fault.node !== 'leader')
    const ended = known.filter(({ fault, later }) => {
      return later.some((other) => other.type === 'restart' && other.node === fault.node)
    })
    expect(ended.length / known.length).toBeGreaterThan(0.3)
  })

  it('arbFaultPlan respects types, durationMs and maxFaults', async () => {
    const some = await fc.sample(arbFaultPlan({ types: ['crash', 'heal'], durationMs: 10, maxFaults: 2 }), {
      numRuns: 300,
    })
    expect(new Set(some.flatMap(({ faults }) => faults.map(({ type }) => type)))).toEqual(new Set(['crash', 'heal']))
    expect(Math.max(...some.flatMap(({ faults }) => faults.map(({ atMs }) => atMs)))).toBeLessThanOrEqual(10)
    expect(Math.max(...some.map(({ faults }) => faults.length))).toBe(2)
    expect(await fc.sample(arbFaultPlan({ types: [] }), { numRuns: 1 })).toEqual([{ faults: [] }])
    expect(await fc.sample(arbFaultPlan({ types: ['partition'], nodes: ['n1'] }), { numRuns: 1 })).toEqual([
      { faults: [] },
    ])
    expect(await fc.sample(arbFaultPlan({ maxFaults: 0 }), { numRuns: 1 })).toEqual([{ faults: [] }])
  })

  it.each([
    [{ types: ['crash', 'melt'] }, /unknown fault 'melt' in types/],
    [{ types: ['flood'] }, /unknown fault 'flood' in types: use crash,/],
    [{ durationMs: -1 }, /durationMs is -1/],
    [{ durationMs: 1.5 }, /durationMs is 1.5/],
    [{ maxFaults: Number.NaN }, /maxFaults is NaN/],
    [{ nodes: [] }, /nodes is \[\]/],
    [{ nodes: ['n1', 'n1'] }, /nodes is \[n1, n1\]/],
  ])('arbFaultPlan rejects %o', (constraints, message) => {
    expect(() => arbFaultPlan(constraints as object)).toThrow(message)
    expect(() => arbFaultPlan(constraints as object)).toThrow(expect.objectContaining({ code: 'RAFT_INVALID_OPTION' }))
  })
})

describe('arbWorkload', () => {
  it('arbWorkload respects clients, maxSteps and durationMs, and generates reads only if given a query', async () => {
    const writes = await fc.sample(arbWorkload({ command, clients: 2, maxSteps: 4, durationMs: 50 }), { numRuns: 300 })
    expect(new Set(writes.flat().map(({ client }) => client))).toEqual(new Set([0, 1]))
    expect(new Set(writes.flat().map(({ action }) => action.type))).toEqual(new Set(['propose']))
    expect(Math.max(...writes.map(({ length }) => length))).toBe(4)
    expect(Math.max(...writes.flat().map(({ atMs }) => atMs))).toBeLessThanOrEqual(50)
    const both = await fc.sample(arbWorkload({ command, query: fc.constant('sum') }), { numRuns: 50 })
    expect(new Set(both.flat().map(({ action }) => action.type))).toEqual(new Set(['propose', 'read']))
  })

  it('arbWorkload rejects zero clients and a negative maxSteps', () => {
    expect(() => arbWorkload({ command, clients: 0 })).toThrow(/clients is 0/)
    expect(() => arbWorkload({ command, maxSteps: -1 })).toThrow(/maxSteps is -1/)
  })
})

describe('arbCluster', () => {
  it('arbCluster keeps the number of voters within the given range', async () => {
    const shapes = await fc.sample(arbCluster({ voters: [2, 4] }), { numRuns: 300 })
    expect(new Set(shapes.map(({ voters }) => voters))).toEqual(new Set([2, 3, 4]))
  })

  it.each([
    [{ voters: [0, 3] }, /voters\[0\] is 0/],
    [{ voters: [3, 8] }, /voters\[1\] is 8/],
    [{ voters: [3, 2] }, /voters\[1\] is 2/],
    [{ voters: [3, 7], learners: [1, 2] }, /at most 7 nodes/],
  ])('arbCluster rejects %o', (constraints, message) => {
    expect(() => arbCluster(constraints as object)).toThrow(message)
  })
})
