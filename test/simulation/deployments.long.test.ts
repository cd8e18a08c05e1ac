// Many simulator runs with processes that join and leave.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const SEEDS = 300
const SEEDS_PER_TEST = 25
/** The seed at which the search for each rare bug starts, so that the search takes only a few seconds. */
const FIRST_SEEDS: Record<string, bigint> = {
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

  it.each([
    [1_157n, 'a wiped member that connected before the leader knew its store id rejoins'],
    [7_301n, 'a wiped initial member that restarts before it has any entry asks to be added'],
    [2_228n, 'a joining process does not wait for every address that has since disappeared'],
    [8_040n, 'voters that close during an election wait until spares have taken over their votes'],
    [6_510n, 'a paused process readmits a member whose machine lost power'],
    [3_495n, 'a new leader does not rely on a voter that has never answered it'],
    [3_703n, 'a joining process gives up on a leader that has exited'],
    [8_266n, 'a closing voter waits for a leader that was elected at the last moment'],
    [10_000_010_787n, 'a wiped member keeps asking to join while the leader lists its previous store'],
    [11_000_007_930n, 'a stalled voter is replaced although leadership moves to a preferred voter meanwhile'],
  ])('a simulated deployment violates no invariant with regression seed %i: %s', async (seed) => {
    expect(await runSeed(seed, { profile: 'deployments' })).toMatchObject({ seed, violation: null })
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
