// The status of a stopped or failed node of version 0.1, which tools meet during a rolling upgrade.
import type { RaftStatus } from 'helios-raft'

/** The fields that version 0.1 reports only while a node runs. */
export const MEASUREMENTS = [
  'wallTimeMs',
  'slowestWriteMs',
  'commitMs',
  'connected',
  'standstill',
  'faultTolerance',
  'largeMessagesLostTo',
] as const

export function withoutMeasurements(status: RaftStatus): RaftStatus {
  const copy = { ...status }
  for (const name of MEASUREMENTS) Reflect.deleteProperty(copy, name)
  return copy
}
