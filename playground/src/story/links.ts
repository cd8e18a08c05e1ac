// Tracks which links are cut after each fault.
import type { NodeId } from 'helios-raft/core'
import type { StepBody } from '../../../dist/testing/trace/format.js'
import type { Cuts } from './moment.js'

export function cutsAfter(cuts: Cuts, { step, fault }: StepBody, nodes: readonly NodeId[]): Cuts {
  if (step !== 'fault') return cuts
  const { type, from, to, groups, replacesCuts } = fault as {
    readonly type: string
    readonly from?: NodeId
    readonly to?: NodeId
    readonly groups?: readonly (readonly NodeId[])[]
    readonly replacesCuts?: boolean
  }
  if (type === 'heal') return new Set()
  if (type === 'cut') return new Set([...cuts, `${from} ${to}`])
  if (type !== 'partition' || groups === undefined) return cuts
  const isTogether = (one: NodeId, other: NodeId): boolean =>
    groups.some((group) => group.includes(one) && group.includes(other))
  const all = nodes.flatMap((one) => nodes.filter((other) => other !== one).map((other) => [one, other] as const))
  const kept = replacesCuts === true ? [] : cuts
  return new Set([...kept, ...all.filter(([one, other]) => !isTogether(one, other)).map((link) => link.join(' '))])
}
