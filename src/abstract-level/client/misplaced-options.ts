// Refuses or warns of a ReplicatedLevel's options where they would be ignored. Other options are accepted, because
// hooks and packages define their own. So is an option that is in effect anyway, because callers share one object
// between calls.
import { refuse } from '../../base/option-checks.js'
import type { Link } from './link.js'
import { Snapshot } from './snapshot.js'

type Call =
  | 'a read'
  | 'put'
  | 'del'
  | 'batch'
  | 'clear'
  | 'update'
  | 'transact'
  | 'changes'
  | 'snapshot'
  | 'open'
  | 'sublevel'
  | 'new ReplicatedLevel'

type Options = {
  readonly [Name in
    | 'consistency'
    | 'timeoutMs'
    | 'retentionBytes'
    | 'track'
    | 'ttlMs'
    | 'ifUnchanged'
    | 'snapshot'
    | keyof typeof OF_MAPS]?: unknown
}

/** Options of `cluster.map` and of caches, with what replaces them. */
const OF_MAPS = {
  ifVersion: 'use update, transact or ifUnchanged',
  ephemeral: 'use ttlMs, and renew the key',
  ttl: 'use ttlMs',
  prefix: 'use gte and lt, or a sublevel',
}
const OF_DATABASE = 'pass it to new ReplicatedLevel. Several objects with different options can share a name'
const NO_OPTIONS: Options = {}
/** Hides the options that only cause a warning from a check for unknown keys. */
export const IGNORED: Options = { consistency: undefined, timeoutMs: undefined }

/**
 * Checks the options of a call. It runs for every read and write, so it only reads a few properties.
 * @param batch - the options of the whole batch, if `given` is one of its operations
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function checkOptions(call: Call, given: unknown, link: Link, batch: Options = NO_OPTIONS): void {
  if (typeof given !== 'object' || given === null) return
  const { consistency, timeoutMs, retentionBytes, track, ttlMs, ifUnchanged, snapshot } = given as Options
  const { ifVersion, ephemeral, ttl, prefix } = given as Options
  if ((ifVersion ?? ephemeral ?? ttl ?? prefix) !== undefined) {
    for (const [name, advice] of Object.entries(OF_MAPS)) {
      if (differs((given as Record<string, unknown>)[name], false)) warnOnce(name, call, link, advice)
    }
  }
  if (differs(consistency, link.consistency)) warnOnce('consistency', call, link)
  if (differs(timeoutMs, link.timeoutMs)) warnOnce('timeoutMs', call, link)
  if (differs(retentionBytes, link.retentionBytes)) {
    refuseOption('retentionBytes', call, 'pass it to new ReplicatedLevel')
  }
  if (track === true && call !== 'snapshot') refuseOption('track', call, 'pass it to snapshot()')
  if (differs(ttlMs, batch.ttlMs) && call !== 'put' && call !== 'batch' && call !== 'update') {
    refuseOption('ttlMs', call, 'pass it to put, update, batch or a put operation')
  }
  if (call === 'put' || call === 'del' || call === 'batch') {
    // A read snapshot without `track` is accepted, as in classic-level: code written for classic-level can't intend it
    // as a condition.
    if (differs(snapshot, ifUnchanged ?? batch.ifUnchanged) && Snapshot.isTracking(snapshot)) {
      refuseOption('snapshot', call, 'to make the write conditional, pass the snapshot as ifUnchanged')
    }
  } else if (differs(ifUnchanged, snapshot)) {
    refuseOption('ifUnchanged', call, 'pass it to put, del or batch. A read takes the same snapshot as `snapshot`')
  }
}

function differs(given: unknown, inEffect: unknown): boolean {
  return given !== undefined && given !== null && given !== inEffect
}

/** Warns of an ignored option instead of throwing, because existing programs pass these options and work. */
function warnOnce(name: string, call: Call, { warnedOptions }: Link, advice: string = OF_DATABASE): void {
  if (warnedOptions.has(name)) return
  warnedOptions.add(name)
  process.emitWarning(`${name} is not an option of ${call}, and is ignored: ${advice}`, 'HeliosRaftWarning')
}

function refuseOption(name: keyof Options, call: Call, advice: string): never {
  return refuse(`${name} is not an option of ${call}: ${advice}`)
}
