// `helios-raft dump`: prints the entries of a log page by page, at the pace of the consumer.
import { damageText } from '../../node/failures/failures.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { entryJson, entryLine } from './entry-text.js'
import { entriesOf, findNode, withNode } from './stopped-node.js'

export const HELP: string = `Usage: helios-raft dump DIRECTORY [OPTION...]

Prints one line for each log entry of a stopped node: index, term, type, time, size and content. The last entries may be
uncommitted. For a batch of transactions, it counts the calls of each. It changes nothing.

  --from INDEX   the first entry (default: the oldest)
  --to INDEX     the last entry (default: the newest)
  --values       print the commands too, which hold your users' data; for a batch, each call's outcome and effects
  --json         print one JSON object per line; with --values, data is the payload in base64, and command a batch`

const FLAGS = ['from', 'to', 'values', 'json'] as const

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, FLAGS, ['DIRECTORY'])
  const { values = false, json = false } = flags
  const from = indexOf('from', flags.from)
  const to = indexOf('to', flags.to)
  if (from !== null && to !== null && from > to) {
    throw new UsageError(`--from ${from} is greater than --to ${to}: swap them`)
  }
  await withNode(await findNode(operands.DIRECTORY), terminal, async (node) => {
    const { firstIndex, lastIndex } = node.log
    for (const damage of node.skipped) {
      terminal.warn(`skipped damaged entries that the snapshot covers: ${damageText(damage)}`)
    }
    const held = firstIndex > lastIndex ? 'no entries' : `the entries ${firstIndex}..${lastIndex}`
    const first = Math.max(from ?? firstIndex, firstIndex)
    const last = Math.min(to ?? lastIndex, lastIndex)
    if (first > last) {
      if (from === null && to === null) return terminal.warn(`the log holds no entries; the next one is ${firstIndex}`)
      throw new CommandError(`the log in '${node.directory}' holds ${held}, and none in the requested range`)
    }
    if (from !== null && first > from) {
      terminal.warn(`the log begins at entry ${firstIndex}; a snapshot holds what came before`)
    }
    if (terminal.isInteractive) terminal.endStep()
    else terminal.begin('printing the log', { unit: 'entries', total: last - first + 1 })
    for await (const page of entriesOf(node, { first, last })) {
      const isRead = json
        ? await terminal.printJson(page.map((entry) => entryJson(entry, values)))
        : await terminal.print(page.map((entry) => entryLine(entry, values)))
      if (!isRead) return
      terminal.advance(page.length)
    }
  })
  return EXIT.ok
}

function indexOf(flag: string, text: string | undefined): number | null {
  if (text === undefined) return null
  const index = /^\d+$/.test(text) ? Number(text) : 0
  if (index >= 1 && Number.isSafeInteger(index)) return index
  throw new UsageError(`--${flag} is '${text}', but the index of an entry is needed, 1 or more`)
}
