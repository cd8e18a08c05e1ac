// By default every simulation, however short, exercises `snapshot` and `restore`, and reports it if it could not.
import * as fc from 'fast-check'
import { type ApplyContext, type RaftNode, type StateMachine } from 'helios-raft'
import { arbWorkload, simulate, SimulatedCluster, type WorkloadStep } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { type Add, Counter } from '../property/machines.js'

const workload = Array.from({ length: 5 }, (_, at): WorkloadStep<Add> => {
  return { atMs: 10 * at, client: 1, on: 'any', action: { type: 'propose', command: { add: 1 } } }
})

class Forgetful extends Counter {
  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const _ of chunks);
  }
}

/** Has a field that appears in no result and no snapshot. */
class Hidden extends Counter {
  count = 0
  override readonly apply = ({ add }: Add): number => {
    this.count += 1
    this.sum += add
    return this.sum
  }
}

describe('simulate', () => {
  it('by default, simulate() restarts one node from its snapshot, installs a snapshot on another node, and counts both in its report', {
    tags: 'slow',
  }, async () => {
    const { restored, warnings } = await simulate({ stateMachine: () => new Counter(), workload, seed: 1 })
    expect({ restored, warnings }).toEqual({ restored: { restarts: 1, installs: 1 }, warnings: [] })
  })

  it.each([
    [Forgetful, /^after `restore` the state differs: `sum` was 3 and is 0$/],
    [
      Hidden,
      /^after `restore` the state differs: `count` was 3 and is 0 \(if this field is not state, use the `digest` option to define what is\)$/,
    ],
  ])(
    'simulate() fails and names the field that restore() loses in the state machine %o',
    { tags: 'slow' },
    async (Machine, violation) => {
      const run = simulate({ stateMachine: () => new Machine(), workload, seed: 1, shrink: false })
      await expect(run).rejects.toMatchObject({ violation: expect.stringMatching(violation) })
    },
  )

  it("simulate() passes a state machine that keeps the last command's timestamp in a field which its snapshot omits", {
    tags: 'slow',
  }, async () => {
    class Timed extends Counter {
      now = 0
      override readonly apply = ({ add }: Add, { timestamp }: ApplyContext): number => {
        this.now = timestamp
        this.sum += add
        return this.sum
      }
    }
    const { restored } = await simulate({ stateMachine: () => new Timed(), workload, seed: 1, shrink: false })
    expect(restored).toEqual({ restarts: 1, installs: 1 })
  })

  it('simulate reports a state machine whose apply returns a class instance that later commands mutate', {
    tags: 'slow',
  }, async () => {
    class Total {
      sum = 0
    }
    class Live extends Counter {
      readonly #total = new Total()
      override readonly apply = ({ add }: Add): number => {
        this.sum = this.#total.sum += add
        return this.#total as unknown as number
      }
      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        await super.restore(chunks)
        this.#total.sum = this.sum
      }
    }
    const run = simulate({ stateMachine: () => new Live(), workload, seed: 1, shrink: false })
    const violation = expect.stringMatching(
      /^the answer to { add: 1 } was Total { sum: 1 } and is Total { sum: \d } after later commands: only plain data is copied/,
    )
    await expect(run).rejects.toMatchObject({ violation })
  })

  it('simulate compares states by the digest option if it is given', { tags: 'slow' }, async () => {
    const digest = ({ sum }: Counter): number => sum
    await expect(simulate({ stateMachine: () => new Hidden(), workload, seed: 1, digest })).resolves.toBeDefined()
  })

  it.each([
    ['there was no command', { workload: [] }, /^no command was applied/],
    [
      'snapshots are turned off',
      { cluster: { voters: 1, options: { snapshot: { everyEntries: Infinity } } } },
      /^`restore` was not tried, because .* turns snapshots off$/,
    ],
  ])("simulate() warns that the state machine's restore() was not tested when %s", async (_, options, doubt) => {
    const report = await simulate({ stateMachine: () => new Forgetful(), workload, seed: 1, ...options })
    expect(report.warnings).toEqual([expect.stringMatching(doubt)])
    expect(report.restored).toEqual({ restarts: 0, installs: 0 })
  })

  it('simulate gives no warning for an empty workload that arbWorkload generated', async () => {
    const [generated] = await fc.sample(arbWorkload({ command: fc.constant({ add: 1 }), maxSteps: 0 }), { seed: 1 })
    const report = await simulate({ stateMachine: () => new Counter(), workload: generated!, seed: 1 })
    expect(report.warnings).toEqual([])
  })

  it('simulate warns instead of failing if the stateMachine factory returns no extra instance for testing restore', async () => {
    const made = [new Counter()]
    const options = { workload, seed: 1, liveness: false, cluster: { voters: 1, options: {} } }
    const report = await simulate({ stateMachine: () => made.pop() as Counter, ...options })
    expect(report.warnings).toEqual([
      expect.stringMatching(/^`restore` was not tried, because the option `stateMachine`/),
    ])
  })
})

describe('SimulatedCluster', () => {
  const used = async (stateMachine: () => StateMachine<Add, number>) => {
    const cluster = new SimulatedCluster({ stateMachine, seed: 1 })
    await cluster.advance(3_000)
    await cluster.settle((cluster.leader as RaftNode<Add, number>).propose({ add: 1 }))
    return cluster
  }

  it('SimulatedCluster also tests snapshot and restore when it is disposed', { tags: 'slow' }, async () => {
    await (await used(() => new Counter()))[Symbol.asyncDispose]()
    const end = (await used(() => new Forgetful()))[Symbol.asyncDispose]()
    await expect(end).rejects.toThrow(
      /^after `restore` the state differs: `sum` was 1 and is 0 \(replay: new SimulatedCluster/,
    )
  })
})
