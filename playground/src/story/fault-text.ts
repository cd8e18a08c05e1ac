// Describes the faults of the playground and the simulator in plain sentences.
type Fields = Readonly<Record<string, unknown>>

interface FaultText {
  readonly text: string
  readonly tone: 'plain' | 'trouble'
  readonly isMinor: boolean
}

export function faultText(fault: Fields): FaultText | null {
  const { type, node, from, to, nodes, latencyMs } = fault
  const trouble = (text: string): FaultText => ({ text, tone: 'trouble', isMinor: false })
  const detail = (text: string): FaultText => ({ text, tone: 'plain', isMinor: true })
  switch (type) {
    case 'heal':
      return { text: 'All links work again.', tone: 'plain', isMinor: false }
    case 'cut':
      return trouble(`The link from ${from} to ${to} is cut.`)
    case 'partition': {
      const groups = (fault['groups'] as readonly (readonly string[])[]).map((group) => group.join(', '))
      return trouble(`The network is partitioned: ${groups.join(' | ')}.`)
    }
    case 'slow':
      return detail(`Messages to and from ${node} now take ${latencyMs} ms.`)
    case 'slowLink':
      return detail(`Messages between ${(nodes as readonly string[]).join(' and ')} now take ${latencyMs} ms.`)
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
