// Parses and validates the atlasctl commands that manage a running cluster: status, doctor, members, transfer-leader
// and snapshot. Does no I/O.
import type { CommandUsage, Flags } from './flags.js'
import { booleanFlag, quote, valueFlag } from './flags.js'
import { LOGIN_FLAGS, type Login } from './login-options.js'
import { OUTPUT_FLAG, type OutputFormat, outputFormatOf } from './output-format.js'
import { UsageError } from './usage-error.js'
import type { Address, Peer } from './values.js'
import { addressOf, splitMember } from './values.js'

interface Asked {
  /** HTTP address of the node to contact. */
  readonly node: Address
  readonly login?: Login | undefined
}

interface StatusCommand extends Asked {
  readonly command: 'status'
  /** RESP address to fall back to if nothing listens at `node`. Set only if no address was given. */
  readonly resp?: Address
  readonly output: OutputFormat
  /** Whether to refresh the status until the process is stopped. */
  readonly watch: boolean
}

/** An admin command for a running cluster. */
export type OperatorCommand =
  | StatusCommand
  | (Asked & {
      readonly command: 'doctor'
      readonly output: OutputFormat
      /** Additional nodes to check, which the cluster may not know about or be able to reach. */
      readonly others?: readonly Address[]
    })
  | (Asked & { readonly command: 'members list'; readonly output: OutputFormat })
  | (Asked & { readonly command: 'snapshot' })
  | (Asked & {
      readonly command: 'members add'
      readonly id: string
      readonly address: string
      readonly suffrage: 'voter' | 'learner'
    })
  | (Asked & { readonly command: 'members update'; readonly id: string; readonly address: string })
  | (Asked & { readonly command: 'members remove'; readonly id: string; readonly force: boolean })
  | (Asked & { readonly command: 'members promote' | 'members demote'; readonly id: string })
  | (Asked & { readonly command: 'transfer-leader'; readonly id: string | null })

const ADDR = valueFlag('addr', 'HOST:PORT', 'HTTP address of any node (default 127.0.0.1:8080)')

export const OPERATOR_COMMANDS = {
  status: {
    usage: 'status           a row for each member and a verdict; exit 1 when something is wrong',
    flags: [
      { ...ADDR, help: 'HTTP or RESP address of any node (default 127.0.0.1:8080, then 127.0.0.1:6379)' },
      ...LOGIN_FLAGS,
      OUTPUT_FLAG,
      booleanFlag('watch', 'every second, until Ctrl+C (default false)'),
    ],
  },
  doctor: {
    usage: 'doctor           what is wrong with the cluster, and what to do about it; exit 1 when something is',
    flags: [
      { ...ADDR, help: `${ADDR.help}; a comma-separated list may include nodes that the cluster cannot reach` },
      ...LOGIN_FLAGS,
      OUTPUT_FLAG,
    ],
  },
  members: {
    usage: 'members list | add ID HOST:PORT | update ID HOST:PORT | remove ID | promote ID | demote ID',
    flags: [
      ADDR,
      ...LOGIN_FLAGS,
      { ...OUTPUT_FLAG, help: `list: ${OUTPUT_FLAG.help}` },
      booleanFlag('learner', 'add: without a vote (default false)'),
      booleanFlag('force', 'remove: even if too few others are reachable (default false)'),
    ],
  },
  'transfer-leader': {
    usage: 'transfer-leader [ID]   to that voter, or to the best one',
    flags: [ADDR, ...LOGIN_FLAGS],
  },
  snapshot: { usage: 'snapshot         takes a snapshot on that node', flags: [ADDR, ...LOGIN_FLAGS] },
} as const satisfies Record<string, CommandUsage>

/**
 * Parses an admin command. Throws UsageError.
 * @param words - the command and its arguments
 */
export function resolveOperatorCommand(
  name: keyof typeof OPERATOR_COMMANDS,
  words: readonly string[],
  flags: Flags,
): OperatorCommand {
  const addr = flags.get('addr') ?? '127.0.0.1:8080'
  const texts = name === 'doctor' ? addr.split(',') : [addr]
  const [node, ...others] = texts.map((text) => addressOf(text, '--addr')) as [Address, ...Address[]]
  const given = words.slice(1)
  switch (name) {
    case 'status':
      take(given, [], 'atlasctl status [--watch]')
      return {
        command: name,
        node,
        output: outputFormatOf(flags),
        watch: flags.get('watch') === 'true',
        ...(flags.has('addr') ? {} : { resp: { host: '127.0.0.1', port: 6379 } }),
      }
    case 'doctor':
      take(given, [], 'atlasctl doctor')
      return {
        command: name,
        node,
        output: outputFormatOf(flags),
        ...(others.length === 0 ? {} : { others }),
      }
    case 'snapshot':
      take(given, [], 'atlasctl snapshot')
      return { command: name, node }
    case 'transfer-leader':
      if (given.length > 0) take(given, ['ID'], 'atlasctl transfer-leader [ID]')
      return { command: name, node, id: given[0] ?? null }
    case 'members':
      return membersCommand(given, flags, node)
  }
}

function membersCommand(given: readonly string[], flags: Flags, node: Address): OperatorCommand {
  const [action, ...rest] = given
  const isLearner = flags.get('learner') === 'true'
  const force = flags.get('force') === 'true'
  if (isLearner && action !== 'add') throw new UsageError('--learner belongs to members add')
  if (flags.has(OUTPUT_FLAG.name) && action !== 'list') throw new UsageError('--output belongs to members list')
  if (force && action !== 'remove') throw new UsageError('--force belongs to members remove')
  switch (action) {
    case 'list':
      take(rest, [], 'atlasctl members list')
      return { command: 'members list', node, output: outputFormatOf(flags) }
    case 'add': {
      const member = memberIn(rest, 'atlasctl members add ID HOST:PORT [--learner]')
      return { command: 'members add', node, ...member, suffrage: isLearner ? 'learner' : 'voter' }
    }
    case 'update':
      return { command: 'members update', node, ...memberIn(rest, 'atlasctl members update ID HOST:PORT') }
    case 'remove': {
      const [id] = take(rest, ['ID'], 'atlasctl members remove ID [--force]')
      return { command: 'members remove', node, id: id ?? '', force }
    }
    case 'promote':
    case 'demote': {
      const [id] = take(rest, ['ID'], `atlasctl members ${action} ID`)
      return { command: `members ${action}`, node, id: id ?? '' }
    }
    default: {
      const seen = action === undefined ? 'members needs an action' : `unknown action ${quote(action)} of members`
      throw new UsageError(`${seen}: list, add, update, remove, promote or demote`)
    }
  }
}

/** Parses `ID HOST:PORT`, or a member in one word, as --raft-peers has it. */
function memberIn(words: readonly string[], usage: string): Peer {
  const member = words.length === 1 ? splitMember(words[0] ?? '') : null
  const parts = member?.address.includes(':') === true ? [member.id, member.address] : words
  const [id = '', address = ''] = take(parts, ['ID', 'HOST:PORT'], usage)
  addressOf(address, 'the address')
  return { id, address }
}

function take(words: readonly string[], names: readonly string[], usage: string): readonly string[] {
  if (words.length === names.length) return words
  const missing = names[words.length]
  const what =
    missing === undefined ? `unexpected argument ${quote(words[names.length] ?? '')}` : `${missing} is missing`
  throw new UsageError(`${what}: ${usage}`)
}
