// The five Raft invariants that `helios-raft/testing` exports, checked on clusters with seeded bugs. Each invariant
// catches a different bug, and the unmodified library violates none.
import {
  type ClusterMoment,
  electionSafety,
  leaderAppendOnly,
  leaderCompleteness,
  logMatching,
  stateMachineSafety,
} from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import type { Internals } from '../../src/node/runtime/internals.js'
import { SimulationRandom } from '../../src/testing/base/prng.js'
import { BUGS } from '../tools/src/bugs/index.js'
import { Cluster } from '../../src/testing/cluster/cluster.js'
import type { FaultKind } from '../../src/testing/cluster/fault-plan.js'
import { momentOf } from '../../src/testing/simulate/cluster-moment.js'
import { runTurns } from '../../src/testing/world/timeline.js'
import { Counter } from '../unit/testing/property/machines.js'
import { bySize } from '../support/test-size.js'

const INVARIANTS = { electionSafety, leaderAppendOnly, logMatching, leaderCompleteness, stateMachineSafety }
/** Maximum number of seeds to try before a bug must be found. */
const MAX_SEEDS = 30

type Adder = Cluster<{ add: number }, number, Counter>

describe('the five invariants', () => {
  it.each([
    ['electionSafety', 'half-elects', /^n\d and n\d both lead term \d+$/],
    ['leaderAppendOnly', 'leader-replaces-entry', /^n\d leads term \d+ and replaced its entry \d+$/],
    [
      'logMatching',
      'previous-term-unchecked',
      /^n\d holds entry \d+ of term \d+ after a different entry than other nodes$/,
    ],
    ['leaderCompleteness', 'any-log-may-lead', /^n\d leads term \d+ without entry \d+, committed in term \d+$/],
    ['stateMachineSafety', 'commit-follows-leader', /^n\d and n\d applied different entries at \d+$/],
  ] as const)(
    'the exported check for the Raft safety property %s detects the injected bug %s',
    { tags: 'slow' },
    async (name, bug, problem) => {
      const internals = BUGS[bug]?.internals
      expect(internals).toBeDefined()
      let found: string | null = null
      for (let seed = 1; seed <= MAX_SEEDS && found === null; seed++) {
        found = INVARIANTS[name](await play(seed, { internals, voters: bug === 'half-elects' ? 4 : 5 }))
      }
      expect(found).toMatch(problem)
    },
  )

  it('all five Raft safety properties hold under partitions and crashes when no bug is injected', async () => {
    for (const [seed, voters] of bySize({ quick: [4], full: [4, 5, 5] }).entries()) {
      const moments = await play(seed + 1, { voters })
      expect(moments.length).toBeGreaterThan(100)
      for (const [name, check] of Object.entries(INVARIANTS)) expect([name, check(moments)]).toEqual([name, null])
    }
  })
})

/**
 * Repeatedly partitions and crashes nodes while proposing to every leader. Ignores the simulator's own invariant
 * checker.
 */
async function play(
  seed: number,
  { internals, voters }: { readonly internals?: Internals | undefined; readonly voters: number },
): Promise<readonly ClusterMoment[]> {
  const random = new SimulationRandom(BigInt(seed))
  const shape = { voters, options: { electionTimeoutMs: 300, heartbeatIntervalMs: 100 } }
  const cluster: Adder = new Cluster({ shape, random, internals, stateMachine: () => new Counter() })
  const chance = random.fork('faults')
  const moments: ClusterMoment[] = []
  cluster.startAll()
  await cluster.untilBootstrapped()
  for (let round = 0; round < 24; round++) {
    for (const fault of drawFaults(cluster.ids, chance, round)) cluster.inject(fault)
    for (const { current } of cluster.processes) {
      if (current?.observer.state?.role !== 'leader') continue
      for (const add of [1, 2]) current.node.propose({ add: 10 * round + add }).catch(() => {})
    }
    await watch(cluster, cluster.nowMs + chance.between(10, 700), moments)
  }
  for (const process of cluster.processes) process.crash()
  return moments
}

function drawFaults(ids: readonly string[], chance: SimulationRandom, round: number): readonly FaultKind[] {
  const pair = [chance.pick(ids), chance.pick(ids)]
  const groups = [ids.filter((id) => pair.includes(id)), ids.filter((id) => !pair.includes(id))]
  const restarts = ids.map((node) => ({ type: 'restart', node }) as const)
  const faults: readonly FaultKind[] = chance.pick([
    [{ type: 'heal' }, { type: 'partition', groups }],
    [{ type: 'crash', node: pair[0] as string }],
    [{ type: 'crash', node: 'leader' }],
    [{ type: 'heal' }],
    restarts,
  ])
  return round % 3 === 2 ? [...faults, ...restarts] : faults
}

/** Runs until `untilMs`, and records a `ClusterMoment` whenever a node's state changes. */
function watch(cluster: Adder, untilMs: number, moments: ClusterMoment[]): Promise<void> {
  let last = ''
  return runTurns(() => {
    const states = cluster.processes.map(({ current }) => {
      const { role, currentTerm, log, epoch, commitIndex, lastApplied } = current?.observer.coreState ?? {}
      return [role, currentTerm, log?.lastIndex, epoch, commitIndex, lastApplied].join()
    })
    const now = states.join(' ')
    if (now !== last) moments.push(momentOf(cluster))
    last = now
    return cluster.timeline.step(untilMs)
  })
}
