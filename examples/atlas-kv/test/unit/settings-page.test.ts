// Checks a rule that the settings page states in prose. `npm run lint` checks the page's table.
import { expect, it } from 'vitest'
import { variableOf } from '../../src/config/flags.js'

it("a setting's environment variable is its name in capitals, after ATLAS_", () => {
  expect(variableOf('data-dir')).toBe('ATLAS_DATA_DIR')
})
