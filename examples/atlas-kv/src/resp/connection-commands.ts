// Connection and server commands. They reply immediately and access no keys.
import { globPattern } from '../state-machine/glob.js'
import { DATABASES } from '../state-machine/kv-state.js'
import type { Arguments } from './arguments.js'
import { argument, databaseAt, wrongArity } from './arguments.js'
import { CLIENT_COMMAND } from './client-commands.js'
import type { CommandSpec } from './command-spec.js'
import { requireVersion } from './data-version.js'
import { renderInfo } from './info.js'
import { CLIENTS_BYTES, IDLE_MS } from './limits.js'
import { LOGIN_FLAGS } from './login-commands.js'
import type { ReplyWriter } from './reply-writer.js'
import type { RespHost, Session } from './session.js'
import type { Step } from './step.js'
import { immediateSubcommand, commandOf } from './subcommands.js'

const QUIT: CommandSpec = {
  name: 'quit',
  arity: -1,
  keys: [0, 0, 0],
  flags: LOGIN_FLAGS,
  needs: 'nothing',
  step: (_args, session) => ({
    kind: 'answer',
    isLast: true,
    reply: (writer) => {
      session.isClosing = true
      writer.simple('OK')
    },
  }),
}

export const CONNECTION_COMMANDS: readonly CommandSpec[] = [
  answer('ping', -1, ['fast'], (args) => {
    if (args.length > 2) throw wrongArity('ping')
    return (writer) => (args.length === 2 ? writer.bulk(argument(args, 1)) : writer.simple('PONG'))
  }),
  answer('echo', 2, ['loading', 'stale', 'fast'], (args) => (writer) => writer.bulk(argument(args, 1))),
  answer('select', 2, ['loading', 'stale', 'fast'], (args, session) => {
    // Select the database even if the command is rejected: later commands are meant for it, and must not modify another
    // one.
    session.database = databaseAt(args, 1)
    if (session.database > 0) requireVersion(2, session.host)
    return (writer) => writer.simple('OK')
  }),
  QUIT,
  CLIENT_COMMAND,
  commandOf(
    'config',
    [
      immediateSubcommand(
        {
          name: 'get',
          arity: -3,
          needs: 'admin',
          help: ['<pattern>', 'Return parameters matching the glob-like <pattern> and their values.'],
        },
        config,
      ),
    ],
    ['noscript', 'loading', 'stale'],
  ),
  answer('info', -1, ['loading', 'stale'], (args, session) => {
    const sections = args.slice(1).map((arg) => arg.toString('latin1').toLowerCase())
    return (writer) => writer.verbatim(renderInfo(session.host, sections))
  }),
]

type Reply = (writer: ReplyWriter) => void

function answer(
  name: string,
  arity: number,
  flags: readonly string[],
  parse: (args: Arguments, session: Session) => Reply,
): CommandSpec {
  const step = (args: Arguments, session: Session): Step => ({ kind: 'answer', reply: parse(args, session) })
  return { name, arity, keys: [0, 0, 0], flags, needs: 'read', step }
}

function config(args: Arguments, { host }: Session): Reply {
  const patterns = args.slice(2).map((arg) => globPattern(arg.toString('latin1').toLowerCase()))
  const settings = settingsOf(host).filter(([name]) => patterns.some((pattern) => pattern.matches(name)))
  return (writer) => {
    writer.map(settings.length)
    for (const [name, value] of settings) {
      writer.string(name)
      writer.string(value)
    }
  }
}

/**
 * Returns the Redis settings that clients and redis-benchmark query, with the values that apply to this server. They
 * are read-only.
 */
function settingsOf(host: RespHost): readonly (readonly [string, string])[] {
  return [
    ['appendfsync', 'always'],
    ['appendonly', 'yes'],
    ['databases', String(DATABASES)],
    ['maxclients', String(host.settings.maxClients)],
    ['maxmemory', String(host.room.maxBytes)],
    ['maxmemory-clients', String(CLIENTS_BYTES)],
    ['maxmemory-policy', 'noeviction'],
    ['port', String(host.settings.port)],
    ['proto-max-bulk-len', String(host.settings.commandBytes)],
    ['save', ''],
    ['timeout', String(IDLE_MS / 1000)],
  ]
}
