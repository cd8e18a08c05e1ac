// CLIENT and its subcommands: information about this connection and the others. Names are validated, so that each
// client stays on one line of CLIENT LIST.
import type { Arguments } from './arguments.js'
import { argument, CommandError, checkedName, SYNTAX_ERROR, wordAt } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import type { ReplyWriter } from './reply-writer.js'
import type { Session } from './session.js'
import { immediateSubcommand, commandOf } from './subcommands.js'

export const CLIENT_COMMAND: CommandSpec = commandOf(
  'client',
  [
    immediateSubcommand(
      { name: 'id', arity: 2, help: ['', 'Return the ID of the current connection.'] },
      (_args, session) => (writer) => writer.integer(session.id),
    ),
    immediateSubcommand(
      { name: 'info', arity: 2, help: ['', 'Return information about the current client connection.'] },
      (_args, session) => (writer) => writer.verbatim(`${clientLine(session)}\n`),
    ),
    immediateSubcommand(
      { name: 'list', arity: -2, needs: 'admin', help: ['', 'Return information about client connections.'] },
      list,
    ),
    immediateSubcommand(
      { name: 'getname', arity: 2, help: ['', 'Return the name of the current connection.'] },
      (_args, session) => (writer) => (session.name === '' ? writer.null() : writer.string(session.name)),
    ),
    immediateSubcommand(
      { name: 'setname', arity: 3, help: ['<name>', 'Assign the name <name> to the current connection.'] },
      setName,
    ),
    immediateSubcommand(
      {
        name: 'setinfo',
        arity: 4,
        help: ['(LIB-NAME|LIB-VER) <value>', 'Set the name or version of the client library.'],
      },
      setInfo,
    ),
  ],
  ['noscript', 'loading', 'stale'],
)

function list(args: Arguments, session: Session): (writer: ReplyWriter) => void {
  if (args.length > 2) throw new CommandError(SYNTAX_ERROR)
  return (writer) => {
    const lines = [...session.host.sessions()].map((other) => `${clientLine(other)}\n`)
    writer.verbatim(lines.join(''))
  }
}

function setName(args: Arguments, session: Session): (writer: ReplyWriter) => void {
  const name = checkedName(argument(args, 2))
  return (writer) => {
    session.name = name
    writer.simple('OK')
  }
}

function setInfo(args: Arguments, session: Session): (writer: ReplyWriter) => void {
  const attribute = wordAt(args, 2)
  const value = argument(args, 3).toString('latin1')
  if (attribute !== 'LIB-NAME' && attribute !== 'LIB-VER') {
    throw new CommandError(`ERR Unrecognized option '${argument(args, 2).toString('latin1')}'`)
  }
  if (!/^[!-~]{0,512}$/.test(value)) {
    throw new CommandError(`ERR ${attribute.toLowerCase()} cannot contain spaces, newlines or special characters.`)
  }
  return (writer) => {
    if (attribute === 'LIB-NAME') session.libraryName = value
    else session.libraryVersion = value
    writer.simple('OK')
  }
}

function clientLine(session: Session): string {
  const age = Math.floor((session.host.now() - session.connectedAt) / 1000)
  return [
    `id=${session.id}`,
    `addr=${session.address}`,
    `laddr=${session.localAddress}`,
    `name=${session.name}`,
    `age=${age}`,
    // Redis uses the `r` flag for clients that have sent READONLY.
    `flags=${session.readConsistency === 'local' ? 'r' : 'N'}`,
    `db=${session.database}`,
    `tot-mem=${session.heldBytes}`,
    `cmd=${session.lastCommand || 'NULL'}`,
    `user=${session.identity?.name ?? 'default'}`,
    `lib-name=${session.libraryName}`,
    `lib-ver=${session.libraryVersion}`,
    `resp=${session.protocol}`,
  ].join(' ')
}
