// The calls that change something and answer with JSON: each route's fields, and what it asks of the node.
import { RaftError } from '../base/errors.js'
import type { Configuration } from '../core/types.js'
import type { SnapshotMeta } from '../interfaces/state-machine.js'
import type { LayerAccess } from '../node/layer-access.js'
import type { CallOptions, MembershipOptions } from '../node/options/call-options.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import { refuse } from '../base/option-checks.js'
import { addressWarning } from './address-check.js'
import { CatchUpWatch } from './catch-up-watch.js'
import { RequestError } from './http-errors.js'
import { pollProgress, snapshotWatch } from './progress.js'
import { MAX_TIMEOUT_MS, type UpdatedConfiguration } from './protocol.js'
import type { Fields } from './request-body.js'

/** The object that `openCluster` returns. */
export interface AdminCluster {
  /** The node of this process. */
  readonly node: AnyRaftNode
  /** Lists the excluded processes. */
  health(): { readonly excluded?: readonly string[] }
  /** Removes a process, and keeps it out. */
  exclude(id: string, options?: CallOptions): Promise<void>
  /** Undoes `exclude`. */
  readmit(id: string, options?: CallOptions): Promise<void>
}

/** What a handler serves. */
export interface Target {
  readonly node: AnyRaftNode
  readonly access: LayerAccess
  readonly cluster: AdminCluster | null
}

export interface Call extends Target {
  readonly fields: Fields
  readonly options: { readonly signal: AbortSignal; readonly timeoutMs: number }
  /** Restarts the handler's deadline, for a call that may take as long as it makes progress. */
  readonly onProgress: () => void
  /** Gives the error of that deadline its advice, unless `explain` returns null. */
  readonly onStall: (explain: () => string | null) => void
}

export interface Route {
  readonly fields: readonly string[]
  run(call: Call): Promise<object>
}

export const ROUTES: Readonly<Record<string, Route>> = {
  'members/add': {
    fields: ['id', 'address', 'suffrage', 'metadata', 'force'],
    run: addMember,
  },
  'members/update': {
    fields: ['id', 'address', 'metadata'],
    run: updateMember,
  },
  'members/remove': {
    fields: ['id', 'force'],
    run: ({ fields: { id, force }, options, ...target }) =>
      plainNode(target, id).removeMember(id, { ...options, force }),
  },
  'members/promote': {
    fields: ['id', 'force'],
    run: promote,
  },
  'members/demote': {
    fields: ['id', 'force'],
    run: ({ fields: { id, force }, options, ...target }) => plainNode(target, id).demote(id, { ...options, force }),
  },
  'members/exclude': { fields: ['id'], run: (call) => changeExclusion(call, 'exclude') },
  'members/readmit': { fields: ['id'], run: (call) => changeExclusion(call, 'readmit') },
  'transfer-leader': {
    fields: ['to'],
    async run({ node, fields, options }) {
      await node.transferLeadership(fields.to, options)
      return { leader: node.leader }
    },
  },
  snapshot: {
    fields: ['compact'],
    async run(call) {
      const { node, access, fields, options } = call
      const { lastIncludedIndex: index, lastIncludedTerm: term } = await takeSnapshot(call)
      if (fields.compact) await access.compactLog(index, options)
      return { id: node.id, index, term, firstIndex: node.status().firstIndex }
    },
  },
}

function addMember(call: Call): Promise<Configuration> {
  const node = plainNode(call, null)
  const { force: _, ...member } = call.fields
  return whileCatchingUp(call, (options) => node.addMember(member, options))
}

function promote(call: Call): Promise<Configuration> {
  const { id } = call.fields
  const node = plainNode(call, id)
  return whileCatchingUp(call, (options) => node.promote(id, options))
}

/** Makes a change that waits for a learner. Only the time without progress counts toward the deadline. */
function whileCatchingUp(
  { node, fields: { id, force }, options, onProgress, onStall }: Call,
  change: (options: MembershipOptions) => Promise<Configuration>,
): Promise<Configuration> {
  const watch = new CatchUpWatch(node, id)
  onStall(() => watch.explainStall())
  const endPoll = pollProgress(() => watch.hasPreparedMore(), onProgress)
  const changing = change({
    ...options,
    force,
    timeoutMs: MAX_TIMEOUT_MS,
    onProgress(report) {
      if (watch.record(report)) onProgress()
    },
  })
  return changing.finally(endPoll)
}

async function updateMember({ fields: { id, ...changes }, options, ...target }: Call): Promise<UpdatedConfiguration> {
  const deadline = AbortSignal.timeout(Math.ceil(options.timeoutMs))
  const configuration = await plainNode(target, id).updateMember(id, changes, options)
  const { address } = changes
  if (!address) return configuration
  return { ...configuration, warning: await addressWarning(target, { id, address }, deadline) }
}

async function takeSnapshot({ node, options, onProgress }: Call): Promise<SnapshotMeta> {
  const endPoll = pollProgress(snapshotWatch(node), onProgress)
  const meta = await node.takeSnapshot({ ...options, timeoutMs: MAX_TIMEOUT_MS }).finally(endPoll)
  onProgress()
  return meta
}

/** Returns the node, unless `openCluster` manages its members, or `id` names none of them. A new member's is null. */
function plainNode({ node, cluster }: Target, id: string | null): AnyRaftNode {
  if (cluster !== null) {
    throw new RaftError(
      'RAFT_INVALID_CONFIGURATION',
      'openCluster decides who votes, and would undo this change: start a process to add it, or exclude one to remove it',
    )
  }
  if (id !== null) requireKnown(node, id, [])
  return node
}

async function changeExclusion(call: Call, method: 'exclude' | 'readmit'): Promise<object> {
  const { node, cluster, fields, options } = call
  if (cluster === null) {
    throw new RaftError(
      'RAFT_INVALID_CONFIGURATION',
      `only openCluster can ${method} a process: give its object to adminHandler, or else remove or add the member`,
    )
  }
  requireKnown(node, fields.id, cluster.health().excluded ?? [])
  await cluster[method](fields.id, options)
  return node.status().configuration
}

/** The library accepts an unknown id as a repeated call, but from an operator it is more often a typo. */
function requireKnown(node: AnyRaftNode, id: string, excluded: readonly string[]): void {
  if (!id) refuse('the field id is missing')
  const ids = [...node.status().configuration.members.map((member) => member.id), ...excluded]
  if (!ids.includes(id)) throw new RequestError(404, `there is no member '${id}': the ids are ${ids.join(', ')}`)
}
