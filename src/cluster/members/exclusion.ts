// Implements `cluster.exclude` and `cluster.readmit`, which record the decision in the replicated state. The excluded
// process then releases what it holds and removes itself; the leader takes its vote, and removes it if it can't.
import type { MemberSpec } from '../../core/types.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { fullError, setCommandOf } from '../maps/checks.js'
import { EXCLUDED_MAP } from '../state/excluded.js'
import type { MemberMonitor } from './monitor.js'

/** What `readmit` needs to add a member again; null for an id that was no member when it was excluded. */
type FormerMember = Pick<MemberSpec, 'address' | 'metadata'> | null

/** Returns the options for the next step of a call, with the remaining time. */
type Deadline = () => CallOptions

/** Excludes the id, and resolves once it is no longer a member. @throws RaftError */
export async function exclude(monitor: MemberMonitor, id: string, left: Deadline): Promise<void> {
  const { engine } = monitor
  const { node, logger } = engine
  const find = (): MemberSpec | undefined => node.status().configuration.members.find((member) => member.id === id)
  const member = find()
  const former: FormerMember =
    member === undefined ? null : { address: member.address, metadata: { ...member.metadata } }
  // Version 0 keeps the address that an earlier call recorded.
  const command = setCommandOf({ map: EXCLUDED_MAP, key: id }, former, { ifVersion: 0 })
  const answer = await engine.propose('maps', command, left())
  if (answer.type === 'full') throw fullError(answer.limit)
  logger.info({ node: node.id, member: id }, 'Excluded a process from the cluster')
  const what = `'${id}' to be removed. It is excluded, and will be removed once the other voters can do without it`
  const { timeoutMs, signal } = left()
  const { closeSignal } = engine.liveness
  const wait = { what, timeoutMs, signal: signal === undefined ? closeSignal : AbortSignal.any([signal, closeSignal]) }
  await monitor.until(() => find() === undefined, wait)
}

/** Ends the exclusion of the id, and adds it as a non-voter if its address is known. @throws RaftError */
export async function readmit(monitor: MemberMonitor, id: string, left: Deadline): Promise<void> {
  const { engine } = monitor
  const { node, state, logger } = engine
  await node.read(() => undefined, left())
  const former = state.parts.maps.table(EXCLUDED_MAP)?.entries.get(id)?.value as FormerMember | undefined
  if (former === undefined) return
  await engine.propose('maps', { type: 'delete', map: EXCLUDED_MAP, key: id }, left())
  logger.info({ node: node.id, member: id }, 'Readmitted a process to the cluster')
  if (former === null) return
  // A running process that was removed receives no entries, so it learns of its readmission only by being added.
  const isOutside = (): boolean => node.status().configuration.members.every((member) => member.id !== id)
  const add = (): Promise<unknown> => node.addMember({ id, ...former, suffrage: 'learner' }, left())
  await monitor.changeWhile(isOutside, add, left().signal)
}
