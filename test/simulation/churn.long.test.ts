// Locks, roles, jobs, a map and a queue on processes that come and go.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'churn'

describe('the profile churn', () => {
  it.each([
    [1n, ['churn.holderClosed', 'churn.upgraded']],
    [2n, ['churn.holderKilled', 'deployments.joinedAfterWipe']],
  ])('finds nothing wrong in seed %i, which reaches %j', async (seed, buckets) => {
    const { violation, coverage } = await runSeed(seed, { profile })
    expect(violation).toBeNull()
    expect(buckets.filter((bucket) => !(bucket in coverage))).toEqual([])
  })

  it.each([90n, 191n])('hands over the vote of a process whose task delays its close in seed %i', async (seed) => {
    expect(await runSeed(seed, { profile })).toMatchObject({ violation: null })
  })

  it('notices jobs that are lost with their process', async () => {
    expect(await runSeed(4n, { profile, bug: 'jobs-die-with-process' })).toMatchObject({ check: 'job-kept' })
  })

  it('writes no stack trace into the log, which would make the hash of a seed depend on the machine', async () => {
    const errors: string[] = []
    const onTrace = (line: string): void => {
      if (!line.includes('"step":"propose"')) return
      const { commands = [] } = (JSON.parse(line) as { event?: { commands?: string[] } }).event ?? {}
      errors.push(...commands.map((command) => atob(command)).filter((command) => command.includes('stack')))
    }
    await runSeed(2n, { profile: 'cluster', onTrace })
    expect(errors.length).toBeGreaterThan(0)
    expect(errors.filter((error) => error.includes('    at '))).toEqual([])
  })
})
