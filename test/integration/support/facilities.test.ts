// What happens to a test whose facility is missing. An empty PATH stands for a machine without OpenSSL.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

beforeEach(() => void vi.stubEnv('PATH', tempDirectory()))
afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})

it('a missing facility is logged in a line that the reporter of npm test prints', () => {
  vi.stubEnv('REQUIRE_FACILITIES', undefined)
  const log = vi.spyOn(console, 'log').mockReturnValue()
  expect(has('openssl')).toBe(false)
  expect(log.mock.calls).toEqual([[expect.stringMatching(/^skipped: .*OpenSSL 3/)]])
})

it('a missing facility is an error with REQUIRE_FACILITIES=1', () => {
  vi.stubEnv('REQUIRE_FACILITIES', '1')
  expect(() => has('openssl')).toThrow(/forbids skipping .*OpenSSL 3/)
})
