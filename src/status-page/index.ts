// helios-raft/status-page: a page that shows a cluster to people, for any HTTP server.
import { systemClock } from '../node/platform/system-clock.js'
import { checkFunction, checkGivenKeys, checkMethods, checkMs, checkObject, isOptions } from '../option-checks.js'
import { PageHandler, type PageRequest, type PageResponse } from './handler.js'
import { type MembersToAsk, Inquiry, type Others } from './inquiry.js'
import { type PageNode, Recorder } from './recorder.js'
import type { PageQueue } from './view/queues.js'

export type { MembersToAsk, Others, PageNode, PageQueue, PageRequest, PageResponse }

/** What `openCluster` returns. Given that in place of its node, the page shows the queues, too. */
export interface PageCluster {
  /** The node of this process. */
  readonly node: PageNode
  /** Called for each page that is made. */
  queues(): readonly PageQueue[]
}

/** Options of `statusPage`. */
export interface StatusPageOptions {
  /**
   * Gives the statuses of the other members, or promises of them, in any order; what rejects or comes too late is left out.
   * @defaultValue the page shows what this node knows, and says so
   */
  others?: Others | undefined
  /** How long to wait for the others, ms. @defaultValue 1000 */
  timeoutMs?: number | undefined
}

const TIMEOUT_MS = 1_000
/** Pages of one node share what was recorded: a page that is made anew for each request must not add listeners each time. */
const recorders = new WeakMap<PageNode, Recorder>()

/**
 * Makes a page of the cluster, with a verdict in words: a handler for node:http, express and whatever else has their requests and
 * responses, at any path. It answers each GET that it is given: with the page, or with the status of this node as JSON where that is what
 * the request accepts. It asks for no password: whoever reaches it sees ids, addresses and metadata of the members.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function statusPage(
  source: PageNode | PageCluster,
  options: StatusPageOptions = {},
): (request: PageRequest, response: PageResponse) => Promise<void> {
  const cluster = isOptions(source) && 'queues' in source ? source : null
  const node = cluster?.node ?? (source as PageNode)
  checkMethods('the first argument of statusPage', node, ['status', 'on'])
  checkObject('the second argument of statusPage', options, '{ others, timeoutMs }')
  checkGivenKeys(options, ['others', 'timeoutMs'], 'option of statusPage')
  const { others, timeoutMs = TIMEOUT_MS } = options
  if (others !== undefined) checkFunction('others', others, 'a function that gives the statuses of the other members')
  const inquiry = others === undefined ? null : new Inquiry(others, checkMs('timeoutMs', timeoutMs))
  let recorder = recorders.get(node)
  if (recorder === undefined) recorders.set(node, (recorder = new Recorder(node, systemClock)))
  const handler = new PageHandler({
    node,
    recorder,
    inquiry,
    clock: systemClock,
    queues: () => cluster?.queues() ?? [],
  })
  return (request, response) => handler.answer(request, response)
}
