// Makes a call on a member: shows its progress, and repeats it while the cluster is busy with another change.
import { setTimeout as sleep } from 'node:timers/promises'
import type { AdminStatus } from '../../admin/protocol.js'
import { ignore } from '../../base/promises.js'
import { progressText } from '../../node/reporting/progress-text.js'
import { monotonicNow } from '../../base/timers.js'
import { hasCode } from '../../base/values.js'
import type { Terminal } from '../terminal.js'
import { Exchange } from './admin-client.js'
import type { Connection } from './connection.js'
import { type Answer, type ClusterSurvey, statusOf, surveyCluster } from './survey.js'

/** Interval between two polls of a call's progress, and between two attempts. */
const POLL_MS = 1_000
/** The calls that the handler lets run as long as they make progress. */
const OPEN_ENDED: readonly string[] = ['members/add', 'members/promote', 'snapshot', 'backup']

export interface MemberCall {
  readonly route: string
  readonly fields: { readonly id?: string; readonly [name: string]: unknown }
  /** Describes the call in progress reports. */
  readonly step: string
  /** @throws CommandError if no member is suitable */
  choose(cluster: ClusterSurvey): Answer
}

/** Resolves with the JSON that the member answers. @throws CommandError */
export async function callMember(connection: Connection, call: MemberCall, terminal: Terminal): Promise<unknown> {
  const endsAt = monotonicNow() + connection.timeoutMs
  for (;;) {
    const member = call.choose(await surveyCluster(connection, terminal))
    try {
      return await exchangeWith(member, { connection, call, terminal }, (exchange) => exchange.json())
    } catch (error) {
      // These codes mean that nothing was done.
      const isBusy = hasCode(error, 'RAFT_CONFIGURATION_PENDING', 'RAFT_TRANSFERRING', 'RAFT_NOT_LEADER')
      // A node gives up on a silent new member after ten election timeouts, which may be less than `--timeout`.
      const isAwaited = call.route === 'members/add' && hasCode(error, 'RAFT_TIMEOUT')
      if (!(isBusy || isAwaited) || monotonicNow() + POLL_MS > endsAt) throw error
      terminal.warn(`trying again: ${(error as Error).message}`)
      await sleep(POLL_MS, undefined, { signal: terminal.signal })
    }
  }
}

/** Sends the call, and polls the member's status for its progress until the response begins. */
export async function exchangeWith<T>(
  { endpoint, status }: Answer,
  { connection, call, terminal }: { connection: Connection; call: Omit<MemberCall, 'choose'>; terminal: Terminal },
  read: (exchange: Exchange) => Promise<T>,
): Promise<T> {
  const { route, fields, step } = call
  const exchange = new Exchange(connection, { endpoint, route, call: { node: status.id, fields } }, terminal.signal)
  const done = new AbortController()
  const { signal } = done
  const poll = async (): Promise<void> => {
    let reported = ''
    for (;;) {
      await sleep(POLL_MS, undefined, { signal })
      const current = await statusOf(connection, endpoint, signal).catch(ignore)
      if (exchange.isAnswered) return
      if (!current) continue
      // A handler that answers will end the call itself if it stalls.
      if (OPEN_ENDED.includes(route)) exchange.extend()
      const progress = progressOf(current, fields.id)
      if (progress !== reported) terminal.warn(`${step}: ${progress}`)
      reported = progress
    }
  }
  terminal.warn(`${step}, on '${status.id}' ...`)
  poll().catch(ignore)
  try {
    return await read(exchange)
  } finally {
    done.abort()
  }
}

function progressOf({ peers, lastIndex, snapshotProgress, explanation }: AdminStatus, id: string | undefined): string {
  const peer = peers.find((each) => each.id === id)
  const snapshot = peer?.snapshotTransfer ?? snapshotProgress
  if (snapshot) return `${snapshot.activity} a snapshot, ${progressText(snapshot)}`
  return explanation ?? (peer ? `it has ${peer.matchIndex} of ${lastIndex} entries` : 'waiting')
}
