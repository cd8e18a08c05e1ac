// The command line of `helios-raft vote`. This file checks the syntax; `openCluster` checks the values.
import { parseArgs } from 'node:util'
import type { ClusterOptions } from '../../cluster/options.js'
import { textOf } from '../../base/errors.js'
import { optionsOf } from '../flags.js'

export const VOTE_HELP: string = `Usage: helios-raft vote --join HOST:PORT --directory DIR [OPTION...]

Runs a small member that votes but does no work, so that a cluster of two servers continues when one of them fails. Run it on a third
machine, and upgrade it with the servers. If your program has its own states, run the program there instead.

  --join HOST:PORT         the address of a server; may be given several times
  --members ID=HOST:PORT,… instead of --join, to create the cluster with the servers: the same members as they have
  --directory DIR          where it keeps its data; must outlive the process
  --id ID                  its name in the cluster (default: vote)
  --listen HOST:PORT       default: its address in --members, else a free port on the address from which it reaches the server
  --secret-file FILE       holds the secret of the cluster
  --tls-key FILE, --tls-cert FILE, --tls-ca FILE
                           its key, its certificate and the authority, if the servers use tls
  --insecure               if the servers have insecure: true
  --zone NAME              the failure domain of this machine
  --alive-ms MS            if the servers have an aliveMs other than 10000

SIGTERM and Ctrl+C close it cleanly.`

export interface VoteArguments {
  readonly options: ClusterOptions
}

/** The start of `ID:HOST:PORT`, the other spelling of `ID=HOST:PORT`. */
const ID_AND_COLON = /^([^=:[]+):(?=[^=]+:\d+$)/

const FLAGS = [
  'join',
  'members',
  'directory',
  'id',
  'listen',
  'secret-file',
  'tls-key',
  'tls-cert',
  'tls-ca',
  'insecure',
  'zone',
  'alive-ms',
  'help',
] as const

/**
 * Parses the command line of `helios-raft vote`.
 * @param given - the arguments after `vote`
 */
export function voteArgumentsOf(
  given: readonly string[],
): VoteArguments | { readonly help: true } | { readonly problem: string } {
  try {
    const { values } = parseArgs({ args: [...given], options: optionsOf(FLAGS) })
    if (values.help === true) return { help: true }
    const { join, members, directory, id = 'vote', listen, insecure, zone } = values
    if (join === undefined && members === undefined) throw new Error('give --join, the address of a server')
    if (directory === undefined) throw new Error('give --directory: a voter has to store its votes')
    const secret = values['secret-file'] === undefined ? undefined : { file: values['secret-file'] }
    const tls = tlsOf({ key: values['tls-key'], cert: values['tls-cert'], ca: values['tls-ca'] })
    const place = { id, join, members: membersOf(members), listen, zone }
    return { options: { ...place, directory, secret, tls, insecure, aliveMs: msOf(values['alive-ms']) } }
  } catch (error) {
    return { problem: `helios-raft vote: ${textOf(error)}` }
  }
}

function tlsOf({ key, cert, ca }: Record<'key' | 'cert' | 'ca', string | undefined>): ClusterOptions['tls'] {
  if (key === undefined && cert === undefined && ca === undefined) return undefined
  if (key === undefined || cert === undefined || ca === undefined) {
    throw new Error('give all of --tls-key, --tls-cert and --tls-ca, or none')
  }
  return { key: { file: key }, cert: { file: cert }, ca: { file: ca } }
}

function membersOf(list: string | undefined): ClusterOptions['members'] {
  if (list === undefined) return undefined
  const pairs = list.split(',').map((member) => member.trim().replace(ID_AND_COLON, '$1=').split('='))
  const members = Object.fromEntries(pairs) as Record<string, string>
  if (pairs.every((pair) => pair.length === 2) && Object.keys(members).length === pairs.length) return members
  throw new Error(`--members is '${list}': name each once, as in a=10.0.0.1:7100,b=10.0.0.2:7100,vote=10.0.0.3:7100`)
}

function msOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  if (/^\d+$/.test(text)) return Number(text)
  throw new Error(`--alive-ms is '${text}': give a number of milliseconds, such as 10000`)
}
