// The settings of one run of the `transactions` profile, drawn from its seed, and the coverage that the profile requires.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { ClusterShape } from '../../../../dist/testing/cluster/fault-plan.js'
import type { DiskSpeed } from '../../../../dist/testing/disk/virtual-disk.js'
import { HEALTHY_LINKS, type LinkFaults } from '../../../../dist/testing/world/link-faults.js'
import type { NemesisKind, NemesisSettings } from '../swarm/nemesis-kinds.js'
import type { BankOptions } from './bank.js'

/** The election timeout, in ms. */
export const UNIT_MS = 200

export interface TransactionSettings {
  readonly shape: ClusterShape
  readonly bank: BankOptions
  /** Whether the state machine is a `combine` of two banks, instead of one bank. */
  readonly isCombined: boolean
  readonly links: LinkFaults
  readonly disk: DiskSpeed
  /** Whether the disks report their free space, which then runs short at times. */
  readonly reportsSpace: boolean
  readonly nemesis: NemesisSettings
  /** Duration of the fault phase, in ms. */
  readonly durationMs: number
  /** The mean time between two bursts of calls, in ms. */
  readonly burstIntervalMs: number
  /** The share of the operations that have an idempotency key. */
  readonly keyRatio: number
  /** The member whose state is changed after the fault phase; null if there is none. */
  readonly damaged: 'follower' | 'leader' | null
}

/** Each run has two of these. */
const FAULT_MIXES: readonly (readonly NemesisKind[])[] = [
  ['crash', 'crashLeader', 'crashAtEffect'],
  ['crashLoop', 'crashNewLeader', 'crashAll'],
  ['stop', 'stop', 'transfer'],
  ['isolateLeader', 'partition', 'cut'],
  ['strandLeader', 'deafLeader', 'bridge', 'pauseLeader'],
  ['clog', 'reset', 'pause', 'transfer'],
  ['add', 'remove', 'replace', 'removeLeader', 'readd', 'demote', 'promote'],
  ['partition', 'cut', 'snapshot', 'transfer'],
  ['fullDisk', 'failWrite', 'slowDisk'],
]

export function drawTransactionSettings(random: SimulationRandom): TransactionSettings {
  const apply = random.pick(['none', 'none', 'none', 'none', 'synchronous', 'asynchronous'] as const)
  const latencyMs = UNIT_MS / random.pick([100, 30, 10])
  const writeMs = UNIT_MS / random.pick([200, 40, 15])
  const snapshot = { everyEntries: random.pick([3, 10, 40, 1_000]), trailingEntries: random.pick([0, 0, 5]) }
  const timings = { electionTimeoutMs: UNIT_MS, heartbeatIntervalMs: UNIT_MS / 4, storageStallMs: 2 * UNIT_MS }
  return {
    shape: {
      voters: random.pick([1, 2, 3, 3, 3, 3, 3, 3, 4, 5]),
      options: { ...timings, snapshot, ...(apply === 'none' ? {} : { maxVersion: 1 }) },
    },
    bank: {
      apply,
      idempotencyKeys: {
        ttlMs: random.pick([3_600_000, 3_600_000, 2 * UNIT_MS, 8 * UNIT_MS]),
        maxBytes: random.pick([1_000_000, 1_000_000, 1_000_000, 4_000]),
      },
    },
    isCombined: random.chance(0.25),
    links: {
      ...HEALTHY_LINKS,
      latencyMs: [latencyMs / 10, latencyMs],
      lossRatio: random.pick([0, 0.02, 0.1]),
      duplicateRatio: random.pick([0, 0.2]),
      straggleRatio: random.pick([0, 0, 0.05]),
      straggleMs: UNIT_MS * random.pick([0.5, 4]),
      keepsOrder: random.chance(0.5),
    },
    disk: { readMs: [0.01, 0.1], writeMs: [writeMs / 10, writeMs] },
    reportsSpace: random.chance(0.15),
    nemesis: {
      kinds: [...random.pick(FAULT_MIXES), ...random.pick(FAULT_MIXES)],
      intervalMs: [UNIT_MS / 2, UNIT_MS * random.pick([3, 6])],
      durationMs: [UNIT_MS / 2, UNIT_MS * random.pick([1.5, 4])],
    },
    durationMs: UNIT_MS * random.integer(15, 35),
    burstIntervalMs: UNIT_MS / random.pick([2, 4, 8]),
    keyRatio: random.pick([0, 0.3, 0.3, 0.8]),
    damaged: random.pick([null, null, null, 'follower', 'follower', 'leader'] as const),
  }
}

/** The buckets that also count as `transactions.inFlight.<name>` if they are hit while a call is in flight. */
export const FAULTS_IN_FLIGHT: ReadonlyMap<string, string> = new Map([
  ['fault.partition', 'partition'],
  ['fault.cut', 'cut'],
  ['fault.message.loss', 'lostMessage'],
  ['fault.message.duplicate', 'duplicateMessage'],
  ['fault.damage', 'damage'],
  ['hit.noSpace', 'fullDisk'],
  ['transfer.resolved', 'transfer'],
  ['change.add.resolved', 'add'],
  ['change.remove.resolved', 'remove'],
  ['change.members.resolved', 'members'],
  ['transactions.migration', 'migration'],
])

/** What happens to one member. It counts only if that member has calls in flight, or leads while any member has. */
const MEMBER_FAULTS = ['crash.caller', 'crash.leader', 'stop.caller', 'stop.leader', 'install.caller', 'skip.caller']

/** Coverage buckets that a batch of runs of this profile must hit at least once. */
export const TRANSACTION_BUCKETS: readonly string[] = [
  ...[...FAULTS_IN_FLIGHT.values(), ...MEMBER_FAULTS].map((name) => `inFlight.${name}`),
  ...['returned', 'threw', 'read', 'command', 'keyReused'].map((name) => `answered.${name}`),
  ...['ABORTED', 'TIMEOUT', 'DIVERGED'].flatMap((code) => [`rejected.RAFT_${code}`, `unknown.RAFT_${code}`]),
  ...['NO_SPACE', 'OVERLOADED', 'VERSION'].map((code) => `rejected.RAFT_${code}`),
  ...['keptResult', 'keptError', 'keptElsewhere', 'expired'].map((name) => `key.${name}`),
  ...['skippedBy.damaged', 'skippedBy.healthy', 'noSkip', 'stopped.follower', 'stopped.leader', 'replaced'].map(
    (name) => `damage.${name}`,
  ),
  'combined',
  'newField',
  'rollback',
  'unknown.tookEffect',
  'unknown.hadNoEffect',
  'voidBatch',
].map((name) => `transactions.${name}`)
