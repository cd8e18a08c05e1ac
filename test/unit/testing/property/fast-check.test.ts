// fast-check is an optional peer dependency: users who don't use it needn't install it, and the others may have
// version 4 or 5.
import { createRequire } from 'node:module'
import * as fc5 from 'fast-check'
import * as fc4 from 'fast-check-4'
import { describe, expect, it } from 'vitest'
import { type FastCheck, fastCheckFor, runProperty } from '../../../../src/testing/base/fast-check.js'

describe('fast-check as an optional peer dependency', () => {
  it('if fast-check is missing, the error names the package, the caller and the install command', () => {
    const require = createRequire('/')
    const load = (name: string): unknown => require(name)
    expect(() => fastCheckFor('arbCluster', load)).toThrow(
      expect.objectContaining({
        code: 'RAFT_INVALID_OPTION',
        message: "arbCluster needs the package 'fast-check', which can't be loaded: npm install --save-dev fast-check",
        cause: expect.objectContaining({ code: 'MODULE_NOT_FOUND' }),
      }),
    )
  })

  it('if fast-check is installed but fails to load, the error advises version 4 and says what version 5 needs', () => {
    const load = (): never => {
      throw new SyntaxError('Cannot use import statement outside a module')
    }
    expect(() => fastCheckFor('arbCluster', load)).toThrow(/fast-check@4, because version 5 needs a test runner/)
  })
})

describe.each([
  { version: 4, fc: fc4 as unknown as FastCheck },
  { version: 5, fc: fc5 },
])('runProperty on fast-check $version', ({ fc }) => {
  it('a failing property resolves with its smallest counterexample and its error', async () => {
    const property = fc.asyncProperty(fc.nat(), async (number) => {
      if (number >= 3) throw new Error(`${number} is too large`)
    })
    expect(await runProperty(fc, property, { seed: 1 })).toMatchObject({
      failed: true,
      counterexample: [3],
      errorInstance: new Error('3 is too large'),
    })
  })

  it('a passing property resolves with the number of its runs', async () => {
    const property = fc.asyncProperty(fc.nat(), async (number) => number >= 0)
    expect(await runProperty(fc, property, { seed: 1, numRuns: 7 })).toMatchObject({ failed: false, numRuns: 7 })
  })
})
