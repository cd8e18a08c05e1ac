// RAFT and its subcommands, and Redis's BGSAVE and LASTSAVE: managing the cluster from redis-cli.
import type { Administration } from '../admin/administration.js'
import type { NodeView } from '../admin/node-view.js'
import { isReadConsistency, READ_CONSISTENCY_NAMES } from '../config/read-consistency.js'
import { isRaftError } from 'helios-raft'
import { oneField } from '../log/one-line.js'
import { HttpError } from '../admin/http-error.js'
import { type DataLimits, limitsOf, NO_LIMITS } from '../node/data-capacity.js'
import { utf8ByteString } from '../state-machine/bytes.js'
import type { Arguments } from './arguments.js'
import { argument, CommandError, SYNTAX_ERROR, unknownSubcommand, wordAt, wrongArity } from './arguments.js'
import type { CommandSpec, Needs } from './command-spec.js'
import { changeStep } from './consistency-commands.js'
import { raftStatusText } from './info.js'
import { LOADING, raftErrorLine } from './raft-errors.js'
import type { ReplyWriter } from './reply-writer.js'
import type { RespHost, Session } from './session.js'
import { joinRequest, verifySigned, NODES_REQUEST, type RaftRequest, STATUS_REQUEST } from './signed-requests.js'
import type { CallStep, Step } from './step.js'

type Reply = (writer: ReplyWriter) => void

interface Subcommand {
  readonly name: string
  /** Minimum number of arguments, including `RAFT` and the subcommand name. */
  readonly minArguments: number
  readonly maxArguments: number
  readonly usage: string
  readonly help: string
  readonly needs: Needs
  step(args: Arguments, host: RespHost, session: Session): Step
}

const SUBCOMMANDS: readonly Subcommand[] = [
  subcommand(
    'STATUS',
    'read',
    'RAFT STATUS',
    'This node: role, term, indexes, members, what it waits for.',
    (_args, host) => answer((writer) => writer.verbatim(raftStatusText(host))),
  ),
  subcommand(
    'NODES',
    'read',
    'RAFT NODES',
    'The members, one per line, as the leader sees them; without a leader their progress is unknown.',
    (_args, host) => ({
      kind: 'call',
      run: async () => {
        const text = await nodesText(host)
        return (writer) => writer.verbatim(text)
      },
    }),
  ),
  subcommand(
    'ADD',
    'admin',
    'RAFT ADD id host:port [LEARNER]',
    'Adds a node; it catches up before it votes.',
    (args, host) => {
      if (args.length === 5 && wordAt(args, 4) !== 'LEARNER') throw new CommandError(SYNTAX_ERROR)
      const suffrage = args.length === 5 ? 'learner' : 'voter'
      return call(host, (admin) => admin.add({ id: textAt(args, 2), address: textAt(args, 3), suffrage }))
    },
  ),
  subcommand(
    'UPDATE',
    'admin',
    'RAFT UPDATE id host:port',
    'Changes the address of a member that keeps its data.',
    (args, host) => call(host, (admin) => admin.update(textAt(args, 2), textAt(args, 3))),
  ),
  subcommand(
    'REMOVE',
    'admin',
    'RAFT REMOVE id [FORCE]',
    'Removes a member; stop its process afterwards. FORCE: even if too few of the others are reachable.',
    (args, host) => {
      if (args.length === 4 && wordAt(args, 3) !== 'FORCE') throw new CommandError(SYNTAX_ERROR)
      return call(host, (admin) => admin.remove(textAt(args, 2), { force: args.length === 4 }))
    },
  ),
  subcommand('PROMOTE', 'admin', 'RAFT PROMOTE id', 'A learner votes as soon as it has caught up.', (args, host) =>
    call(host, (admin) => admin.promote(textAt(args, 2))),
  ),
  subcommand('DEMOTE', 'admin', 'RAFT DEMOTE id', 'A voter becomes a learner.', (args, host) =>
    call(host, (admin) => admin.demote(textAt(args, 2))),
  ),
  subcommand(
    'TRANSFER',
    'admin',
    'RAFT TRANSFER [id]',
    'Leadership moves to that voter, or to the best one.',
    (args, host) => call(host, (admin) => admin.transfer(args.length === 3 ? textAt(args, 2) : undefined)),
  ),
  subcommand(
    'SNAPSHOT',
    'admin',
    'RAFT SNAPSHOT',
    'Saves the state of this node; answers with its index.',
    (_args, host) =>
      call(
        host,
        (admin) => admin.snapshot(),
        (writer, { lastIncludedIndex }) => writer.integer(lastIncludedIndex),
      ),
  ),
  subcommand(
    'CONSISTENCY',
    'read',
    'RAFT CONSISTENCY [linearizable|lease|local]',
    'Sets how fresh the reads of this connection are; without a level it shows that.',
    consistency,
  ),
  subcommand(
    'CHALLENGE',
    'nothing',
    'RAFT CHALLENGE',
    'For RAFT JOIN, REPORT and ROSTER: a number to sign; nothing where there are no passwords.',
    (_args, { gatekeeper }) => {
      return answer((writer) => writer.string(gatekeeper.challenge() ?? ''))
    },
  ),
  subcommand(
    'JOIN',
    'nothing',
    'RAFT JOIN signature id host:port',
    'What a new node sends: RAFT ADD, signed by the password.',
    (args, host, session) => {
      const spec = { id: textAt(args, 3), address: textAt(args, 4) }
      const signature = textAt(args, 2)
      return {
        kind: 'call',
        run: async (client) => {
          const request = { text: signature, parts: joinRequest(spec).parts, needed: 'admin' } as const
          const verdict = await verifySigned(host, session, request)
          if ('error' in verdict) return (writer) => writer.error(verdict.error)
          const add = call(
            host,
            (admin) => admin.add(spec),
            (writer) => writer.string(verdict.sign(200, Buffer.from('OK'))),
          )
          return add.run(client)
        },
      }
    },
  ),
  subcommand(
    'REPORT',
    'nothing',
    'RAFT REPORT signature',
    'What atlasctl sends: RAFT STATUS, signed by the password. The answer is signed, too.',
    signedText(STATUS_REQUEST, raftStatusText),
  ),
  subcommand(
    'ROSTER',
    'nothing',
    'RAFT ROSTER signature',
    'The same for RAFT NODES.',
    signedText(NODES_REQUEST, nodesText),
  ),
  subcommand('HELP', 'read', 'RAFT HELP', 'Prints this.', () => answer(writeHelp)),
]

export const RAFT_COMMANDS: readonly CommandSpec[] = [
  { name: 'raft', arity: -2, keys: [0, 0, 0], flags: ['admin', 'loading', 'stale'], needs: neededFor, step: raft },
  {
    name: 'bgsave',
    arity: -1,
    keys: [0, 0, 0],
    flags: ['admin', 'noscript', 'no_async_loading'],
    needs: 'admin',
    step: backgroundSave,
  },
  {
    name: 'lastsave',
    arity: 1,
    keys: [0, 0, 0],
    flags: ['loading', 'stale', 'fast'],
    needs: 'read',
    step: (_args, { host }) => answer((writer) => writer.integer(host.admin.lastSaveAt)),
  },
]

/**
 * Returns the permission that a subcommand requires. Unknown subcommands require `read`, so that readers get the
 * "unknown subcommand" error.
 */
function neededFor(subcommand: string): Needs {
  return SUBCOMMANDS.find(({ name }) => name === subcommand)?.needs ?? 'read'
}

function raft(args: Arguments, session: Session): Step {
  const name = wordAt(args, 1)
  const found = SUBCOMMANDS.find((candidate) => candidate.name === name)
  if (found === undefined) throw unknownSubcommand(args, 'RAFT')
  if (args.length < found.minArguments || args.length > found.maxArguments) {
    throw new CommandError(`${wrongArity(`raft|${name.toLowerCase()}`).message}: ${found.usage}`)
  }
  return found.step(args, session.host, session)
}

function consistency(args: Arguments, host: RespHost, session: Session): Step {
  if (args.length === 2) {
    return changeStep((writer) => writer.string(session.readConsistency ?? host.settings.readConsistency))
  }
  const level = textAt(args, 2).toLowerCase()
  if (!isReadConsistency(level)) {
    const shown = utf8ByteString(level.slice(0, 128))
    throw new CommandError(`ERR unknown consistency '${shown}': use ${READ_CONSISTENCY_NAMES}`)
  }
  return changeStep((writer) => {
    session.readConsistency = level
    writer.simple('OK')
  })
}

/** Starts a snapshot and replies immediately, as Redis does. LASTSAVE shows when it has finished. */
function backgroundSave(args: Arguments, { host }: Session): Step {
  if (args.length > 2 || (args.length === 2 && wordAt(args, 1) !== 'SCHEDULE')) throw new CommandError(SYNTAX_ERROR)
  return answer((writer) => {
    if (host.isLoading) return writer.error(LOADING)
    if (host.admin.isSaving) return writer.error('ERR Background save already in progress')
    host.admin.snapshot().catch((error: unknown) => host.report(error))
    writer.simple('Background saving started')
  })
}

/**
 * Defines a subcommand. Its argument counts are derived from the usage string, in which a word in brackets is optional.
 */
function subcommand(name: string, needs: Needs, usage: string, help: string, step: Subcommand['step']): Subcommand {
  const words = usage.split(' ')
  const minArguments = words.filter((word) => !word.startsWith('[')).length
  return { name, minArguments, maxArguments: words.length, usage, help, needs, step }
}

function answer(reply: Reply): Step {
  return { kind: 'answer', reply }
}

/** Creates a step that runs an admin operation. Replies with OK unless a custom `reply` is given. */
function call<T>(
  host: RespHost,
  ask: (admin: Administration) => Promise<T>,
  reply: (writer: ReplyWriter, value: T) => void = (writer) => writer.simple('OK'),
): CallStep {
  return {
    kind: 'call',
    run: async () => {
      if (host.isLoading) return (writer) => writer.error(LOADING)
      try {
        const value = await ask(host.admin)
        return (writer) => reply(writer, value)
      } catch (error) {
        const line = errorLine(error)
        if (line.startsWith('ERR internal')) host.report(error)
        return (writer) => writer.error(line)
      }
    },
  }
}

/**
 * Returns the error line for a failed admin operation. The first word indicates what is known about the outcome; the
 * rest is usually the library's message, which explains what to do.
 */
function errorLine(error: unknown): string {
  if (error instanceof HttpError) {
    return `${error.outcome === 'unknown' ? 'UNKNOWN' : 'ERR'} ${utf8ByteString(error.message)}`
  }
  if (!isRaftError(error)) return raftErrorLine(error)
  if (error.outcome === 'unknown') return raftErrorLine(error)
  switch (error.code) {
    case 'RAFT_CONFIGURATION_PENDING':
      return 'TRYAGAIN membership change in progress'
    case 'RAFT_TRANSFERRING':
      return 'TRYAGAIN leadership transfer in progress'
    case 'RAFT_NO_LEADER':
    case 'RAFT_NOT_MEMBER':
    case 'RAFT_STOPPED':
    case 'RAFT_OVERLOADED':
      return raftErrorLine(error)
    default:
      return `ERR ${utf8ByteString(error.message)}`
  }
}

function writeHelp(writer: ReplyWriter): void {
  const lines = ['RAFT <subcommand> [<arg> ...]. Subcommands are:']
  for (const { usage, help } of SUBCOMMANDS) lines.push(usage.slice('RAFT '.length), `    ${help}`)
  writer.array(lines.length)
  for (const line of lines) writer.simple(line)
}

/** Creates a handler that verifies a signed request and replies with the text and its signature. */
function signedText({ parts }: RaftRequest, textOf: (host: RespHost) => string | Promise<string>): Subcommand['step'] {
  return (args, host, session) => ({
    kind: 'call',
    run: async () => {
      const verdict = await verifySigned(host, session, { text: textAt(args, 2), parts, needed: 'read' })
      if ('error' in verdict) return (writer) => writer.error(verdict.error)
      const text = await textOf(host)
      return (writer) => {
        writer.array(2)
        writer.string(text)
        writer.string(verdict.sign(200, Buffer.from(text)))
      }
    },
  })
}

async function nodesText(host: RespHost): Promise<string> {
  const { nodes } = await host.admin.members()
  const { members, votersOutgoing } = host.status().configuration
  const limits = new Map([...votersOutgoing, ...members].map((member) => [member.id, limitsOf(member)]))
  return nodes.map((node) => nodeLine(node, limits.get(node.id) ?? NO_LIMITS)).join('')
}

function nodeLine(node: NodeView, { allBytes, heapBytes }: DataLimits): string {
  const { id, address, suffrage, change, isLeader, http, resp, matchIndex, replication, lag, lastContactMs } = node
  const fields = {
    id,
    addr: address,
    suffrage,
    change: change ?? '',
    leader: isLeader ? 1 : 0,
    replication: replication ?? '',
    match: matchIndex ?? '',
    lag: lag ?? '',
    last_contact_ms: lastContactMs ?? '',
    resp: resp ?? '',
    http: http ?? '',
    // 0 means no limit, as in INFO.
    maxmemory: Number.isFinite(allBytes) ? allBytes : 0,
    maxmemory_heap: Number.isFinite(heapBytes) ? heapBytes : 0,
  }
  const text = Object.entries(fields).map(([name, value]) => `${name}=${oneField(String(value))}`)
  return `${text.join(' ')}\n`
}

function textAt(args: Arguments, at: number): string {
  return argument(args, at).toString('utf8')
}
