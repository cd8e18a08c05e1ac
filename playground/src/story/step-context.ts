// What the narration knows about a step, and the helpers that its sentences share.
import type { NodeId } from 'helios-raft/core'
import type { StateView, StepBody } from '../../../dist/testing/trace/format.js'
import type { Cuts, Moment, NodeView, Narration, Tone } from './moment.js'

export interface StepContext {
  readonly id: NodeId | 'world'
  readonly atMs: number
  readonly body: StepBody
  /** The first step of the moment: the event of which this step is a consequence, or the step itself. */
  readonly cause: StepBody
  /** The node's state before the step. */
  readonly before: NodeView
  /** The state of all nodes after the step. */
  readonly nodes: ReadonlyMap<NodeId, NodeView>
  /** The links that are cut after the step. */
  readonly cuts: Cuts
  readonly committedBefore: Moment['committed']
  readonly committed: Moment['committed']
  /** Whether a rule is switched off, in which case the narration omits Raft's guarantees. */
  readonly hasBug: boolean
  /** Whether the playground simulated the run, and not the library's simulator. */
  readonly isFromPlayground: boolean
}

/** Returns what the page says about a step; null for a step that only interests experts. */
export type StepDescriber = (context: StepContext) => Narration | readonly Narration[] | null

export type Fields = Readonly<Record<string, unknown>>

export const major = (tone: Tone, text: string): Narration => ({ text, tone, isMinor: false })
export const detail = (tone: Tone, text: string): Narration => ({ text, tone, isMinor: true })
export const stateOf = (body: StepBody): StateView | null => (body['state'] as StateView | null | undefined) ?? null
export const number = (body: StepBody, field: string): number => Number(body[field])

/** Formats names as `n1, n2 and n3`. */
export function list(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? 'nobody') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
