// The actions that can happen to one node. Each has a numeric code, so that the paths to millions of states fit in
// memory.
import type { Packet } from './packet.js'

export type LocalAction =
  | 'electionTimeout'
  | 'quorumLost'
  | 'heartbeatDue'
  | 'propose'
  | 'persist'
  | 'crash'
  | 'crashAfterWrite'
  | 'read'
  | 'transfer'
  | 'transferOver'
  | 'change'
  | 'snapshot'
  | 'install'
  | 'found'
  | 'wipe'
  | 'readByLease'
  | 'timePasses'
  | 'putBack'

/** The local actions, in code order. */
const LOCAL_ACTIONS: readonly LocalAction[] = [
  'electionTimeout',
  'quorumLost',
  'heartbeatDue',
  'propose',
  'persist',
  'crash',
  'crashAfterWrite',
  'read',
  'transfer',
  'transferOver',
  'change',
  'snapshot',
  'install',
  'found',
  'wipe',
  'readByLease',
  'timePasses',
  'putBack',
]

/**
 * Maximum number of distinct values of an action's parameter. The parameter is a read id (starting at 1), or the index
 * of a node, of a membership change, or of an earlier disk state to roll back to.
 */
export const PARAMETERS = 16

/** First code of a delivery. Local actions have lower codes. */
export const FIRST_DELIVERY: number = LOCAL_ACTIONS.length * PARAMETERS

/**
 * @param parameter - the read id, the transfer target, or the position of the change or earlier disk; 0 for other
 * actions
 */
export function localCode(action: LocalAction, parameter = 0): number {
  return LOCAL_ACTIONS.indexOf(action) * PARAMETERS + parameter
}

/** Decodes the code of a local action. Returns undefined for a delivery. */
export function localActionOf(code: number): { readonly action: LocalAction; readonly parameter: number } | undefined {
  const action = LOCAL_ACTIONS[Math.floor(code / PARAMETERS)]
  return action === undefined ? undefined : { action, parameter: code % PARAMETERS }
}

export type Action =
  | { readonly type: 'local'; readonly action: LocalAction; readonly parameter: number }
  | {
      readonly type: 'deliver'
      readonly packet: Packet
      /**
       * Whether the packet arrives after a delay, in which the receiver's last contact with its leader expired, or a
       * leader waited a heartbeat interval without a response.
       */
      readonly isLate: boolean
    }

const ACTION_TEXTS: Readonly<Record<LocalAction, string>> = {
  electionTimeout: "'s election timeout is over",
  quorumLost: ' heard no quorum for an election timeout',
  heartbeatDue: "'s heartbeat is due",
  propose: ' takes a command',
  persist: "'s write is durable",
  crash: ' crashes, loses what was not durable, and restarts',
  crashAfterWrite: ' crashes when its write has just become durable, and restarts',
  read: ' is asked to read',
  transfer: ' is asked to hand over',
  transferOver: ' gives up handing over',
  change: ' is asked for other members',
  snapshot: ' takes a snapshot, and compacts its log',
  install: ' continues installing a snapshot',
  found: ' creates the cluster',
  wipe: ' crashes, and its disk is lost with it',
  readByLease: ' is asked to read, and has a lease',
  timePasses: "'s clock, and every other one, advances by half an election timeout",
  putBack: ' crashes, and restarts with an earlier state of its disk',
}

/** Returns a description of the action, starting with the node's name. */
export function localActionText(node: string, action: LocalAction): string {
  return `${node}${ACTION_TEXTS[action]}`
}
