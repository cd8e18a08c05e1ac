// WAIT: blocks until the given number of other voters have this connection's last write on disk, or until the timeout.
// Replies with the number of such voters, which is never an overestimate. This node isn't counted, just as Redis
// doesn't count the master, and neither are learners.
import { isRaftError } from 'helios-raft'
import { MAX_DURATION_MS } from '../config/values.js'
import { parseInteger } from '../state-machine/integer.js'
import { type Arguments, argument, CommandError, integerAt } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import { LOADING, raftErrorLine } from './raft-errors.js'
import type { ReplyWriter } from './reply-writer.js'
import type { Session } from './session.js'
import type { ClientPresence } from './step.js'

/** Timeout for WAIT 0, which waits for no voter, in ms. */
const ASK_MS = 1_000
/** Cap on the requested count, larger than any cluster. */
const MANY = 1_000_000

interface Wanted {
  /** Number of other voters to wait for. */
  readonly count: number
  /** 0 means no timeout. */
  readonly timeoutMs: number
}

export const WAIT_COMMAND: CommandSpec = {
  name: 'wait',
  arity: 3,
  keys: [0, 0, 0],
  flags: ['noscript'],
  needs: 'read',
  step: (args, session) => {
    const wanted = { count: Number(integerAt(args, 1)), timeoutMs: timeoutAt(args, 2) }
    return { kind: 'call', run: (client) => wait(session, wanted, client) }
  },
}

async function wait(
  { host, lastWriteIndex }: Session,
  { count, timeoutMs }: Wanted,
  { ended, closed }: ClientPresence,
): Promise<(writer: ReplyWriter) => void> {
  if (host.isLoading) return (writer) => writer.error(LOADING)
  const own = host.status().suffrage === 'voter' ? 1 : 0
  const others = Math.min(Math.max(0, count), MANY)
  const isEndless = timeoutMs === 0 && others > 0
  host.counters.clientsBlocked += 1
  try {
    // Before the first write, wait for index 1, which counts the voters that have responded: a voter with no entries
    // hasn't.
    const held = await host.replicas(Math.max(1, lastWriteIndex), others + own, {
      timeoutMs: isEndless ? Number.POSITIVE_INFINITY : Math.min(timeoutMs || ASK_MS, MAX_DURATION_MS),
      // A wait without timeout ends when the client half-closes, because nothing else might end it. A client that
      // half-closes during any other wait still gets its reply.
      signal: isEndless ? ended : closed,
    })
    return (writer) => writer.integer(Math.max(0, held - own))
  } catch (error) {
    const line = errorLine(error)
    if (line.startsWith('ERR internal')) host.report(error)
    return (writer) => writer.error(line)
  } finally {
    host.counters.clientsBlocked -= 1
  }
}

function errorLine(error: unknown): string {
  if (isRaftError(error, 'RAFT_ABORTED')) return 'UNBLOCKED the client has closed its side'
  if (isRaftError(error, 'RAFT_OVERLOADED')) return 'BUSY too many clients wait for replicas'
  if (isRaftError(error, 'RAFT_STOPPED')) return 'CLUSTERDOWN this node is shutting down'
  return raftErrorLine(error)
}

/** Parses the timeout argument, with Redis's error texts. */
function timeoutAt(args: Arguments, at: number): number {
  const value = parseInteger(argument(args, at))
  if (value === null) throw new CommandError('ERR timeout is not an integer or out of range')
  if (value < 0) throw new CommandError('ERR timeout is negative')
  return Number(value)
}
