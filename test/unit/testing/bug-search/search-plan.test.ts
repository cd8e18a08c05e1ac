import { describe, expect, it } from 'vitest'
import {
  type SeedVerdict,
  SearchPlan,
  type SearchResult,
  type SearchTask,
} from '../../../tools/src/bug-search/search-plan.js'

const NOTHING: SeedVerdict = { check: null, violation: null }
const VIOLATION: SeedVerdict = { check: 'liveness', violation: 'it stood still' }

/** For each bug search, the attempts that end in a violation. */
type Truth = Readonly<Record<number, readonly number[]>>

/** Runs a plan on simulated threads, which finish in the order that `pick` chooses. */
function run(
  truth: Truth,
  { maxSeeds, threads, pick }: { maxSeeds: number; threads: number; pick(open: number): number },
) {
  const results: SearchResult[] = []
  const hunts = Object.keys(truth).map((search) => ({ bug: `bug-${search}`, firstSeed: 100n * BigInt(search) }))
  const plan = new SearchPlan(hunts, maxSeeds, (result) => results.push(result))
  const running = new Map<number, SearchTask>()
  const give = (thread: number): void => {
    const task = plan.take(thread)
    if (task === null) running.delete(thread)
    else running.set(thread, task)
  }
  for (let thread = 0; thread < threads; thread++) give(thread)
  let taskCount = 0
  while (running.size > 0) {
    const [thread, task] = [...running][pick(running.size)] as [number, SearchTask]
    taskCount += 1
    plan.done(task, truth[task.search]?.includes(task.attempt) === true ? VIOLATION : NOTHING)
    give(thread)
  }
  return { results: results.sort((one, other) => (one.bug < other.bug ? -1 : 1)), taskCount }
}

const orders = { first: () => 0, last: (open: number) => open - 1, middle: (open: number) => open >> 1 }

describe('SearchPlan', () => {
  it.each(Object.keys(orders))(
    'the parallel search for injected bugs reports the lowest seed that exposes each bug, whichever thread finishes first: %s',
    (order) => {
      const pick = orders[order as keyof typeof orders]
      for (let threads = 1; threads <= 4; threads++) {
        const { results } = run({ 0: [3, 4, 5], 1: [0], 2: [], 3: [6] }, { maxSeeds: 7, threads, pick })
        expect(results.map(({ bug, seeds }) => [bug, seeds])).toEqual([
          ['bug-0', 4],
          ['bug-1', 1],
          ['bug-2', null],
          ['bug-3', 7],
        ])
      }
    },
  )

  it('with one thread, the search for injected bugs runs no more seeds for a bug once a seed has exposed it', () => {
    expect(run({ 0: [3], 1: [0], 2: [] }, { maxSeeds: 7, threads: 1, pick: orders.first }).taskCount).toBe(4 + 1 + 7)
  })

  it('the parallel search for injected bugs gives an idle thread the next seed for a bug that another thread is already working on', () => {
    const plan = new SearchPlan([{ bug: 'slow', firstSeed: 5n }], 10, () => {})
    const one = plan.take(0)
    const other = plan.take(1)
    expect([one?.attempt, other?.attempt]).toEqual([0, 1])
    expect(plan.seedOf(other ?? { search: 0, attempt: 0 })).toBe(6n)
  })

  it('the parallel search for injected bugs waits for all lower seeds to finish before it reports a seed as the first to expose a bug', () => {
    const results: SearchResult[] = []
    const plan = new SearchPlan([{ bug: 'one', firstSeed: 1n }], 10, (result) => results.push(result))
    const early = plan.take(0) as SearchTask
    const late = plan.take(1) as SearchTask
    plan.done(late, VIOLATION)
    expect(results).toEqual([])
    plan.done(early, NOTHING)
    expect(results).toEqual([{ bug: 'one', firstSeed: 1n, seeds: 2, ...VIOLATION }])
  })
})
