// A request in the leader's queue.
import type { NodeId } from '../../core/types.js'
import type { LocalRequest } from '../calls/call.js'
import type { Request } from '../calls/messages.js'

export interface QueuedRequest extends LocalRequest {
  readonly request: Request
  readonly caller: string
  /** The caller's member; null if that is the leader itself. */
  readonly from: NodeId | null
  mayTakeEffect: boolean
  /** Set if the request needs a batch of its own, because one with others was too large. */
  runsAlone: boolean
}

export function queuedRequestOf(request: Request, caller: string, from: NodeId | null): QueuedRequest {
  return { request, caller, from, mayTakeEffect: false, isCancelled: false, runsAlone: false }
}
