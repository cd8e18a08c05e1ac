// Refuses a ReplicatedLevel's options where they would be ignored. Other options are accepted, because hooks and
// packages define their own. So is an option that is in effect anyway, because callers share one object between calls.
import { refuse } from '../../base/option-checks.js'
import { HOOK_OPTIONS, type HookOption, isTaken } from './hook-options.js'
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
  readonly [Name in HookOption | 'retentionBytes' | 'track' | 'ttlMs' | 'ifUnchanged' | 'snapshot']?: unknown
}

/** What a call's options depend on, besides the database. */
interface Context {
  /** The options of the whole batch, if one of its operations is checked. */
  readonly batch?: Options
  /** The operations, if the options of their batch are checked. */
  readonly operations?: readonly object[]
  /** Whether the options are passed to a `newsub` or `postopen` hook, which runs too late to see what it takes. */
  readonly hasHook?: boolean
}

const OF_DATABASE = 'pass it to new ReplicatedLevel. Several objects with different options can share a name'
/** What replaces an option of the database, of `cluster.map` or of caches. */
const ADVICE: Readonly<Record<HookOption, string>> = {
  consistency: OF_DATABASE,
  timeoutMs: OF_DATABASE,
  ifVersion: 'use update, transact or ifUnchanged',
  ephemeral: 'use ttlMs, and renew the key',
  ttl: 'use ttlMs',
  prefix: 'use gte and lt, or a sublevel',
}
const WEAKEST_FIRST: readonly unknown[] = ['local', 'lease', 'linearizable']
/** These calls are linearizable, whatever the database's consistency. */
const WRITES: readonly Call[] = ['put', 'del', 'batch', 'clear']
const NO_OPTIONS: Options = {}
const NO_CONTEXT: Context = {}
/** Hides the options that `checkOptions` has accepted from a check for unknown keys. */
export const IN_EFFECT: Options = { consistency: undefined, timeoutMs: undefined }

/**
 * Checks the options of a call. It runs for every read and write, so it only reads a few properties.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function checkOptions(call: Call, given: unknown, link: Link, context: Context = NO_CONTEXT): void {
  if (typeof given !== 'object' || given === null) return
  const { consistency, timeoutMs, retentionBytes, track, ttlMs, ifUnchanged, snapshot } = given as Options
  const { ifVersion, ephemeral, ttl, prefix } = given as Options
  const { batch = NO_OPTIONS } = context
  if ((consistency ?? timeoutMs ?? ifVersion ?? ephemeral ?? ttl ?? prefix) !== undefined) {
    checkHookOptions(call, given, link, context)
  }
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

function checkHookOptions(call: Call, given: Options, link: Link, context: Context): void {
  const { batch = NO_OPTIONS, operations = [given], hasHook = false } = context
  for (const name of HOOK_OPTIONS) {
    // A value that an operation has from its batch was checked with the batch.
    if (!differs(given[name], batch[name]) || isInEffect(name, given[name], call, link)) continue
    if (!hasHook && !operations.some((operation) => isTaken(name, operation))) refuseOption(name, call, ADVICE[name])
  }
}

/** Whether the call does what the option asks for anyway. */
function isInEffect(name: HookOption, value: unknown, call: Call, link: Link): boolean {
  switch (name) {
    case 'consistency': {
      const provided = WRITES.includes(call) ? 'linearizable' : link.consistency
      return WEAKEST_FIRST.includes(value) && WEAKEST_FIRST.indexOf(value) <= WEAKEST_FIRST.indexOf(provided)
    }
    case 'timeoutMs':
      return value === link.timeoutMs
    case 'ttl':
      // Caches spell "no expiry" in each of these ways.
      return value === false || value === 0 || value === Number.POSITIVE_INFINITY
    case 'prefix':
      return value === false || value === ''
    case 'ifVersion':
    case 'ephemeral':
      return value === false
  }
}

function differs(given: unknown, inEffect: unknown): boolean {
  return given !== undefined && given !== null && given !== inEffect
}

function refuseOption(name: keyof Options, call: Call, advice: string): never {
  return refuse(`${name} is not an option of ${call}: ${advice}`)
}
