// `helios-raft snapshot`: makes a member take a snapshot, and perhaps discard the log before it.
import { EXIT, parseArguments } from '../command.js'
import type { Terminal } from '../terminal.js'
import { callMember, type MemberCall } from './call.js'
import { CONNECTION_FLAGS, CONNECTION_HELP, connectionOf } from './connection.js'
import { bestMember, chosenMember } from './survey.js'

export const HELP: string = `Usage: helios-raft snapshot [--member ID] [--compact] [FLAG...]

Makes one member take a snapshot, which stays in its own directory. For a file, use backup.
--timeout limits only a stall.

  --member ID         which member (default: the leader); required while the members' states differ
  --compact           discard every entry that the snapshot covers; a member that lacks some then gets the snapshot
${CONNECTION_HELP}`

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags } = parseArguments(args, [...CONNECTION_FLAGS, 'member', 'compact'], [])
  const call: MemberCall = {
    route: 'snapshot',
    fields: { compact: flags.compact },
    step: 'taking a snapshot',
    choose: (cluster) => chosenMember(cluster, flags.member) ?? bestMember(cluster),
  }
  const result = (await callMember(await connectionOf(flags), call, terminal)) as Readonly<Record<string, string>>
  const { id, index, firstIndex } = result
  if (flags.json) await terminal.printJson([result])
  else await terminal.print([`'${id}' has a snapshot up to entry ${index}. Its log begins at entry ${firstIndex}.`])
  return EXIT.ok
}
