// Formats a counterexample: one step per line, each followed by the state of the cluster.
import { localActionText } from './action.js'
import type { BrokenInvariant } from './invariants.js'
import { nodeId } from './model.js'
import { messageText, type Packet } from './packet.js'
import type { NodeFacts, Tables } from './tables.js'

/** A step as recorded by the search. */
export interface ScriptStep {
  /** Position of the node. */
  readonly node: number
  readonly code: number
  /** For each node, the id of its interned state after the step. */
  readonly nodes: readonly number[]
  readonly sent: readonly number[]
}

/** The data shown at the top of a printed counterexample. */
interface ScriptHead {
  /** The model's name, and a description of the removed safety guard if there is one. */
  readonly title: string
  /** State ids of the nodes before the first step. */
  readonly first: readonly number[]
}

/** Formats the whole path from the initial state to the violation. */
export function scriptText(
  tables: Tables,
  head: ScriptHead,
  steps: readonly ScriptStep[],
  broken: BrokenInvariant,
): string {
  const clusterLine = (nodes: readonly number[]): string =>
    `     ${nodes.map((node) => nodeLine(tables.nodes[node] as NodeFacts)).join('   ')}`
  const lines = [`# ${head.title}`, clusterLine(head.first)]
  steps.forEach((step, at) => {
    lines.push(`${at + 1}. ${actionText(tables, step)}`)
    for (const packet of step.sent) lines.push(`     sends ${packetText(tables.packets[packet] as Packet)}`)
    lines.push(clusterLine(step.nodes))
  })
  lines.push(`violated: ${broken.invariant}: ${broken.detail}`)
  return lines.join('\n')
}

function actionText(tables: Tables, { node, code }: ScriptStep): string {
  const action = tables.action(code)
  if (action.type === 'local') return localActionText(nodeId(node), action.action)
  const late = action.isLate ? ', after a silence' : ''
  return `${nodeId(action.packet.to)} receives from ${nodeId(action.packet.from)}${late}: ${messageText(action.packet.message)}`
}

function packetText({ to, message }: Packet): string {
  return `to ${nodeId(to)}: ${messageText(message)}`
}

/**
 * Formats a node: role, term, vote, the log with a bar after the committed part, and the durable state if it differs.
 */
function nodeLine({ state, term, terms, commitIndex, durableTerms }: NodeFacts): string {
  const { node, core, disk } = state
  const log = `${terms.slice(0, commitIndex).join(' ')}|${terms.slice(commitIndex).join(' ')}`
  const isDurable = durableTerms.join() === terms.join() && disk.hardState.currentTerm === term
  const onDisk = isDurable ? '' : ` disk ${disk.hardState.currentTerm}:[${durableTerms.join(' ')}]`
  return `${nodeId(node)} ${core.role} term ${term} vote ${core.votedFor ?? '-'} [${log}]${onDisk}`
}
