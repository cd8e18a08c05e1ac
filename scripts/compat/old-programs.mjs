// Checks that programs written against earlier releases still work with the working tree's build: compares the types of
// all exports, then compiles and runs the frozen programs.
// With `--on-release`, it only runs each frozen program on its own release, which a new program must pass first.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { buildRelease, ROOT } from '../../test/integration/upgrade/release.mjs'
import { ACCEPTED_DIFFERENCES, UPGRADE_STEPS } from './old-programs/accepted-differences.mjs'
import { checkExports } from './old-programs/check-exports.mjs'
import { programsOf, runFrozen } from './old-programs/run-frozen.mjs'
import { exitUnlessCloned, RELEASES } from './old-releases.mjs'

const WAY_OUT = `Programs written against an earlier release must keep working. Keep the old form beside the new one,
make a new member optional, and don't edit a frozen program. With a maintainer's approval, add the break to
scripts/compat/old-programs/accepted-differences.mjs, together with a step in ${UPGRADE_STEPS}.`

const { values } = parseArgs({ options: { 'on-release': { type: 'boolean' } } })
exitUnlessCloned(RELEASES)

if (values['on-release']) {
  for (const release of RELEASES) checkPrograms(programsOf(release), { name: release, ...buildRelease(release) })
} else {
  for (const release of RELEASES) checkTypes(release)
  checkPrograms(RELEASES.flatMap(programsOf), { name: "today's build", folder: ROOT })
  if (process.exitCode === 1) console.error(`\n${WAY_OUT}`)
}

function checkTypes(release) {
  const accepted = ACCEPTED_DIFFERENCES[release] ?? []
  const upgradeSteps = readFileSync(join(ROOT, UPGRADE_STEPS), 'utf8')
  const folders = { release: buildRelease(release).folder, today: ROOT }
  const { exportCount, failures } = checkExports(folders, { accepted, upgradeSteps })
  report(`${exportCount} exports of ${release}, with ${accepted.length} accepted differences`, failures)
}

function checkPrograms(programs, { name, folder }) {
  report(`${programs.length} frozen programs on ${name}`, runFrozen(programs, folder))
}

function report(subject, failures) {
  if (failures.length === 0) return console.log(`ok: ${subject}`)
  console.error([`FAILED: ${subject}`, ...failures].join('\n'))
  process.exitCode = 1
}
