// Conformance cases that compare a state machine with its previous release. During a deployment both run in one
// cluster, and only the previous release can tell what the rules and the snapshot format of its version were.
import { textOf } from '../../base/errors.js'
import { refuse } from '../../base/option-checks.js'
import { isBytes } from '../../base/values.js'
import { readAll } from '../../node/application/snapshot-chunks.js'
import { type Contrast, type Pair, print } from '../states/difference.js'
import { hasSameBytes, writesDifferenceOf } from '../states/snapshot-difference.js'
import { warnOnce } from '../states/warn-once.js'
import type { Proposal } from './state-machine-proposals.js'
import { type Replica, streamOf } from './state-machine-replica.js'
import { type Fixture, MANUAL, type StateMachineCase } from './state-machine-rule.js'

type Log = readonly unknown[]

/** The commands before and after a snapshot. */
interface Input {
  readonly log: Log
  readonly next: Log
}

const CONTRACT = 'until the version rises, nodes of both releases apply one log and send each other snapshots'
const KEEP_RULE =
  'raise `version` for a new rule, and keep the old one for a lower `context.version`; refuse a new command with `sinceVersion` ' +
  '(if nodes have stopped at a command, follow docs/how-to/recover-when-apply-throws.md instead)'
const KEEP_WRITES =
  "a LevelState's digest covers each write, in order, so the nodes would report a divergence: keep the writes of each command and their order, " +
  'or raise `version`, and keep them for a lower `context.version`'
const WRITE_OLD = '`snapshot({ version })` must write the old format until the version rises'
const READ_OLD = '`restore` must read the old format too'
const KEEP_MIGRATIONS =
  'never add, change or remove the migration of an active version, because a member that replays the log runs it, and one that restores a snapshot does not: raise `version`, and add a migration for that'
/** An entry without a command, such as the one that activates a version. */
const ACTIVATION: Proposal = { decode: null }
const BY_THIS_AND_PREVIOUS: Contrast = (one, other) =>
  `is ${one} if this release applies the log, and ${other} if the previous one does`

export const RELEASE_CASES: readonly StateMachineCase[] = [
  releaseCase('both releases give the same results and digests', async (fixture, { log }, version) => {
    const current = await fixture.create({ ...MANUAL, version })
    const previous = await fixture.create({ ...MANUAL, version, isPrevious: true })
    for (const command of log) {
      const results = [await current.apply(command), await previous.apply(command)] as const
      await withAdvice(`, as in the previous release: ${KEEP_RULE}`, async () => {
        fixture.expectEqual(`at version ${version}, the result of ${print(command)}`, ...results)
      })
    }
    const digests = [await current.digest(), await previous.digest()] as const
    if (digests.includes(undefined)) return
    if (digests[0] !== digests[1]) await expectSameWrites([current, previous], version)
    await withAdvice(`, as in the previous release: ${KEEP_RULE}; keep the old \`digest\` too`, async () => {
      fixture.expectEqual(`at version ${version}, the digest`, ...digests)
    })
  }),
  releaseCase('each release restores the snapshots of the other', async (fixture, { log, next }, version) => {
    // The current release goes first, because the first replica proposes, and only it refuses newer commands.
    for (const isFromPrevious of [false, true]) {
      const source = await fixture.applied(log, { ...MANUAL, version, isPrevious: isFromPrevious })
      const chunks = await source.snapshot()
      const { position } = source
      const results = await source.applyAll(next)
      const target = await fixture.create({ ...MANUAL, version, isPrevious: !isFromPrevious, isLagging: true })
      const [reader, writer] = isFromPrevious ? ['this', 'the previous'] : ['the previous', 'this']
      const what = `${reader} release restored a snapshot that ${writer} release took at version ${version}`
      await withAdvice(`, when ${what}: ${isFromPrevious ? READ_OLD : WRITE_OLD}`, async () => {
        await target.restore(streamOf(chunks), position)
        fixture.expectEqual('the list of later results', await target.applyAll(next), results)
      })
      await fixture.release(source)
      if (isFromPrevious) await expectSameAsReplay(fixture, target, [[...log, ...next], version])
      await fixture.release(target)
    }
  }),
  { name: 'previous, if given: both releases migrate a state of an older version alike', body: compareMigrations },
]

/** Explains different digests of a `LevelState` that holds the same data in both releases. */
async function expectSameWrites([current, previous]: Pair<Replica>, version: number): Promise<void> {
  const bytesOf = async (replica: Replica): Promise<Uint8Array> => await readAll(streamOf(await replica.snapshot()))
  const difference = await writesDifferenceOf([await bytesOf(current), await bytesOf(previous)], BY_THIS_AND_PREVIOUS)
  if (difference !== null) throw new Error(`at version ${version}, ${difference}: ${KEEP_WRITES}`)
}

async function compareMigrations(fixture: Fixture): Promise<void> {
  const previous = await fixture.previousTraits()
  if (previous === null || previous.olderVersions.length === 0) return
  if (!(await fixture.hasMigrations()) && !(await fixture.hasMigrations({ isPrevious: true }))) return
  const { fc } = fixture
  const version = previous.newestVersion
  const from = fc.constantFrom(...previous.olderVersions)
  const input = fc.record({ from, log: fixture.longLog(), next: fixture.log(4, 1) })
  const contract = 'each migration has the same effect on every member, whichever release runs it'
  await fixture.check({ contract, hasUpgrades: false }, input, (each) => expectSameMigration(fixture, each, version))
}

/**
 * Lets both releases cross the activation of `version`, from one state of an older version. Only the previous release
 * applies that version's commands, because this one may have dropped its rules.
 */
async function expectSameMigration(fixture: Fixture, input: Input & { from: number }, version: number): Promise<void> {
  const { from } = input
  // Only this release refuses its newer commands. Another base index gives this replica a log of its own.
  const filter = await fixture.create({ version: from, baseIndex: 1 })
  const accepted = (commands: Log): Log => commands.filter((each) => filter.propose(each).decode !== null)
  const log = accepted(input.log)
  const next = accepted(input.next)
  const upgrade = { from, afterCount: log.length + 1 }
  const previous = await fixture.create({ ...MANUAL, version, upgrade, isPrevious: true })
  // The other cases report a command at which the previous release throws.
  if (await rejects(previous.applyAll(log))) return
  const current = await restoredFrom(fixture, previous)
  await previous.applyProposal(ACTIVATION)
  if (await rejects(previous.applyAll(next))) return
  await current.applyProposal(ACTIVATION)
  await current.applyAll(next)
  const difference = await differenceOf(fixture, [current, await restoredFrom(fixture, previous)])
  if (difference !== null) throw new Error(`after an upgrade from version ${from}, ${difference}: ${KEEP_MIGRATIONS}`)
}

async function rejects(promise: Promise<unknown>): Promise<boolean> {
  const [outcome] = await Promise.allSettled([promise])
  return outcome.status === 'rejected'
}

/** Returns a replica of this release that has restored a snapshot of `source`. */
async function restoredFrom(fixture: Fixture, source: Replica): Promise<Replica> {
  const replica = await fixture.create({ ...MANUAL, version: 1, isLagging: true })
  await replica.restore(streamOf(await source.snapshot()), source.position)
  return replica
}

/** Describes how the state that this release has built (first) differs from that of the previous one; null if it doesn't. */
async function differenceOf(fixture: Fixture, [one, other]: Pair<Replica>): Promise<string | null> {
  const states = [await one.state(), await other.state()] as const
  // The order of the data may depend on the release that wrote it.
  if (isBytes(states[0]) && isBytes(states[1]) && hasSameBytes(states[0], states[1])) return null
  return await fixture.stateDifference(states, BY_THIS_AND_PREVIOUS)
}

/**
 * Compares a replica that restored the previous release's snapshot with one that replays the log. This finds a new
 * rule that shows in no result.
 */
async function expectSameAsReplay(
  fixture: Fixture,
  restored: Replica,
  [log, version]: readonly [Log, number],
): Promise<void> {
  const replayed = await fixture.applied(log, { ...MANUAL, version })
  const difference = await differenceOf(fixture, [replayed, restored])
  if (difference !== null) throw new Error(`at version ${version}, ${difference}: ${KEEP_RULE}; ${READ_OLD}`)
}

/**
 * Lets a previous release that is combined propose the first command, which activates the versions of its parts, as in
 * a running cluster. Returns the log from that command on, which is the first that both releases accept.
 */
async function openedByPrevious(fixture: Fixture, log: Log, version: number): Promise<Log> {
  // Another base index gives this replica a log of its own.
  const filter = await fixture.create({ version: 1, baseIndex: 1 })
  const current = await fixture.create({ version })
  const previous = await fixture.create({ version, isPrevious: true })
  const at = log.findIndex((each) => filter.propose(each).decode !== null && previous.propose(each).decode !== null)
  for (const replica of [filter, current, previous]) await fixture.release(replica)
  return at < 0 ? [] : log.slice(at)
}

/** Returns the position of the first command for which only the previous release throws, or null if there is none. */
async function findFixedCommand(fixture: Fixture, log: Log, version: number): Promise<number | null> {
  const current = await fixture.create({ ...MANUAL, version })
  const previous = await fixture.create({ ...MANUAL, version, isPrevious: true })
  try {
    for (const [at, command] of log.entries()) {
      await current.apply(command)
      if (await rejects(previous.apply(command))) return at
    }
    return null
  } finally {
    for (const replica of [current, previous]) await fixture.release(replica)
  }
}

function releaseCase(
  name: string,
  body: (fixture: Fixture, input: Input, version: number) => Promise<void>,
): StateMachineCase {
  return {
    name: `previous, if given: ${name}`,
    body: async (fixture) => {
      const previous = await fixture.previousTraits()
      if (previous === null) return
      const { newestVersion } = await fixture.traits()
      const version = previous.newestVersion
      if (version > newestVersion) {
        refuse(`\`previous\` has version ${version}, which is newer than ${newestVersion}: swap the two factories`)
      }
      const input = fixture.fc.record({ log: fixture.longLog(), next: fixture.log() })
      const warnings: string[] = []
      const compare = async ({ log: generated, next }: Input): Promise<void> => {
        const log = previous.isCombined ? await openedByPrevious(fixture, generated, version) : generated
        const commands = [...log, ...next]
        const at = await findFixedCommand(fixture, commands, version)
        if (at === null) return await body(fixture, { log, next }, version)
        const problem = `in the previous release, ${previous.method} threw for ${print(commands[at])}, which stops the nodes that still run it`
        // A fix can't use a new version, because the failed entry keeps its own. So this is likely a new command.
        if (version < newestVersion) throw new Error(`${problem}: ${KEEP_RULE}; release a fix without a new version`)
        warnings[0] ??= `${problem}. That is expected if this release fixes it. Otherwise, ${KEEP_RULE}`
        // Start again without the command, which may have changed a part of the state before it threw.
        await compare({ log: log.toSpliced(at, 1), next: next.filter((_, each) => log.length + each !== at) })
      }
      await fixture.check({ contract: CONTRACT, hasUpgrades: false }, input, compare)
      warnOnce(warnings)
    },
  }
}

async function withAdvice(advice: string, check: () => Promise<void>): Promise<void> {
  try {
    await check()
  } catch (error) {
    throw new Error(textOf(error) + advice, { cause: error })
  }
}
