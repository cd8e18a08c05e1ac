// `helios-raft verify`: reads a stopped node's directory or a backup completely, and reports any damage.
import { EXIT, parseArguments } from '../command.js'
import type { Terminal } from '../terminal.js'
import { backupLines, isFile, readBackup } from './backup-file.js'
import { asDamage, findNode, withNode } from './stopped-node.js'
import { type Findings, verifyNode } from './verify-node.js'

export const HELP: string = `Usage: helios-raft verify DIRECTORY|BACKUP [--json]

Checks every log entry, the snapshot and every LevelState of a stopped node, or a whole backup file. It changes nothing.

  --json   report as JSON`

type Report = Findings & { readonly facts: object }

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, { json: 'boolean' }, ['DIRECTORY|BACKUP'])
  const path = operands['DIRECTORY|BACKUP']
  const isBackup = await isFile(path)
  const verifying: Promise<Report> = isBackup
    ? readBackup(path, terminal).then((facts) => ({ lines: backupLines(facts), problems: [], facts }))
    : withNode(await findNode(path), terminal, (node) => verifyNode(node, terminal))
  const { lines, problems, facts } = await verifying.catch(
    (error: unknown): Report => ({ lines: [], problems: [asDamage(error).message], facts: {} }),
  )
  terminal.endStep()
  const isIntact = problems.length === 0
  const verdict = isIntact
    ? [`The ${isBackup ? 'backup' : 'log'} is intact.`]
    : problems.map((problem) => `DAMAGED: ${problem}`)
  if (flags.json === true) await terminal.printJson([{ isIntact, problems, ...facts }])
  else await terminal.print([...lines, ...verdict])
  return isIntact ? EXIT.ok : EXIT.damaged
}
