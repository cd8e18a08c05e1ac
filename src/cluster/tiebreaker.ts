// The tiebreaker that `helios-raft vote` runs: an ordinary member that does no work. It can't apply an application's
// states, and as a member it would block their use, since they wait until all members support them. So it refuses to
// join such a cluster, or leaves it.
import { setTimeout as pause } from 'node:timers/promises'
import type { Configuration } from '../core/types.js'
import { RaftError, textOf } from '../errors.js'
import { combine } from '../index.js'
import type { TransportLocal } from '../interfaces/transport.js'
import { TcpTransport } from '../transports/tcp/index.js'
import { tagsOf } from '../node/rules/member-tags.js'
import { openCluster } from './open.js'
import type { ClusterOptions } from './options.js'
import { TCP_CLASS } from './startup/resolve-options.js'
import { ClusterState } from './state/cluster-state.js'
import type { Cluster } from './types.js'

const POLL_MS = 250
const ALTERNATIVE_HINT =
  "Run the program of the servers here instead, with leadership: 'avoid', and without calling lead or once"

/**
 * Runs until a signal ends the process.
 * @param print - called whenever the health of the cluster changes
 * @throws RaftError RAFT_VERSION if it can't take part in this cluster; the errors of `openCluster`; the node's fatal error
 */
export async function runTiebreaker(options: ClusterOptions, print: (line: string) => void): Promise<never> {
  const end = new AbortController()
  const own = {
    leadership: 'avoid',
    signals: true,
    [TCP_CLASS]: vettingTransport((refusal) => end.abort(refusal)),
  } as const
  const cluster = await openCluster({ ...options, ...own })
  cluster.node.on('fatal', (error) => end.abort(error))
  for (let lastLine = ''; !end.signal.aborted; await pause(POLL_MS)) {
    const { ready, suffrage, configuration } = cluster.node.status()
    if (!ready || suffrage === 'none') continue
    const line = `'${cluster.node.id}' ${suffrage === 'voter' ? 'votes' : 'has no vote now'}. ${cluster.health().text}`
    if (line !== lastLine) print(line)
    lastLine = line
    const states = statesOfAllIn(configuration)
    if (states === undefined) continue
    const outcome = await leave(cluster)
    if (outcome !== null) throw refusalOf(states, outcome)
  }
  await cluster.close()
  throw end.signal.reason
}

/**
 * Returns a transport that vets the cluster before joining. The first response to a join request lists the members, and
 * the node is added only if it receives that response and asks again.
 */
function vettingTransport(onRefusal: (refusal: RaftError) => void): typeof TcpTransport {
  return class extends TcpTransport {
    override start(local: TransportLocal): Promise<void> {
      const receive: TransportLocal['receive'] = (from, message) => {
        const isRedirect = message.type === 'membershipResponse' && message.outcome === 'notLeader'
        const advertised = isRedirect ? message.configuration : null
        const refusal =
          advertised === null || advertised.members.some(({ id }) => id === local.id)
            ? null
            : refusalBeforeJoin(advertised)
        if (refusal === null) local.receive(from, message)
        else onRefusal(refusal)
      }
      // Use a proxy instead of a copy, because the `hello` of `local` changes over time.
      return super.start(new Proxy(local, { get: (_, key) => (key === 'receive' ? receive : Reflect.get(local, key)) }))
    }
  }
}

/** Highest state version of a cluster without application states, in releases that predate member tags. */
const OLDER_VERSION = 2

function refusalBeforeJoin({ members, stateVersion = 1 }: Configuration): RaftError | null {
  const [states] = members.flatMap((member) => tagsOf(member)?.states ?? [])
  if (states !== undefined) return refusalOf(states, 'It has not joined')
  // The versions of all parts are summed, so an older release with one application state has the same version as this
  // release with queues.
  const isOlder = members.every((member) => tagsOf(member) === null)
  if (stateVersion <= (isOlder ? OLDER_VERSION : combine({ cluster: new ClusterState() }).version)) return null
  // An older release doesn't advertise its states, so the message names both possible causes.
  const text = 'This cluster runs a newer release than helios-raft vote, or has states of its own. It has not joined'
  return new RaftError('RAFT_VERSION', `${text}. Use the release of the servers; for states: ${ALTERNATIVE_HINT}`)
}

/**
 * Returns the application's states only once every server has them, because the tiebreaker is needed most during a
 * rolling restart.
 */
function statesOfAllIn({ members }: Configuration): string | undefined {
  const voterTags = members.filter(({ suffrage }) => suffrage === 'voter').map((member) => tagsOf(member))
  const states = voterTags.filter((each) => each?.leadership !== 'avoid').map((each) => each?.states)
  return states.includes(undefined) ? undefined : states[0]
}

/**
 * Tries to leave, and returns the outcome as text. Returns null if the cluster still needs this vote, in which case the
 * process stays.
 */
async function leave(cluster: Cluster): Promise<string | null> {
  try {
    await cluster.close({ leave: true })
    return 'It has left'
  } catch (error) {
    const { role } = cluster.node.status()
    if (role !== 'stopped' && role !== 'failed') return null
    return `It may still be a member (${textOf(error)}): start it once more, and it leaves`
  }
}

function refusalOf(states: string, outcome: string): RaftError {
  const text = `This cluster has states of its own (${states}), which helios-raft vote can't apply`
  return new RaftError('RAFT_VERSION', `${text}. ${outcome}. ${ALTERNATIVE_HINT}`)
}
