import { expect, test } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { upgradeLevelFormat } from './level-format.mjs'
import { buildRelease, FIRST_LEVEL_RELEASE } from './release.mjs'

test.runIf(has('gitHistory'))(
  'a LevelState can be rolled back until every member accepts format 2, and loses no write on the way',
  { timeout: 360_000 },
  async () => {
    const options = { directory: tempDirectory('helios-upgrade-'), earlier: buildRelease(FIRST_LEVEL_RELEASE).folder }
    expect(await upgradeLevelFormat(options)).toMatchObject({ lost: 0, doubled: 0, problems: [] })
  },
)
