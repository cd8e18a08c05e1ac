// Conformance cases for a state machine that uses a database, but has no valid `disk` property. After each restart, a
// node replays its log into such a state machine, even if the database already holds those commands.
import { isDeepStrictEqual } from 'node:util'
import { textOf } from '../../base/errors.js'
import { type Contrast, printPair } from '../states/difference.js'
import { warnOnce } from '../states/warn-once.js'
import { DISK_GUIDE, DiskViolation } from './state-machine-disks.js'
import type { StateMachineFixture } from './state-machine-fixture.js'
import { rule, type StateMachineCase } from './state-machine-rule.js'

const BEFORE_AND_AFTER: Contrast = (one, other) => `was ${one}, and is ${other}`
const AFTER_RESTART: Contrast = (one, other) =>
  `${BEFORE_AND_AFTER(one, other)} after a restart, which applies the commands again`

export const RESTART_CASES: readonly StateMachineCase[] = [
  {
    name: 'disk, if present: it has the methods open, commit and close',
    body: async (fixture) => {
      const { ignoredDisks } = await fixture.traits()
      const mistake = ignoredDisks.find(({ isMistake }) => isMistake)
      if (mistake !== undefined) throw new Error(`${mistake.text}. See ${DISK_GUIDE}`)
      warnOnce(ignoredDisks.map(({ text }) => text))
    },
  },
  rule({
    name: 'replaying the log after a restart in the same folder gives the same results and state',
    contract: 'after a restart, a state machine without `disk` gets every command since the last snapshot again',
    appliesTo: ({ readsFolder, hasDisk, hasDiskParts }) => readsFolder && (!hasDisk || hasDiskParts),
    input: (fixture) => fixture.log(),
    body: async (fixture, log) => {
      const problem = await findReplayProblem(fixture, log)
      if (problem === null) return
      const who = (await fixture.traits()).hasDiskParts ? 'Each part' : 'A state machine'
      throw new Error(
        `${problem}. ${who} that keeps its state in a database needs a \`disk\`, with which the node skips the ` +
          `committed commands and remembers their results: see ${DISK_GUIDE}`,
      )
    },
  }),
]

async function findReplayProblem(fixture: StateMachineFixture, log: readonly unknown[]): Promise<string | null> {
  const replica = await fixture.create()
  const twin = await fixture.create()
  const firstIndex = replica.lastApplied + 1
  const results = await replica.applyAll(log)
  const state = await replica.state()
  // Skip a state machine that isn't deterministic: other cases report that with a more precise message.
  if (!isDeepStrictEqual([results, state], [await twin.applyAll(log), await twin.state()])) return null
  await replica.commit()
  let replayed: ReadonlyMap<number, unknown>
  try {
    replayed = await replica.restart({ isSameObject: false })
  } catch (error) {
    if (error instanceof DiskViolation) throw error
    const release =
      'if the earlier instance still holds the folder, release it in `Symbol.asyncDispose` or the option `cleanup`'
    return `the restart failed with '${textOf(error)}' (${release})`
  }
  const difference = await fixture.stateDifference([state, await replica.state()], AFTER_RESTART)
  if (difference !== null) return difference
  for (const [index, result] of replayed) {
    const first = results[index - firstIndex]
    if (isDeepStrictEqual(result, first)) continue
    const change = `the result of command ${index - firstIndex + 1} ${BEFORE_AND_AFTER(...printPair([first, result]))}`
    return `${change} when it is replayed after a restart, so a session that retries it gets the wrong result. Storing the index and skipping old entries is not enough`
  }
  return null
}
