// Random runs of the worst case for a disk rollback (H131): a bare majority has the latest writes, one of those disks
// loses some of them, and the leader is partitioned. `OLD_DISK_RUNS` sets the number of runs.
import { RULES } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { SimulationRandom } from '../../../src/testing/base/prng.js'
import { CoreCluster, type Match } from '../../support/core-cluster.js'
import { bySize } from '../../support/test-size.js'

const RUNS = Number(process.env['OLD_DISK_RUNS'] ?? bySize({ quick: 40, standard: 250, full: 1_000 }))
const CONTROLS = 40

/** Runs one seed. Returns what went wrong, or null if all nodes end up with every acknowledged write. */
function problemOf(seed: number, rules = RULES): string | null {
  const random = new SimulationRandom(BigInt(seed))
  const voters = random.pick(['abc', 'abc', 'abcde']).split('')
  const [leader = '', old = '', ...others] = random.shuffle(voters)
  const lagging = others.slice((voters.length - 3) / 2)
  const passes: Match = ({ to, message }) => !lagging.includes(to) || message.type !== 'appendEntries'
  const cluster = new CoreCluster({ voters, seed, rules, checkFreshness: false })
  const write = (count: number, match?: Match): void => {
    for (let at = 0; at < count; at++) {
      cluster.node(leader).propose(`write ${at}`)
      cluster.settle(match)
    }
  }
  try {
    cluster.elect(leader)
    write(random.integer(0, 2))
    write(random.integer(0, 2), passes)
    const older = structuredClone(cluster.node(old).durable)
    write(random.integer(1, 3), passes)
    // Let a heartbeat announce the commit. If no other node knew of it, that would be a second failure.
    cluster.advance(30)
    cluster.settle(passes)
    cluster.drop()
    cluster.crash(old)
    cluster.node(old).durable = older
    const { commitIndex } = cluster.node(leader).state
    cluster.partition([leader, ...others.filter((id) => !lagging.includes(id))], [old, ...lagging])
    cluster.restart(old)
    cluster.run(random.integer(0, 600))
    cluster.heal()
    const isBehind = (): boolean => cluster.up.some(({ state }) => state.commitIndex < commitIndex)
    for (let ms = 0; ms < 3_000 && isBehind(); ms += 50) cluster.run(50)
    cluster.checks.checkNothingLost()
    return isBehind() ? `seed ${seed}: somebody has not caught up` : null
  } catch (error) {
    return `seed ${seed}: ${String(error)}`
  }
}

const problemsOf = (count: number, rules = RULES): readonly string[] =>
  Array.from({ length: count }, (_, at) => problemOf(at + 1, rules) ?? []).flat()

describe('one rolled-back disk', () => {
  it(`no acknowledged write is lost in ${RUNS} random runs in which one node's disk is rolled back to an earlier state`, {
    timeout: 90_000 + 100 * RUNS,
  }, () => {
    expect(problemsOf(RUNS)).toEqual([])
  })

  it('with the election safeguard against disk rollbacks disabled as a control, most random rollback runs violate leader completeness', {
    tags: 'slow',
  }, () => {
    const problems = problemsOf(CONTROLS, { ...RULES, holdsKnownCommit: () => true })
    expect(problems.filter((text) => text.includes('leader completeness')).length).toBeGreaterThan(CONTROLS / 2)
  })
})
