// Test runners such as Jest give code a realm of its own, where errors of the system aren't `instanceof Error`.
import { fileURLToPath } from 'node:url'
import { afterEach, expect, it } from 'vitest'
import { cleanUp, root, run } from '../docs/samples.js'
import { tempDirectory } from '../../support/temp-directory.js'

afterEach(cleanUp)

it('a node starts on each durable store in another realm, and accepts commands cloned outside that realm', async () => {
  const directory = tempDirectory('realm-')
  const program = fileURLToPath(new URL('other-realm/main.mjs', import.meta.url))
  const args = ['--experimental-vm-modules', '--no-warnings', program, directory, root]
  expect(await run(root, args)).toEqual({ code: 0, printed: '[1,3,1,3]\n' })
})
