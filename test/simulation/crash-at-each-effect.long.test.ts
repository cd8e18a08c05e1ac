// Crashes a process at its n-th effect (a message or a write), for every n. Whatever it had acknowledged must survive,
// and nothing else may take effect. Random crashes rarely hit the one moment that matters (H1, H26, H80).
import type { StateMachine } from 'helios-raft'
import { simulate, SimulatedCluster, type WorkloadStep } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { Counter as SnapshotCounter } from '../support/counter.js'

class Counter implements StateMachine<number, number> {
  sum = 0
  readonly apply = (add: number): number => (this.sum += add)
  async *snapshot(): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode(String(this.sum))
  }
  async restore(): Promise<void> {
    throw new Error('no snapshot is taken in these runs')
  }
}

const workload = Array.from({ length: 5 }, (_, at): WorkloadStep<number> => {
  return { atMs: 400 + at * 30, client: at, on: 'any', action: { type: 'propose', command: 10 ** at } }
})

const options = { electionTimeoutMs: 150, heartbeatIntervalMs: 50 }

/**
 * Crashes n1 just before the effect that follows the first `afterEffects`. Returns whether the run reached that point.
 */
async function runTo(afterEffects: number, voters: number): Promise<boolean> {
  const faults = [
    { atMs: 0, type: 'crash', node: 'n1', afterEffects },
    { atMs: 700, type: 'restart', node: 'n1' },
  ] as const
  const cluster = { voters, options }
  const report = await simulate({ stateMachine: () => new Counter(), workload, faults: { faults }, cluster, seed: 4 })
  expect(new Set([...report.stateMachines.values()].map(({ sum }) => sum)).size).toBe(1)
  return (report.coverage['point.crashedAtEffect'] ?? 0) > 0
}

describe('a process that crashes between two effects', () => {
  it.each([
    [1, 4],
    [3, 20],
  ])(
    'a cluster of %d voters stays consistent when a node crashes at any message or write',
    async (voters, least) => {
      let effects = 0
      while (await runTo(effects, voters)) effects += 1
      // Guards against a loop that ends before anything has happened.
      expect(effects).toBeGreaterThan(least)
    },
    360_000,
  )

  // Parity: E robustness panic save snap; E robustness panic compact
  it.each([1, 3])(
    'a cluster of %d voters keeps all acknowledged writes when a node crashes at any step of snapshotting or compaction',
    async (voters) => {
      const often = { ...options, snapshot: { everyEntries: 2, trailingEntries: 0 } }
      const counts: Record<string, number> = {}
      let effects = 0
      for (; ; effects += 1) {
        const faults = [
          { atMs: 350, type: 'crash', node: 'n1', afterEffects: effects },
          { atMs: 1_000, type: 'restart', node: 'n1' },
        ] as const
        const stateMachine = () => new SnapshotCounter()
        const { coverage, stateMachines } = await simulate({
          stateMachine,
          workload,
          faults: { faults },
          cluster: { voters, options: often },
          seed: 4,
        })
        expect(new Set([...stateMachines.values()].map(({ total }) => total)).size).toBe(1)
        for (const [name, count] of Object.entries(coverage)) counts[name] = (counts[name] ?? 0) + count
        if ((coverage['point.crashedAtEffect'] ?? 0) === 0) break
      }
      expect(effects).toBeGreaterThan(voters === 1 ? 10 : 20)
      for (const name of ['point.snapshot', 'point.compaction']) expect(counts[name], name).toBeGreaterThan(effects)
    },
    360_000,
  )

  it.each([1, 3])(
    'a cluster of %d voters finishes bootstrapping after its first node crashes and restarts, whichever message or disk write the crash follows',
    async (voters) => {
      let effects = 0
      for (; ; effects += 1) {
        await using simulated = new SimulatedCluster<number, number>({
          stateMachine: () => new Counter(),
          cluster: { voters, options },
          seed: 4,
        })
        await simulated.inject({ type: 'crash', node: 'n1', afterEffects: effects })
        await simulated.advance(700)
        // n1 finished the bootstrap without reaching the crash point, so every bootstrap effect has been tried.
        if (simulated.nodes.has('n1')) break
        await simulated.inject({ type: 'restart', node: 'n1' })
        await simulated.advance(3_000)
        await simulated.settle(simulated.leader!.propose(1))
        expect(simulated.leader!.status().configuration.members.map(({ suffrage }) => suffrage)).toEqual(
          Array.from({ length: voters }, () => 'voter'),
        )
      }
      expect(effects).toBeGreaterThan(voters === 1 ? 3 : 12)
    },
  )
})
