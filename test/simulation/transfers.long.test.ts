// Runs of the `liveness` profile: repeated leadership transfers under load and alongside other faults.
import { describe, expect, it } from 'vitest'
import { simulate } from 'helios-raft/testing'
import { runSeed } from '../tools/src/sim/run-seed.js'

class Sum {
  sum = 0
  readonly apply = ({ add }: { readonly add: number }): number => (this.sum += add)
  async *snapshot(): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode(String(this.sum))
  }
  async restore(): Promise<void> {
    throw new Error('no snapshot is taken in these runs')
  }
}

describe('leadership transfers in the simulator', () => {
  // Parity: H fuzzy transfer
  it('simulated leadership transfers under client load violate no invariant, whether they complete or time out', async () => {
    const counts: Record<string, number> = {}
    for (let seed = 1n; seed <= 6n; seed++) {
      const { violation, coverage } = await runSeed(seed, { profile: 'liveness' })
      expect(violation, `seed ${seed}`).toBeNull()
      for (const [name, count] of Object.entries(coverage)) counts[name] = (counts[name] ?? 0) + count
    }
    // Some transfers completed, some timed out, and proposals were held during both.
    for (const name of [
      'transfer.resolved',
      'transfer.RAFT_TIMEOUT',
      'transfer.RAFT_TRANSFERRING',
      'result.transferring',
    ]) {
      expect(counts[name] ?? 0, name).toBeGreaterThan(0)
    }
  }, 360_000)

  it('when a follower becomes leader, its new proposals are ordered after those it forwarded to the old leader, even if responses are delayed', async () => {
    const sends = Array.from({ length: 1_200 }, (_, at) => ({ at, on: `n${(at % 3) + 1}` }))
    const workload = sends.map(({ at, on }) => {
      const action = { type: 'propose', command: { add: at } } as const
      return { atMs: 3_000 + 10 * Math.floor(at / 3), client: at % 3, on, action }
    })
    const link = { atMs: 0, type: 'link', lossRatio: 0, duplicateRatio: 0, latencyMs: [1, 60] } as const
    const transfers = [3_300, 4_100, 4_900, 5_700].map((atMs) => ({ atMs, type: 'transfer', node: 'leader' }) as const)
    const faults = { faults: [link, ...transfers] }
    for (const seed of [2, 4, 7, 8]) await simulate({ stateMachine: () => new Sum(), workload, faults, seed })
  }, 360_000)

  it.each([
    'timeout-now-too-early',
    'proposals-during-transfer',
    'transfer-never-given-up',
    'every-candidate-disturbs',
  ])(
    'the simulator detects the injected leadership transfer bug %s',
    async (bug) => {
      let found: string | null = null
      for (let seed = 1n; seed <= 12n && found === null; seed++) {
        const { check } = await runSeed(seed, { profile: 'liveness', bug })
        found = check
      }
      expect(found).toBe('handed-over')
    },
    360_000,
  )
})
