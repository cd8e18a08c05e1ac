// Locks, roles, jobs, a map and a queue on processes that repeatedly join and leave.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'churn'

describe('the churn profile', () => {
  it.each([
    [7n, ['churn.holderClosed', 'churn.upgraded']],
    [2n, ['churn.holderKilled', 'deployments.joinedAfterWipe']],
  ])(
    'a simulation of processes repeatedly joining and leaving violates no invariant with seed %i, and reaches the coverage points %j',
    async (seed, buckets) => {
      const { violation, coverage } = await runSeed(seed, { profile })
      expect(violation).toBeNull()
      expect(buckets.filter((bucket) => !(bucket in coverage))).toEqual([])
    },
  )

  it('an initial member that lost its disk and was removed rejoins through the other initial members, once they have rejoined themselves (simulation seed 509)', async () => {
    const { violation, coverage } = await runSeed(509n, { profile })
    expect(violation).toBeNull()
    expect(Object.keys(coverage)).toContain('deployments.emptyFounders.rejoined')
  })

  it("the simulator detects an injected bug that loses a process's jobs when that process dies", async () => {
    expect(await runSeed(1n, { profile, bug: 'jobs-die-with-process' })).toMatchObject({ check: 'job-kept' })
  })

  it("errors inside simulated commands contain no stack frames, so that a simulation's trace is the same on every machine", async () => {
    const errors: string[] = []
    const onTrace = (line: string): void => {
      if (!line.includes('"step":"propose"')) return
      const { commands = [] } = (JSON.parse(line) as { event?: { commands?: string[] } }).event ?? {}
      errors.push(...commands.map((command) => atob(command)).filter((command) => command.includes('stack')))
    }
    await runSeed(1n, { profile: 'cluster', onTrace })
    expect(errors.length).toBeGreaterThan(0)
    expect(errors.filter((error) => error.includes('    at '))).toEqual([])
  })
})
