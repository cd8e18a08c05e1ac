// Logs the errors of transport methods that must never throw. The node continues as if a message had been lost, which
// Raft tolerates.
import { textOf } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import type { Destination, Transport } from '../../interfaces/transport.js'
import { reportMistakeOnce, stackOf } from './fallback-logger.js'
import { LogThrottle } from './logger.js'

/** The options of the node that uses a transport. */
export interface TransportOwner {
  readonly id: string
  readonly clock: Clock
  readonly logger: Logger
  readonly transport: Transport
}

const TEXT = 'The transport threw, so a peer was not reached: fix the cause, and check the transport with testTransport'

const throttles = new WeakMap<TransportOwner, LogThrottle>()

/** Sends a message. Never throws. */
export function sendOrLog(owner: TransportOwner, to: Destination, message: Parameters<Transport['send']>[1]): void {
  try {
    owner.transport.send(to, message)
  } catch (error) {
    logTransportError(owner, to.id, error)
  }
}

export type CredentialStatus = ReturnType<NonNullable<Transport['credentialStatus']>>

/** Returns what the transport reports about credentials, if it does. Never throws. */
export function credentialStatusOf(owner: TransportOwner): CredentialStatus | undefined {
  try {
    return owner.transport.credentialStatus?.()
  } catch (error) {
    logTransportError(owner, owner.id, error)
    return undefined
  }
}

/** Logs an error, throttled. A node without a logger shows only its first one. */
export function logTransportError(owner: TransportOwner, peer: string, error: unknown): void {
  const throttle = throttles.getOrInsertComputed(owner, () => new LogThrottle(owner.clock))
  if (!throttle.allows(TEXT)) return
  const fields = { node: owner.id, peer, reason: textOf(error), ...stackOf(error) }
  const isFirst = reportMistakeOnce(owner.logger, fields, TEXT)
  if (!isFirst) owner.logger.warn(fields, TEXT)
}
