// Many simulator runs with processes that join and leave.
import { describe, expect, it } from 'vitest'
import { bySize } from '../support/test-size.js'
import { runSeed } from '../tools/src/sim/run-seed.js'
import { traceSeed } from './trace-seed.js'

const SEEDS = bySize({ standard: 50, full: 300 })
const SEEDS_PER_TEST = 25
/** The seed at which the search for each rare bug starts, so that the search takes only a few seconds. */
const FIRST_SEEDS: Record<string, bigint> = {
  'silence-taken-for-absence': 19n,
  'copy-speaks-first': 21n,
  'stalled-keeps-beating': 6n,
  'votes-ignore-zones': 18n,
  'requested-voters-dropped': 22n,
  'closing-voter-always-shrinks': 47n,
  'shrinks-after-pause': 47n,
  'crash-counts-as-close': 62n,
  'second-process-votes': 30n,
  'smallest-voters-option-counts': 192n,
}

describe('the deployments profile', () => {
  const firstSeeds = Array.from({ length: SEEDS / SEEDS_PER_TEST }, (_, at) => 1 + at * SEEDS_PER_TEST)

  it.each(firstSeeds)(
    `simulated deployments, in which processes join and leave, violate no invariant in ${SEEDS_PER_TEST} seeds starting at %i`,
    async (first) => {
      for (let seed = BigInt(first); seed < first + SEEDS_PER_TEST; seed++) {
        expect(await runSeed(seed, { profile: 'deployments' })).toMatchObject({ seed, violation: null })
      }
    },
  )

  it('a stalled voter is replaced although another leader transfers leadership meanwhile (simulation seed 11000019360)', async () => {
    const { violation, coverage, steps } = await traceSeed(11_000_019_360n, { profile: 'deployments' })
    expect(violation).toBeNull()
    expect(coverage).toMatchObject({ 'deployments.hungApply': 1, 'deployments.stalledReplaced': 1 })
    const stall = steps.find(({ step }) => step === 'applyStalled')!
    const whileStalled = steps.filter(({ atMs, state }) => atMs > stall.atMs && state?.voters.includes(stall.node))
    const transfer = whileStalled.findLast(({ node, message }) => node !== stall.node && message?.type === 'timeoutNow')
    const elected = whileStalled.filter(({ step }) => step === 'becomeLeader').map(({ node }) => node)
    expect(elected.slice(-2)).toEqual([transfer?.node, transfer?.to])
  })

  it.each([
    ['diskless-gets-vote', 'voter-may-vote'],
    ['close-does-not-wait-for-spare', 'vote-handed-over'],
    ['damaged-disk-bootstraps', 'one-cluster'],
    ['silence-taken-for-absence', 'one-cluster'],
    ['copy-speaks-first', 'copy-stays-out'],
    ['stalled-keeps-beating', 'stalled-is-replaced'],
    ['stalled-voter-keeps-vote', 'stalled-is-replaced'],
    ['votes-ignore-zones', 'change-keeps-zones'],
    ['below-three-by-itself', 'shrink-is-due'],
    ['closing-voter-always-shrinks', 'copies-as-asked'],
    ['shrinks-after-pause', 'copies-as-asked'],
    ['crash-counts-as-close', 'copies-as-asked'],
    ['requested-voters-dropped', 'copies-as-asked'],
    ['smallest-voters-option-counts', 'copies-as-asked'],
    ['second-process-votes', 'majority-alive'],
    ['ready-before-vote', 'ready-has-vote'],
    ['closing-voter-never-shrinks', 'majority-alive'],
    ['excluded-registers-again', 'excluded-stays-out'],
  ] as const)(
    'the simulation of deployments, in which processes join and leave, detects the injected bug %s',
    async (bug, expected) => {
      let check = null
      for (let seed = FIRST_SEEDS[bug] ?? 1n; seed <= 200n && check !== expected; seed++) {
        check = (await runSeed(seed, { profile: 'deployments', bug })).check
      }
      expect(check).toBe(expected)
    },
  )

  it('a simulated deployment, in which processes are replaced and the voters change, violates no invariant and is deterministic', async () => {
    let result = await runSeed(1n, { profile: 'deployments' })
    const hasAll = (): boolean =>
      ['done', 'votersChanged', 'write.ok'].every((name) => `deployments.${name}` in result.coverage)
    while (result.violation === null && !hasAll() && result.seed < 50n) {
      result = await runSeed(result.seed + 1n, { profile: 'deployments' })
    }
    expect([result.violation, hasAll()]).toEqual([null, true])
    expect(await runSeed(result.seed, { profile: 'deployments' })).toMatchObject({ traceHash: result.traceHash })
  })
})
