// Test runners such as Jest give code a realm of its own, where errors of the system aren't `instanceof Error`.
// @module-tag slow
import { fileURLToPath } from 'node:url'
import { afterEach, expect, it } from 'vitest'
import { cleanUp, root, run } from '../docs/samples.js'
import { tempDirectory } from '../../support/temp-directory.js'

afterEach(cleanUp)

it('a node runs on each on-disk store inside a separate vm context, as under Jest, and accepts command objects created outside that context', async () => {
  const directory = tempDirectory('realm-')
  const program = fileURLToPath(new URL('other-realm/main.mjs', import.meta.url))
  const args = ['--experimental-vm-modules', '--no-warnings', program, directory, root]
  expect(await run(root, args)).toEqual({ code: 0, printed: '[1,3,1,3]\n' })
})
