// Conformance cases that compare a state machine with its previous release. During a deployment both run in one
// cluster, and only the previous release can tell what the rules and the snapshot format of its version were.
import { textOf } from '../../errors.js'
import { refuse } from '../../option-checks.js'
import { streamOf } from './state-machine-replica.js'
import { type Fixture, MANUAL, type StateMachineCase } from './state-machine-rule.js'

type Log = readonly unknown[]

const CONTRACT = 'until the version rises, nodes of both releases apply one log and send each other snapshots'
const KEEP_RULE = 'raise `version` for a new rule, and keep the old one for a lower `context.version`'
const WRITE_OLD = '`snapshot({ version })` must write the old format until the version rises'
const READ_OLD = '`restore` must read the old format too'

export const RELEASE_CASES: readonly StateMachineCase[] = [
  releaseCase('both releases give the same results and digests', async (fixture, { log }, version) => {
    const current = await fixture.create({ ...MANUAL, version })
    const previous = await fixture.create({ ...MANUAL, version, isPrevious: true })
    for (const [at, command] of log.entries()) {
      const results = [await current.apply(command), await previous.apply(command)] as const
      await withAdvice(`, as in the previous release: ${KEEP_RULE}`, async () => {
        fixture.expectEqual(`at version ${version}, the result of command ${at + 1}`, ...results)
      })
    }
    const digests = [await current.digest(), await previous.digest()] as const
    if (digests.includes(undefined)) return
    await withAdvice(`, as in the previous release: ${KEEP_RULE}, also in \`digest\``, async () => {
      fixture.expectEqual(`at version ${version}, the digest`, ...digests)
    })
  }),
  releaseCase('each release restores the snapshots of the other', async (fixture, { log, next }, version) => {
    // The current release goes first, because the first replica proposes, and only it refuses newer commands.
    for (const isFromPrevious of [false, true]) {
      const source = await fixture.applied(log, { ...MANUAL, version, isPrevious: isFromPrevious })
      const [chunks, { position }] = [await source.snapshot(), source]
      const results = await source.applyAll(next)
      const target = await fixture.create({ ...MANUAL, version, isPrevious: !isFromPrevious, isLagging: true })
      const [reader, writer] = isFromPrevious ? ['this', 'the previous'] : ['the previous', 'this']
      const what = `${reader} release restored a snapshot that ${writer} release took at version ${version}`
      await withAdvice(`, when ${what}: ${isFromPrevious ? READ_OLD : WRITE_OLD}`, async () => {
        await target.restore(streamOf(chunks), position)
        fixture.expectEqual('the list of later results', await target.applyAll(next), results)
      })
      await fixture.release(source)
      await fixture.release(target)
    }
  }),
]

function releaseCase(
  name: string,
  body: (fixture: Fixture, input: { readonly log: Log; readonly next: Log }, version: number) => Promise<void>,
): StateMachineCase {
  return {
    name: `previous, if given: ${name}`,
    body: async (fixture) => {
      const previous = await fixture.previousTraits()
      if (previous === null) return
      const { newestVersion, isCombined } = await fixture.traits()
      if (isCombined || previous.isCombined) refuse("`previous` doesn't work with `combine`: test each part alone")
      const version = previous.newestVersion
      if (version > newestVersion)
        refuse(`\`previous\` has version ${version}, which is newer than ${newestVersion}: swap the two factories`)
      const input = fixture.fc.record({ log: fixture.longLog(), next: fixture.log() })
      await fixture.check({ contract: CONTRACT, hasUpgrades: false }, input, (logs) => body(fixture, logs, version))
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
