// `helios-raft transfer-leader`: moves leadership to another voter.
import type { Member } from '../../core/types.js'
import { CommandError, EXIT, parseArguments } from '../command.js'
import type { Terminal } from '../terminal.js'
import { callMember } from './call.js'
import { CONNECTION_FLAGS, CONNECTION_HELP, connectionOf } from './connection.js'
import { type Answer, bestMember, type ClusterSurvey } from './survey.js'

export const HELP: string = `Usage: helios-raft transfer-leader [ID] [FLAG...]

Makes the voter ID the leader. Without an id, the leader chooses. The leader's endpoint must be among the endpoints.

${CONNECTION_HELP}`

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, CONNECTION_FLAGS, ['[ID]'])
  const to = operands['[ID]'] || undefined
  const call = { route: 'transfer-leader', fields: { to }, step: 'transferring leadership', choose: leaderOf }
  const result = (await callMember(await connectionOf(flags), call, terminal)) as { readonly leader: Member | null }
  if (flags.json) await terminal.printJson([result])
  else await terminal.print([`'${result.leader?.id ?? to}' is the leader.`])
  return EXIT.ok
}

function leaderOf(cluster: ClusterSurvey): Answer {
  const best = bestMember(cluster)
  const { role, quorumOk, leader } = best.status
  if (!quorumOk) throw new CommandError("there is no leader: see 'helios-raft status'")
  if (role === 'leader') return best
  throw new CommandError(`'${leader?.id}' is the leader, and only it can transfer leadership: add its endpoint`)
}
