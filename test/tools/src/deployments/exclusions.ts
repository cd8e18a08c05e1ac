// Excludes a process that is running or down, restarts it as a supervisor would, and finally readmits it.
import { textOf } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FaultBudget } from './fault-budget.js'
import type { Fleet } from './fleet.js'

/** Time allowed for each call, and for a restarted process to learn of its exclusion, as a multiple of `aliveMs`. */
const STEP = 10
/**
 * The maximum number of times that an excluded process may join. If the response to its join request is lost, the retry
 * may add the process a second time after it has left.
 */
const MAX_JOINS = 2

export async function excludeAndReadmit(fleet: Fleet, budget: FaultBudget, random: SimulationRandom): Promise<void> {
  const { invariants, coverage } = fleet.cluster
  const [pod, caller] = random.shuffle(fleet.running)
  const handle = caller?.cluster ?? null
  if (pod === undefined || handle === null || !budget.mayFail(pod)) return
  const fail = (problem: string): void => invariants.fail('excluded-stays-out', `${pod.id} ${problem}`)
  const call = async (name: 'exclude' | 'readmit'): Promise<boolean> => {
    let isDone = false
    fleet.recordEvent(pod.id, name)
    handle[name](pod.id, { timeoutMs: STEP * fleet.settings.aliveMs }).then(
      () => (isDone = true),
      (error: unknown) => fail(`made ${name} reject: ${textOf(error)}`),
    )
    return fleet.run(2 * STEP, () => isDone)
  }
  if (random.chance(0.4)) fleet.kill(pod)
  pod.leaves = true
  if (!(await call('exclude'))) return
  if (pod.state === 'running') fleet.kill(pod)
  await fleet.poll(STEP, () => !fleet.isRegistered(pod))
  await fleet.start(pod)
  const isMember = (): boolean => fleet.configuration.members.some(({ id }) => id === pod.id)
  const isInside = (): boolean => fleet.votes(pod) || fleet.isRegistered(pod)
  // An excluded process briefly becomes a member after a restart, to find out whether it is still excluded.
  await fleet.run(STEP, () => isInside() || isMember())
  for (let joins = 1; isMember(); joins++) {
    if (joins > MAX_JOINS) return fail('is excluded, and keeps joining')
    if (!(await fleet.run(STEP, () => isInside() || !isMember()))) return fail('is excluded, and stays a member')
    if (await fleet.run(0.3, isInside)) return fail('is excluded, and has a vote or is registered')
  }
  if (await call('readmit')) coverage.count('deployments.excluded')
}
