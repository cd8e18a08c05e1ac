// Describes the faults of the playground and the simulator in plain sentences.
import type { Cuts, Narration } from './moment.js'
import { detail as minor, type Fields, major } from './step-context.js'

/** @param cuts - the links that are cut after the fault */
export function faultText(fault: Fields, cuts: Cuts): Narration | null {
  const { type, node, from, to, nodes, latencyMs } = fault
  const trouble = (text: string): Narration => major('trouble', text)
  const detail = (text: string): Narration => minor('plain', text)
  switch (type) {
    case 'heal':
      return major('plain', 'All links work again.')
    case 'cut':
      return trouble(`The link from ${from} to ${to} is cut.`)
    case 'partition':
      return trouble(partitionText(fault['groups'] as readonly (readonly string[])[], cuts))
    case 'slow':
      return major('plain', `Messages to and from ${node} now take ${latencyMs} ms.`)
    case 'slowLink':
      return major('plain', `Messages between ${(nodes as readonly string[]).join(' and ')} now take ${latencyMs} ms.`)
    case 'clog':
      return trouble(`Messages from ${from} to ${to} are held back for a while.`)
    case 'slowLine':
      return trouble(`The network link of ${node} is slow for a while.`)
    case 'slowDisk':
      return detail(`The disk of ${node} changes speed.`)
    case 'fullDisk':
      return trouble(`The disk of ${node} is full.`)
    case 'narrowPort':
      return trouble(`Large messages to and from ${node} are dropped.`)
    case 'hangDisk':
      return trouble(`The disk of ${node} hangs.`)
    case 'rotDisk':
      return trouble(`The disk of ${node} corrupts an entry.`)
    case 'wipe':
      return trouble(`The disk of ${node} is wiped.`)
    case 'copyDisk':
      return detail(`The disk of ${node} is copied.`)
    case 'putBack':
      return trouble(`The disk of ${node} is rolled back to its copy.`)
    case 'link':
      return detail('The network’s delay and loss rate change.')
    default:
      return null
  }
}

function partitionText(groups: readonly (readonly string[])[], cuts: Cuts): string {
  const text = `The network is partitioned: ${groups.map((group) => group.join(', ')).join(' | ')}.`
  const hasCutWithin = groups.some((group) => group.some((from) => group.some((to) => cuts.has(`${from} ${to}`))))
  return hasCutWithin ? `${text} Earlier cuts remain.` : text
}
