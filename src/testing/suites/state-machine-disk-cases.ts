// Conformance cases for the contract in interfaces/state-disk.ts. They pass if the state machine keeps no state on
// disk. They imitate a crash by calling `close`, so they can't detect a missing sync or a commit that isn't atomic.
// state-machine-disks.ts also checks the records stored with each commit (receipts) at every restart.
import { textOf } from '../../base/errors.js'
import type { Arbitrary } from '../base/fast-check.js'
import { inPart } from '../states/snapshot-difference.js'
import { DISK_GUIDE } from './state-machine-disks.js'
import type { StateMachineFixture as Fixture } from './state-machine-fixture.js'
import { concat, type Replica, streamOf } from './state-machine-replica.js'
import { MANUAL, type Rule, rule, type StateMachineCase } from './state-machine-rule.js'
import { BrokenStream, snapshotWhileApplying } from './state-machine-snapshots.js'

type Log = readonly unknown[]

const LAGGING = { ...MANUAL, isLagging: true } as const

const ONLY_COMMIT = 'nothing that apply or restore does survives a crash before commit'
const UP_TO_THE_CALL = 'commit stores the changes up to its call; apply continues meanwhile, for the next commit'
const IN_TRANSACTION = 'a LevelState must keep all of its state in the transaction, not in fields or variables'
const IN_SNAPSHOT = ', and any other part must hold all of its state in its snapshot, and read no other part'
const IN_MEMORY =
  'a part in memory must hold all of its state in its snapshot, and must not read a part with a custom `disk`, which is ahead after a restart'
const STAGED = 'build the restored state next to the old one, starting from nothing, and switch to it in `commit`'

/**
 * `keepAfter`, the index up to which a state may delete its commit records (receipts), advances once per this many
 * commits. On a real node, it advances once per snapshot.
 */
const COMMITS_PER_STEP = 8

export const DISK_COMMIT_CASES: readonly StateMachineCase[] = [
  diskRule({
    name: 'reopening shows the last commit and its receipts',
    contract: 'open returns the state of the last commit, and all receipts after keepAfter; it may follow close',
    input: (fixture) => fixture.fc.record({ ...restartOf(fixture), log: fixture.log(), every: commitGap(fixture) }),
    body: async (fixture, { log, every, next, isSameObject }) => {
      const replica = await fixture.applied(log, { commitEvery: every })
      await replica.commit()
      await replica.restart({ isSameObject })
      const advice = '`commit` must store every change in the given `folder`, and `open` must load all of the state'
      await expectState(fixture, replica, { log, next, when: `after a commit and ${reopening(isSameObject)}`, advice })
      await replica.commit()
      await replica.restart({ isSameObject: !isSameObject })
      await expectState(fixture, replica, { log: [...log, ...next], when: 'after reopening a second time', advice })
    },
  }),
  diskRule({
    name: 'commands that were not committed are gone after reopening',
    contract: ONLY_COMMIT,
    input: (fixture) =>
      fixture.fc.record({
        ...restartOf(fixture),
        next: fixture.longLog(),
        log: fixture.longLog(),
        lost: fixture.log(6),
      }),
    body: async (fixture, { log, lost, next, isSameObject }) => {
      const replica = await committed(fixture, log)
      await replica.applyAll(lost)
      await replica.restart({ isSameObject })
      const when = `after uncommitted commands and ${reopening(isSameObject)}`
      const advice =
        'the node applies those commands again, so `apply` may change only a write buffer or an open transaction, which `close` drops'
      await expectState(fixture, replica, { log, next, when, advice })
    },
  }),
  diskRule({
    name: 'commands applied during a commit see all changes, and are part of the next commit',
    contract: UP_TO_THE_CALL,
    input: (fixture) => fixture.fc.record({ ...restartOf(fixture), log: fixture.longLog(), during: fixture.log() }),
    body: async (fixture, { log, during, next, isSameObject }) => {
      const replica = await fixture.applied(log, MANUAL)
      const twin = await fixture.applied(log, MANUAL)
      const results = await applyDuringCommit(replica, during)
      await withAdvice(
        fixture,
        'keep the changes that `commit` is writing readable until it has finished',
        async () => {
          fixture.expectEqual('the list of results during a commit', results, await twin.applyAll(during))
        },
      )
      const advice = 'when `commit` has finished, discard only the changes that it wrote, not those made since its call'
      const all = [...log, ...during]
      await expectState(fixture, replica, { log: all, next, when: 'after commands during a commit', advice })
      await replica.commit()
      await replica.restart({ isSameObject })
      await expectState(fixture, replica, {
        log: [...all, ...next],
        when: 'after the next commit and reopening',
        advice,
      })
    },
  }),
  diskRule({
    name: 'commands applied during a commit are not part of it',
    contract: UP_TO_THE_CALL,
    input: (fixture) => fixture.fc.record({ ...restartOf(fixture), log: fixture.longLog(), during: fixture.log() }),
    body: async (fixture, { log, during, next, isSameObject }) => {
      const replica = await fixture.applied(log, MANUAL)
      await applyDuringCommit(replica, during)
      await replica.restart({ isSameObject })
      const advice = '`commit` must set its changes aside before its first `await`, or later commands are applied twice'
      await expectState(fixture, replica, { log, next, when: 'after commands during a commit, and reopening', advice })
    },
  }),
  diskRule({
    name: 'receipts up to keepAfter are deleted',
    contract: 'a node commits about ten times a second, and reads all stored receipts at each start',
    maxRuns: 3,
    input: (fixture) => fixture.log(4, 1),
    body: async (fixture, log) => {
      const replica = await fixture.create(MANUAL)
      const baseIndex = replica.lastApplied
      for (let count = 0; count <= 3 * COMMITS_PER_STEP; count++) {
        await replica.apply(log[count % log.length])
        await replica.commit(baseIndex + count - (count % COMMITS_PER_STEP))
      }
      await replica.reopen()
      for (const { owner, expiredCount, keptCount } of replica.instance.disks.expiredReceipts) {
        // Tolerate a state that deletes its obsolete commit records (receipts) only when their cutoff index,
        // `keepAfter`, next advances.
        if (expiredCount < 2 * COMMITS_PER_STEP || keptCount <= expiredCount / 2) continue
        const found = `disk.open${owner} returned ${keptCount} of the ${expiredCount} receipts that were no longer needed`
        throw new Error(`${found}, so they would pile up: in \`commit\`, delete all receipts up to \`keepAfter\``)
      }
    },
  }),
  diskRule({
    name: 'close succeeds after a failed open, and the state can be opened afterwards',
    contract: 'close is also called after a failed open, and open may be called again after close',
    maxRuns: 3,
    input: (fixture) => fixture.log(4),
    body: async (fixture, log) => {
      const replica = await fixture.createClosed(MANUAL)
      const { disks } = replica.instance
      await disks.failToOpen()
      await replica.open()
      await replica.applyAll(log)
      await replica.commit()
      await disks.close()
      await disks.failToOpen()
      await disks.open()
      const advice = 'a failed `open` must change nothing, and the next one must start afresh'
      await expectState(fixture, replica, { log, when: 'after a failed open and a successful one', advice })
    },
  }),
]

export const DISK_SNAPSHOT_CASES: readonly StateMachineCase[] = [
  diskRule({
    name: 'a committed restore replaces the state, including its uncommitted changes',
    contract: 'restore replaces the whole state, and the next commit makes that durable',
    input: arbRestore,
    body: async (fixture, { old, lost, log, next, isSameObject }) => {
      const replica = await committed(fixture, old, LAGGING)
      await replica.applyAll(lost)
      await install(fixture, replica, log)
      const advice = `\`restore\` must drop the uncommitted changes, ${STAGED}`
      await expectState(fixture, replica, { log, when: 'after a restore and a commit', advice })
      await replica.restart({ isSameObject })
      const when = `after a restore, a commit and ${reopening(isSameObject)}`
      await expectState(fixture, replica, { log, next, when, advice: '`commit` must store which state is current' })
    },
  }),
  diskRule({
    name: 'a restore that was not committed is gone after reopening',
    contract: ONLY_COMMIT,
    input: arbRestore,
    body: (fixture, input) => abandonRestore(fixture, input, 'an uncommitted restore', (bytes) => streamOf([bytes])),
  }),
  diskRule({
    name: 'a failed restore leaves the last commit',
    contract: `when restore rejects, the old state is intact; ${ONLY_COMMIT}`,
    input: arbRestore,
    body: (fixture, input) =>
      abandonRestore(fixture, input, 'a failed restore', (bytes) =>
        new BrokenStream(bytes.slice(0, -1), new Error('the stream broke')).chunks(),
      ),
  }),
  diskRule({
    name: 'a snapshot is unaffected by later commands and commits',
    contract: 'snapshot streams the state as of the call; while the chunks are pulled, apply and commit continue',
    input: (fixture) => fixture.fc.record({ log: fixture.longLog(), during: fixture.log() }),
    body: async (fixture, { log, during }) => {
      const replica = await fixture.applied(log, MANUAL)
      const { position } = replica
      const chunks = await snapshotWhileApplying(replica, during, { commitsEach: true })
      const restored = await fixture.create(LAGGING)
      const advice = '`snapshot` must pin a view of the database, such as an iterator, before its first `await`'
      await withAdvice(fixture, advice, () => restored.restore(streamOf(chunks), position))
      await expectState(fixture, restored, { log, when: 'in a snapshot that was read during commits', advice })
    },
  }),
]

function diskRule<Input>(options: Rule<Input>): StateMachineCase {
  const name = `disk, if present: ${options.name}`
  const contract = `${options.contract}. See ${DISK_GUIDE}`
  return rule({ ...options, name, contract, appliesTo: ({ hasDisk }) => hasDisk })
}

function restartOf(fixture: Fixture): { next: Arbitrary<unknown[]>; isSameObject: Arbitrary<boolean> } {
  return { next: fixture.log(4), isSameObject: fixture.fc.boolean() }
}

function commitGap(fixture: Fixture): Arbitrary<number> {
  return fixture.fc.integer({ min: 1, max: 3 })
}

function reopening(isSameObject: boolean): string {
  return isSameObject ? 'reopening the same object' : 'reopening with a new object'
}

interface Restore {
  /** The commands that are committed to disk before the restore. */
  readonly old: Log
  /** The commands that are applied but not committed to disk before the restore. */
  readonly lost: Log
  /** The commands in the snapshot. */
  readonly log: Log
  readonly next: Log
  readonly isSameObject: boolean
}

function arbRestore(fixture: Fixture): Arbitrary<Restore> {
  return fixture.fc.record({ ...restartOf(fixture), old: fixture.log(), lost: fixture.log(4), log: fixture.log() })
}

async function committed(fixture: Fixture, log: Log, options: typeof MANUAL = MANUAL): Promise<Replica> {
  const replica = await fixture.applied(log, options)
  await replica.commit()
  return replica
}

/**
 * Applies commands while a commit is in progress. The first command is applied in the event loop turn in which the
 * commit begins.
 */
async function applyDuringCommit(replica: Replica, commands: Log): Promise<unknown[]> {
  const commit = replica.commit()
  const results = await replica.applyAll(commands)
  await commit
  return results
}

async function install(fixture: Fixture, replica: Replica, log: Log): Promise<void> {
  const { chunks, position } = await fixture.snapshotOf(log)
  await replica.restore(streamOf(chunks), position)
}

/**
 * Restarts a replica after a snapshot restore that was never committed to disk. Checks that none of the abandoned data
 * shows up after the next commit or the next restore.
 */
async function abandonRestore(
  fixture: Fixture,
  { old, lost, log, next, isSameObject }: Restore,
  what: string,
  streamOfBytes: (bytes: Uint8Array) => AsyncIterable<Uint8Array>,
): Promise<void> {
  const replica = await committed(fixture, old, LAGGING)
  await replica.applyAll(lost)
  const { chunks, position } = await fixture.snapshotOf(log)
  // Ignore a rejection here; other cases check when `restore` must reject.
  await replica.restoreUncommitted(streamOfBytes(concat(chunks)), position).catch(() => {})
  await replica.restart({ isSameObject })
  const expected = { advice: `\`restore\` must ${STAGED}`, isLagging: true }
  await expectState(fixture, replica, {
    ...expected,
    log: old,
    next,
    when: `after ${what} and ${reopening(isSameObject)}`,
  })
  await replica.commit()
  await replica.restart({ isSameObject })
  await expectState(fixture, replica, { ...expected, log: [...old, ...next], when: `after ${what} and a later commit` })
  await install(fixture, replica, next)
  await expectState(fixture, replica, {
    ...expected,
    isLagging: false,
    log: next,
    when: `after ${what} and another one`,
  })
}

interface ExpectedState {
  /** The commands whose effects the replica must hold. */
  readonly log: Log
  /** Further commands to apply to the replica, whose results are compared too. */
  readonly next?: Log
  readonly isLagging?: boolean
  readonly when: string
  readonly advice: string
}

/**
 * Compares a replica with a reference replica that only applied the commands. Results are compared before states,
 * because inspecting a state may commit it, and a faulty commit would then affect both replicas.
 */
async function expectState(fixture: Fixture, replica: Replica, expected: ExpectedState): Promise<void> {
  const { log, next = [], isLagging = false, when, advice } = expected
  const twin = await fixture.applied(log, { ...MANUAL, isLagging })
  const results = await twin.applyAll(next)
  const observed = await twin.observe()
  await fixture.release(twin)
  await withAdvice(fixture, advice, async () => {
    fixture.expectEqual(`${when}: the list of results of what followed`, await replica.applyAll(next), results)
    await fixture.expectObserved(when, [await replica.observe(), observed])
  })
}

/** Adds advice to the check's failure. `diskAdvice` is for the author of a `disk`, and is replaced for anyone else. */
async function withAdvice(fixture: Fixture, diskAdvice: string, check: () => Promise<void>): Promise<void> {
  const { hasOwnDisk, isCombined, pathsInMemory } = await fixture.traits()
  const advice = hasOwnDisk ? diskAdvice : IN_TRANSACTION + (isCombined ? IN_SNAPSHOT : '')
  try {
    await check()
  } catch (error) {
    const text = textOf(error)
    const isInMemory = hasOwnDisk && pathsInMemory.some((path) => text.includes(inPart(path, '')))
    throw new Error(`${text}: ${isInMemory ? IN_MEMORY : advice}`, { cause: error })
  }
}
