// Implements `cluster.exclude` and `cluster.readmit`, which record the decision in the replicated state. The excluded
// process then releases its locks, roles and jobs, and removes itself. The leader demotes it, and also removes it if
// the process can't remove itself.
import { RaftError } from '../../base/errors.js'
import type { MemberSpec } from '../../core/types.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { withAnySignal } from '../../base/any-signal.js'
import { fullError, setCommandOf } from '../maps/checks.js'
import { EXCLUDED_KEY, EXCLUDED_MAP, type Exclusion, exclusionsOf } from '../state/excluded.js'
import type { MemberMonitor } from './monitor.js'

/** Returns the call options for the next step of an operation, with the time that remains until its deadline. */
type Deadline = () => CallOptions

/**
 * Excludes a process from the cluster, and resolves once it is no longer a member.
 * @param check - throws if the cluster couldn't continue without this process and those excluded earlier
 * @throws RaftError
 */
export async function exclude(monitor: MemberMonitor, id: string, left: Deadline, check: () => void): Promise<void> {
  const { engine } = monitor
  const { node, logger } = engine
  const find = (): MemberSpec | undefined => node.status().configuration.members.find((member) => member.id === id)
  await update(monitor, left, (all) => {
    check()
    if (all.some(([each]) => each === id)) return null
    const member = find()
    return [...all, [id, member === undefined ? null : { address: member.address, metadata: { ...member.metadata } }]]
  })
  logger.info({ node: node.id, member: id }, 'Excluded a process from the cluster')
  const what = `'${id}' to be removed. It is excluded, and will be removed once the other voters can do without it`
  const { timeoutMs, signal } = left()
  await withAnySignal([signal, engine.liveness.closeSignal], (either) =>
    monitor.until(() => find() === undefined, { what, timeoutMs, signal: either }),
  )
}

/** Ends a process's exclusion, and adds it back as a non-voter if its address is known. @throws RaftError */
export async function readmit(monitor: MemberMonitor, id: string, left: Deadline): Promise<void> {
  const { engine } = monitor
  const { node, state, logger } = engine
  await node.read(() => undefined, left())
  const [, former] = exclusionsOf(state).all.find(([each]) => each === id) ?? []
  if (former === undefined) return
  await update(monitor, left, (all) => all.filter(([each]) => each !== id))
  logger.info({ node: node.id, member: id }, 'Readmitted a process to the cluster')
  if (former === null) return
  // A running process that was removed receives no entries, so it learns of its readmission only by being added.
  const isOutside = (): boolean => node.status().configuration.members.every((member) => member.id !== id)
  const add = async (): Promise<unknown> => {
    // Check the deadline explicitly, because a busy leader refuses immediately and the retries would otherwise never
    // time out.
    if (left().timeoutMs === 0) {
      const text = `'${id}' is no longer excluded, but the call timed out before it was added as a member`
      throw new RaftError('RAFT_TIMEOUT', `${text}: restart that process with join, or call node.addMember`)
    }
    return node.addMember({ id, ...former, suffrage: 'learner' }, left())
  }
  await monitor.changeWhile(isOutside, add, left().signal)
}

/**
 * Replaces the list of exclusions unless `change` returns null. Retries until the deadline if another call changed the
 * list first.
 */
async function update(
  { engine }: MemberMonitor,
  left: Deadline,
  change: (all: readonly Exclusion[]) => readonly Exclusion[] | null,
): Promise<void> {
  for (;;) {
    const { all, version } = exclusionsOf(engine.state)
    const next = change(all)
    if (next === null) return
    const command = setCommandOf({ map: EXCLUDED_MAP, key: EXCLUDED_KEY }, next, { ifVersion: version })
    const answer = await engine.propose('maps', command, left())
    if (answer.type === 'full') throw fullError(answer.limit)
    if (answer.type === 'changed') return
  }
}
