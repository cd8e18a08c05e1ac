// `helios-raft inspect`: a quick overview of a stopped node's directory.
import { isRaftError } from '../../base/errors.js'
import { EXIT, parseArguments } from '../command.js'
import type { Terminal } from '../terminal.js'
import { statesIn, type StateSummary, stateLine, withState } from './states.js'
import { asDamage, findNode, type StoppedNode, withNode } from './stopped-node.js'
import { hardStateLine, identityLine, markerLines, membersText, type NodeSummary, summaryOf } from './summary.js'

export const HELP: string = `Usage: helios-raft inspect DIRECTORY [--json]

Shows the identity, members, term, log range, snapshot and states on disk of a stopped node, with their sizes. It changes nothing,
and reads little: use verify to look for damage.

  --json   report as JSON`

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, ['json'], ['DIRECTORY'])
  return await withNode(await findNode(operands.DIRECTORY), terminal, async (node) => {
    const summary = await summaryOf(node)
    const { states, isDamaged } = await inspectStates(node, terminal)
    terminal.endStep()
    if (flags.json === true) await terminal.printJson([{ ...summary, states }])
    else await terminal.print([...linesOf(summary), ...states.map(stateLine), ...markerLines(summary)])
    if (!isDamaged && summary.snapshot !== 'damaged' && node.skipped.length === 0) return EXIT.ok
    terminal.warn('this directory is damaged: helios-raft verify says where')
    return EXIT.damaged
  })
}

async function inspectStates(
  node: StoppedNode,
  terminal: Terminal,
): Promise<{ readonly states: readonly StateSummary[]; readonly isDamaged: boolean }> {
  const states: StateSummary[] = []
  for (const state of await statesIn(node.directory)) {
    terminal.begin(`opening the state '${state.name}'`)
    const index = state.isLevel
      ? await withState(node, state.name, async ({ disks }) => disks.index).catch(asDamage)
      : null
    states.push({ ...state, index: isRaftError(index) ? null : index })
  }
  return { states, isDamaged: states.some(({ isLevel, index }) => isLevel && index === null) }
}

function linesOf(summary: NodeSummary): readonly string[] {
  const { directory, store, configuration, log } = summary
  const { firstIndex, lastIndex, lastTerm, commitIndex, sizeBytes } = log
  const range = lastIndex < firstIndex ? `no entries after ${lastIndex}` : `entries ${firstIndex}..${lastIndex}`
  return [
    `${directory}: store ${store}`,
    identityLine(summary),
    hardStateLine(summary),
    `members: ${configuration === null ? 'none' : membersText(configuration)}`,
    `state machine version: ${configuration?.stateVersion ?? 1}`,
    `log: ${range}, last term ${lastTerm}, committed at least up to ${commitIndex}, ${sizeBytes} bytes on disk`,
    `snapshot: ${snapshotText(summary)}`,
  ]
}

function snapshotText({ snapshot }: NodeSummary): string {
  if (snapshot === null || snapshot === 'damaged') return snapshot ?? 'none'
  const { index, term, sizeBytes, omittedStates } = snapshot
  const without = omittedStates.length === 0 ? '' : `, without the states on disk (${omittedStates.join(', ')})`
  return `up to entry ${index} of term ${term}, ${sizeBytes} bytes${without}`
}
