// Conformance cases for the optional members of StateMachine: `beforePropose`, `digest` and `version`. They pass if the
// state machine lacks the member. All other cases use these members too, and compare digests along with states.
import { isDeepStrictEqual } from 'node:util'
import { textOf } from '../../base/errors.js'
import { MAX_DIGEST_LENGTH } from '../../node/digests/state-summary.js'
import { kindOf } from '../../base/values.js'
import { type Contrast, type Pair, print } from '../states/difference.js'
import {
  differOnlyInRecords,
  hasSameBytes,
  inPart,
  snapshotDifferenceOf,
  splitSnapshot,
} from '../states/snapshot-difference.js'
import { warnOnce } from '../states/warn-once.js'
import { concat, type Replica } from './state-machine-replica.js'
import { type Fixture, rule, type StateMachineCase } from './state-machine-rule.js'

const IN_TWO_STATES: Contrast = (one, other) => `is ${one} in one and ${other} in the other`

export const HOOK_CASES: readonly StateMachineCase[] = [
  rule({
    name: 'beforePropose, if present: it changes nothing',
    contract:
      'beforePropose, which calls the validate of a LevelState, runs only on the node that proposes the command',
    appliesTo: ({ hasBeforePropose }) => hasBeforePropose,
    input: (fixture) => fixture.longLog(),
    body: async (fixture, log) => {
      // The first replica to apply a log is the one that proposes it.
      await expectUnaffected(fixture, 'on the node that proposed the commands', [await fixture.applied(log), log])
    },
  }),
  rule({
    name: 'beforePropose, if present: apply takes the commands that it accepted at an earlier state or version',
    contract: 'concurrent commands all pass beforePropose before the first is applied, and an upgrade may come between',
    appliesTo: ({ hasBeforePropose }) => hasBeforePropose,
    input: (fixture) => fixture.fc.record({ log: fixture.longLog(), concurrent: fixture.log() }),
    body: async (fixture, { log, concurrent }) => {
      const replica = await fixture.applied(log)
      for (const proposal of concurrent.map((command) => replica.propose(command))) {
        await replica.applyProposal(proposal).catch(async (error: unknown) => {
          // If the commands also fail one at a time, concurrency isn't the cause, and the advice would mislead.
          await fixture.applied([...log, ...concurrent])
          const advice =
            'It was accepted before the commands ahead of it were applied, so check it again when you apply it'
          throw new Error(`${textOf(error)}. ${advice}`, { cause: error })
        })
      }
    },
  }),
  rule({
    name: 'digest, if present: it returns a short string and changes nothing',
    contract: `a node ignores a digest that isn't a string of at most ${MAX_DIGEST_LENGTH} characters, and not every node takes each digest`,
    appliesTo: ({ pathsWithDigest }) => pathsWithDigest.length > 0,
    input: (fixture) => fixture.log(),
    body: async (fixture, log) => {
      await fixture.release(await fixture.applied(log))
      const replica = await fixture.create()
      expectDigest(await replica.digest())
      for (const command of log) {
        await replica.apply(command)
        expectDigest(await replica.digest())
      }
      await expectUnaffected(fixture, 'after a digest was taken after each command', [replica, log])
    },
  }),
]

/** Cases that only warn, because a correct state machine may give the same signs. */
export const COVERAGE_CASES: readonly StateMachineCase[] = [
  { name: 'digest, if present: a warning if different states have the same one', body: warnOfWeakDigest },
  { name: 'version, if present: a warning if the newest is not reached, or changes nothing', body: warnOfIdleVersion },
]

/** Throws unless a replica has the same state as those that only applied the log. */
export async function expectUnaffected(
  fixture: Fixture,
  what: string,
  [replica, log]: readonly [Replica, readonly unknown[]],
): Promise<void> {
  const one = await fixture.applied(log)
  const other = await fixture.applied(log)
  const expected = await one.state()
  // Skip a state machine that isn't deterministic: other cases report that with a more precise message.
  if (!isDeepStrictEqual(expected, await other.state())) return
  const difference = await fixture.stateDifference([await replica.state(), expected])
  if (difference !== null) throw new Error(`${what}: ${difference}`)
}

function expectDigest(digest: unknown): void {
  if (typeof digest !== 'string') throw new Error(`digest returned ${kindOf(digest)}: return a string`)
  if (digest.length > MAX_DIGEST_LENGTH) throw new Error(`digest returned ${digest.length} characters: return a hash`)
}

async function warnOfWeakDigest(fixture: Fixture): Promise<void> {
  const { pathsWithDigest } = await fixture.traits()
  if (pathsWithDigest.length === 0) return
  /** A snapshot for each digest. The key includes the index and version, because nodes compare digests only there. */
  const snapshots = new Map<string, Uint8Array>()
  const warnings: string[] = []
  let maxLength = Number.POSITIVE_INFINITY
  await fixture.check({ contract: 'digest and snapshot read the state' }, fixture.log(6), async (log) => {
    const replica = await fixture.create()
    for (const [at, command] of log.entries()) {
      // Once there is a finding, look only for one after fewer commands, which has a smaller state.
      if (at >= maxLength) return
      await replica.apply(command)
      const digest = await replica.digest()
      const bytes = concat(await replica.snapshot())
      const key = `${at} ${replica.position.version} ${String(digest)}`
      const difference = await missedDifference([snapshots.get(key) ?? bytes, bytes], pathsWithDigest)
      snapshots.set(key, bytes)
      if (difference === null) continue
      maxLength = at
      warnings[0] = `two different states have the digest ${print(digest)}, so nodes would miss such a divergence: ${difference}. Include that in \`digest\``
    }
  })
  warnOnce(warnings)
}

/** Describes how the parts with these paths differ, apart from the order of their data. Null if they don't. */
async function missedDifference(snapshots: Pair<Uint8Array>, paths: readonly string[]): Promise<string | null> {
  const parts = await splitSnapshot(snapshots[0])
  const others = await splitSnapshot(snapshots[1])
  for (const path of paths) {
    const one = parts.get(path)?.bytes
    const other = others.get(path)?.bytes
    if (one === undefined || other === undefined || hasSameBytes(one, other)) continue
    // Nodes compare the records of transactions by themselves, and `digest` can't read them.
    if (await differOnlyInRecords([one, other])) continue
    return inPart(path, (await snapshotDifferenceOf('the snapshot', [one, other], IN_TWO_STATES)) ?? '')
  }
  return null
}

async function warnOfIdleVersion(fixture: Fixture): Promise<void> {
  const { newestVersion, olderVersions, isCombined } = await fixture.traits()
  const [version] = olderVersions
  if (version === undefined) return
  const found = { isReached: false, differs: false }
  await fixture.check({ contract: 'apply keeps the rules of older versions' }, fixture.longLog(), async (log) => {
    if (found.isReached && found.differs) return
    const older = await fixture.create({ version })
    const newer = await fixture.create({ version: newestVersion })
    if (!isDeepStrictEqual(await behaviourOf(older, log), await behaviourOf(newer, log))) found.differs = true
    found.isReached ||= newer.position.version === newestVersion
  })
  const newest = isCombined ? 'the newest version of a part' : `version ${newestVersion}`
  if (!found.isReached) {
    warnOnce([
      `${newest} may be untested, because \`wantedVersion\` stayed below it: generate the commands that raise it`,
    ])
  } else if (!found.differs) {
    const advice =
      'if a rule changed, keep the old one for a lower `context.version`, or replaying a log gives another state'
    const older = `version ${version}`
    warnOnce([
      `${newest} behaved like ${older} for every command: ${advice}. Otherwise generate commands that reach the new rule`,
    ])
  }
}

/** Applies the log, and returns the results and the state of each part. */
async function behaviourOf(replica: Replica, log: readonly unknown[]): Promise<unknown> {
  const results = await replica.applyAll(log)
  const parts = await splitSnapshot(concat(await replica.snapshot()))
  return [results, [...parts.values()].map(({ bytes }) => bytes)]
}
