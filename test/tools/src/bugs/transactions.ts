// Seeded bugs in transactions. Each removes one safeguard of src/transactions, or of the node's handling of a skip.
import { ORIGIN } from '../../../../dist/node/application/machine-tree.js'
import { SkipCheck } from '../../../../dist/node/digests/skip-check.js'
import type { RunningHost } from '../../../../dist/node/driver/transaction-host.js'
import { Migrations } from '../../../../dist/state-machines/migrations.js'
import { PlainState } from '../../../../dist/state-machines/plain-state.js'
import type { ProcessWrappers } from '../../../../dist/testing/cluster/process-wrappers.js'
import { Call } from '../../../../dist/transactions/calls/call.js'
import { Caller } from '../../../../dist/transactions/calls/caller.js'
import { Draft } from '../../../../dist/transactions/effects/draft.js'
import { Hash } from '../../../../dist/transactions/effects/hash.js'
import { BatchBuilder } from '../../../../dist/transactions/executor/batch-builder.js'
import { Executor } from '../../../../dist/transactions/executor/executor.js'
import { RemoteCallers } from '../../../../dist/transactions/executor/remote-callers.js'
import { NodeLink } from '../../../../dist/transactions/node-link.js'
import { TransactionState } from '../../../../dist/transactions/state/transaction-state.js'
import { type Patch, patch, patchGetter } from './patches.js'
import type { BugTable, SeededBug } from './seeded-bug.js'

const BATCH_BUGS: BugTable = {
  // The proposal's `ifTerm` also keeps such a batch out of the log, so this removes both safeguards.
  'batch-of-earlier-term-applied': bug('H115', 'a batch is appended, and takes effect, in a later term than its own', [
    patch(TransactionState, 'isCurrent', (isCurrent) => (batch) => isCurrent(batch, batch.term)),
    patchHost((host) => ({ propose: (command) => host.propose(command, undefined as never) })),
  ]),
  'batch-revision-ignored': bug('H136', 'a batch takes effect although the state has changed since it was computed', [
    patch(TransactionState, 'isCurrent', (isCurrent, { record }) => (batch, term) => {
      return isCurrent({ ...batch, revision: record.revision }, term)
    }),
  ]),
  'batch-applied-after-skip': bug('H136', 'a member that has skipped effects applies the batches of one that has not', [
    patch(TransactionState, 'isCurrent', (isCurrent, { record }) => (batch, term) => {
      return isCurrent({ ...batch, skippedAt: record.skippedAt }, term)
    }),
  ]),
  'command-keeps-batch': bug('H136', "a command doesn't void the batch behind it", uncountedChanges('command')),
  'migration-keeps-batch': bug('H136', "a migration doesn't void the batch behind it", uncountedChanges('migration')),
  'draft-lacks-earlier-effects': bug('H76', "a transaction doesn't see the effects of the earlier ones in its batch", [
    patch(Draft, 'accept', () => () => {}),
  ]),
  'replaced-values-unchecked': bug('H74', 'the checksum of effects ignores the values that they replace', [
    patch(Hash, 'addPrimitive', () => () => {}),
  ]),
  'serves-after-skip': bug('H74', 'a member that has skipped effects serves calls until it is outvoted', [
    patchGetter(SkipCheck, 'refused', () => null),
  ]),
}

const CALL_BUGS: BugTable = {
  'duplicate-request-run': bug('H133', 'the leader runs a request again when it arrives twice', [
    patch(RemoteCallers, 'take', (take) => (member, message) => {
      const taken = take(member, message)
      // A message that names an earlier one may have been dropped for its order, which is another safeguard.
      return message.previous === 0 ? message.requests : taken
    }),
  ]),
  'request-taken-out-of-order': bug('H76', 'the leader takes a request although an earlier one has not arrived', [
    patch(RemoteCallers, 'take', (take) => (member, message) => take(member, { ...message, previous: 0 })),
  ]),
  'call-resent-before-batch': bug('H115', "a caller resends its calls in a new term, without that term's first batch", [
    patch(Caller, 'endTurn', (endTurn, caller) => (local) => {
      caller.onTerm(caller.host.term)
      endTurn(local)
    }),
  ]),
  'call-resent-after-snapshot': bug('H135', 'a caller keeps waiting for the outcomes that a snapshot has covered', [
    ignoredGap('snapshot'),
  ]),
  // The node also ends these calls when it begins to refuse new ones, so this removes both safeguards.
  'call-rejected-after-skip': bug(
    'H137',
    'a caller that has skipped an outcome concludes that the call had no effect',
    [ignoredGap('skip'), patchGetter(Call, 'needsAgreement', () => false)],
  ),
  'caller-id-repeats': bug('H66', 'a caller has the same id after a restart, and takes old outcomes for its own', [
    patchHost(() => ({ boot: 1 })),
  ]),
  'sent-call-rejected': bug('H36', 'a call that ends early is rejected although it has been sent to the leader', [
    patchGetter(Call, 'mayTakeEffect', (mayTakeEffect, { local }) => mayTakeEffect && local !== null),
  ]),
  'batched-call-rejected': bug('H36', "a leader's own call that ends early is rejected although it is in a batch", [
    patchGetter(Call, 'mayTakeEffect', (mayTakeEffect, { local }) => mayTakeEffect && local === null),
  ]),
  'rejected-call-stays-queued': bug('H36', 'the leader runs its own call after it has rejected it', [
    patch(Executor, 'addLocal', (addLocal) => (caller, request) => Object.create(addLocal(caller, request))),
  ]),
}

const KEY_BUGS: BugTable = {
  'keys-not-in-snapshot': bug('H51', 'a member that restores a snapshot loses the idempotency keys', [
    patch(TransactionState, 'restore', (restore, replicated) => (stored) => {
      const values = restore(stored)
      replicated.keys.clear()
      return values
    }),
  ]),
  'key-runs-twice-in-batch': bug('H114', 'two calls with one key both run if they share a batch', [
    patch(BatchBuilder, 'add', (add, { added }) => (queued) => {
      const { request } = queued
      const isRepeated = added.some((earlier) => earlier.request.key === request.key)
      return add(isRepeated ? Object.assign(queued, { request: { ...request, key: null } }) : queued)
    }),
  ]),
}

const FIELD_BUGS: BugTable = {
  'initial-values-stay-local': bug('H74', 'a member keeps its own initial value when the log sets a field', [
    patch(TransactionState, 'applyBatch', (applyBatch, { state, fields }) => (batch, context) => {
      const local = Object.entries(state).filter(([name]) => fields.unset.has(name))
      const isApplied = applyBatch(batch, context)
      Object.assign(state, Object.fromEntries(local))
      return isApplied
    }),
  ]),
  'unset-field-hashed': {
    ...bug('H74', 'a comparison covers the fields that the log has not set', []),
    wrappers: hashingUnsetFields(),
  },
  'unset-field-in-snapshot': bug('H74', 'a snapshot holds the fields that the log has not set', [
    patch(PlainState, 'snapshot', (snapshot, plain) => (context) => {
      const { extension } = plain
      Object.assign(plain, { extension: extension && withoutUnsetFields(extension) })
      const chunks = snapshot(context)
      Object.assign(plain, { extension })
      return chunks
    }),
  ]),
}

export const TRANSACTION_BUGS: BugTable = { ...BATCH_BUGS, ...CALL_BUGS, ...KEY_BUGS, ...FIELD_BUGS }

function bug(hazard: string, description: string, patches: readonly Patch[]): SeededBug {
  return { description, hazard, profile: 'transactions', internals: {}, patches }
}

/** Replaces members of what the node offers to the layer. */
function patchHost(replace: (host: RunningHost) => Partial<RunningHost>): Patch {
  return patch(NodeLink, 'start', (start) => (host) => start(Object.assign(Object.create(host), replace(host))))
}

/** Keeps one kind of change from raising the revision. */
function uncountedChanges(kind: 'command' | 'migration'): readonly Patch[] {
  let isMigrating = false
  return [
    patch(Migrations, 'run', (run) => (version) => {
      isMigrating = true
      const hasRun = run(version)
      isMigrating = false
      return hasRun
    }),
    patch(TransactionState, 'onChanged', (onChanged) => () => {
      if (isMigrating !== (kind === 'migration')) onChanged()
    }),
  ]
}

function ignoredGap(ignored: 'snapshot' | 'skip'): Patch {
  return patch(Caller, 'onGap', (onGap) => (cause) => (cause === ignored ? undefined : onGap(cause)))
}

/** The node reads the unset fields from the origin, and a snapshot reads them elsewhere. */
function hashingUnsetFields(): ProcessWrappers {
  return {
    stateMachine(machine) {
      const origin = Reflect.get(machine, ORIGIN) as { transactions?: object }
      if (origin.transactions !== undefined) origin.transactions = withoutUnsetFields(origin.transactions)
      return machine
    },
  }
}

function withoutUnsetFields(transactions: object): object {
  return Object.create(transactions, { unsetFields: { value: new Set() } }) as object
}
