// AUTH, HELLO and RESET, which set a client's identity and protocol version. A password is checked when its command is
// parsed, not when the reply is written, because later commands in the pipeline already need its permissions.
import { DEFAULT_USER } from '../access/credentials.js'
import { parseEndpoint } from '../node/addresses.js'
import type { Arguments } from './arguments.js'
import { argument, CommandError, checkedName, SYNTAX_ERROR, wordAt } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import { changeStep } from './consistency-commands.js'
import { REDIS_VERSION, redisMode } from './info.js'
import type { ReplyWriter } from './reply-writer.js'
import type { Session } from './session.js'
import { errorStep, type Step } from './step.js'

/** Same error texts as Redis. */
const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.'
const NO_PASSWORD =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?'
const HELLO_NEEDS_LOGIN =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time'
const THROTTLED = 'ERR too many wrong passwords from your address: try again in a second'

/** Maximum bytes of an invalid option that are quoted in the error. */
const QUOTED_BYTES = 128

/** Flags of the commands that a client may send before authenticating. */
export const LOGIN_FLAGS: readonly string[] = ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy']

type Reply = (writer: ReplyWriter) => void

export const LOGIN_COMMANDS: readonly CommandSpec[] = [
  spec('auth', -2, (args, session) => {
    if (args.length > 3) throw new CommandError(SYNTAX_ERROR)
    if (args.length === 2 && session.host.access.guest !== null) throw new CommandError(NO_PASSWORD)
    const [name, password] = args.length === 2 ? [DEFAULT_USER, 1] : [nameAt(args, 1), 2]
    return logIn(session, name, argument(args, password), (writer) => writer.simple('OK'))
  }),
  spec('hello', -1, (args, session) => {
    const { protocol, clientName, login } = helloOf(args, session)
    const reply: Reply = (writer) => {
      if (clientName !== null) session.name = clientName
      session.protocol = protocol
      writer.protocol = protocol
      writeHello(writer, session)
    }
    if (login !== null) return logIn(session, nameAt(args, login), argument(args, login + 1), reply)
    if (session.identity === null) throw new CommandError(HELLO_NEEDS_LOGIN)
    return { kind: 'answer', reply }
  }),
  spec('reset', 1, (_args, session) => {
    session.identity = session.host.access.guest
    session.transaction.discard(session)
    session.database = 0
    return changeStep((writer) => {
      session.protocol = 2
      session.name = ''
      session.readConsistency = null
      writer.protocol = 2
      writer.simple('RESET')
    })
  }),
]

function spec(name: string, arity: number, step: CommandSpec['step']): CommandSpec {
  return { name, arity, keys: [0, 0, 0], flags: LOGIN_FLAGS, needs: 'nothing', step }
}

interface Hello {
  readonly protocol: 2 | 3
  /** The new client name, or null to keep the current one. */
  readonly clientName: string | null
  /** Position of the user name, which is followed by the password. Null without AUTH. */
  readonly login: number | null
}

function helloOf(args: Arguments, session: Session): Hello {
  let protocol = session.protocol
  if (args.length > 1) {
    const asked = argument(args, 1).toString('latin1')
    if (!/^-?\d{1,9}$/.test(asked)) throw new CommandError('ERR Protocol version is not an integer or out of range')
    if (asked !== '2' && asked !== '3') throw new CommandError('NOPROTO unsupported protocol version')
    protocol = asked === '3' ? 3 : 2
  }
  let clientName: string | null = null
  let login: number | null = null
  for (let at = 2; at < args.length; at++) {
    const word = wordAt(args, at)
    if (word === 'AUTH' && at + 2 < args.length) {
      login = at + 1
      at += 2
    } else if (word === 'SETNAME' && at + 1 < args.length) {
      at += 1
      clientName = checkedName(argument(args, at))
    } else {
      // Don't echo an option after AUTH: it may be the rest of a password that contains a space.
      const shown = login === null ? argument(args, at).toString('latin1', 0, QUOTED_BYTES) : ''
      throw new CommandError(`ERR Syntax error in HELLO option '${shown}'`)
    }
  }
  return { protocol, clientName, login }
}

function writeHello(writer: ReplyWriter, session: Session): void {
  writer.map(7)
  writer.string('server')
  writer.string('redis')
  writer.string('version')
  writer.string(REDIS_VERSION)
  writer.string('proto')
  writer.integer(session.protocol)
  writer.string('id')
  writer.integer(session.id)
  writer.string('mode')
  writer.string(redisMode(session.host))
  writer.string('role')
  writer.string(session.host.status().role === 'leader' ? 'master' : 'replica')
  writer.string('modules')
  writer.array(0)
}

/**
 * Authenticates the client. A wrong password changes nothing: an authenticated client stays authenticated, as in Redis.
 */
function logIn(session: Session, name: string, password: Buffer, reply: Reply): Step {
  const address = parseEndpoint(session.address).host
  const answer = session.host.access.logIn({ address, name, password })
  if (!('refused' in answer)) {
    session.identity = answer
    return { kind: 'answer', reply }
  }
  const { refused, delay } = answer
  const text = refused === 'wrong' ? WRONG_PASSWORD : THROTTLED
  if (delay === null) return errorStep(text)
  return { kind: 'call', run: () => delay.then(() => (writer) => writer.error(text)) }
}

function nameAt(args: Arguments, at: number): string {
  return argument(args, at).toString('latin1')
}
