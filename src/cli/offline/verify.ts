// `helios-raft verify`: reads a stopped node's directory or a backup completely, and reports any damage.
import { EXIT, parseArguments } from '../command.js'
import type { Terminal } from '../terminal.js'
import { backupLines, isFile, readBackup } from './backup-file.js'
import { asDamage, findNode, isOpenClusterFolder, withNode } from './stopped-node.js'
import { type Findings, verifyNode } from './verify-node.js'

export const HELP: string = `Usage: helios-raft verify DIRECTORY|BACKUP [--json]

Checks every log entry, the snapshot and every LevelState of a stopped node, or a whole backup file. It changes nothing.

  --json   report as JSON`

const REJOIN_ADVICE =
  "With openCluster, don't change the members: start the process. It sets a damaged folder aside and rejoins, or says why it can't."

type Report = Findings & { readonly facts: object; readonly unchecked?: readonly string[] }

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, ['json'], ['DIRECTORY|BACKUP'])
  const path = operands['DIRECTORY|BACKUP']
  const found = (await isFile(path)) ? null : await findNode(path)
  const verifying: Promise<Report> =
    found === null
      ? readBackup(path, terminal).then((facts) => ({ lines: backupLines(facts), problems: [], facts }))
      : withNode(found, terminal, (node) => verifyNode(node, terminal))
  const {
    lines,
    problems,
    facts,
    unchecked = [],
  } = await verifying.catch((error: unknown): Report => ({ lines: [], problems: [asDamage(error).message], facts: {} }))
  terminal.endStep()
  const isIntact = problems.length === 0
  const verdict = [
    ...problems.map((problem) => `DAMAGED: ${problem}`),
    ...(isIntact ? [`The ${found === null ? 'backup' : 'log'} is intact.`] : []),
    ...unchecked.map(
      (name) => `NOT CHECKED: the state '${name}'. Only a start of its node shows whether it is usable.`,
    ),
    ...(!isIntact && found !== null && isOpenClusterFolder(found) ? [REJOIN_ADVICE] : []),
  ]
  if (flags.json === true) await terminal.printJson([{ isIntact, problems, unchecked, ...facts }])
  else await terminal.print([...lines, ...verdict])
  return isIntact ? EXIT.ok : EXIT.damaged
}
