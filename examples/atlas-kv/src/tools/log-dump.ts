// Prints the entries of a log page by page, at the pace of the consumer.
import type { DumpCommand } from '../config/log-options.js'
import { StartError } from '../config/usage-error.js'
import { entryLine } from './entry-line.js'
import { damageText, entriesOf, withLog } from './log-reader.js'

/**
 * Prints the requested range of entries.
 * @param write - writes whole lines; resolves to false if the reader has gone away, which ends the dump without an
 * error
 * @param warn - receives messages that are not entries
 */
export async function dumpLog(
  { directory, from, to, values }: DumpCommand,
  { write, warn }: { write: (lines: string) => Promise<boolean>; warn: (line: string) => void },
): Promise<void> {
  await withLog(directory, async (open) => {
    const { firstIndex, lastIndex } = open.log
    for (const damage of open.skipped) warn(`skipped damaged entries that the snapshot covers: ${damageText(damage)}`)
    const held = firstIndex > lastIndex ? 'no entries' : `the entries ${firstIndex}..${lastIndex}`
    if ((from ?? firstIndex) > lastIndex || (to ?? lastIndex) < firstIndex) {
      if (from === null && to === null) return warn(`the log holds no entries; the next one is ${firstIndex}`)
      throw new StartError(
        `the log in ${JSON.stringify(open.directory)} holds ${held}, and none in the requested range`,
      )
    }
    const first = Math.max(from ?? firstIndex, firstIndex)
    if (from !== null && first > from) warn(`the log begins at entry ${firstIndex}; a snapshot holds what came before`)
    const range = { first, last: Math.min(to ?? lastIndex, lastIndex) }
    for await (const page of entriesOf(open, range)) {
      if (!(await write(page.map((entry) => `${entryLine(entry, values)}\n`).join('')))) return
    }
  })
}
