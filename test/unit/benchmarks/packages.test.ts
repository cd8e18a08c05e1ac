// Packing a checkout for the benchmarks, with a stand-in for its pack script.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { importFrom, usePackages } from '../../../benchmarks/src/cluster/checkouts.js'
import { packageOf } from '../../../benchmarks/src/cluster/packages.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PACK_SCRIPT = `
import { execFileSync } from 'node:child_process'
import { cp, rm } from 'node:fs/promises'
process.chdir(process.argv[2])
await cp(new URL('../../dist', import.meta.url), 'package/dist', { recursive: true })
execFileSync('tar', ['-cf', 'package.tar', 'package'])
await rm('package', { recursive: true })
console.log('package.tar')
`

function checkoutWith(code: string): string {
  const checkout = tempDirectory('helios-checkout-')
  const files = {
    'package.json': JSON.stringify({ type: 'module', exports: { '.': { default: './dist/index.js' } } }),
    'dist/index.js': code,
    'node_modules/dependency': 'its own',
    'scripts/release/pack-library.mjs': PACK_SCRIPT,
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(checkout, path)), { recursive: true })
    writeFileSync(join(checkout, path), text)
  }
  return checkout
}

it.runIf(has('linux'))(
  'the benchmarks pack a checkout with its own dependencies, and again only after a change',
  { tags: 'slow' },
  () => {
    const checkout = checkoutWith('first')
    const cache = tempDirectory('helios-packed-')
    const progress: string[] = []
    const readPacked = (path: string) => {
      const folder = packageOf(checkout, (line) => progress.push(line), cache)
      return readFileSync(join(folder, path), 'utf8')
    }
    expect(readPacked('dist/index.js')).toBe('first')
    expect(readPacked('node_modules/dependency')).toBe('its own')
    expect(progress).toEqual([`packing ${checkout}`])

    writeFileSync(join(checkout, 'dist/index.js'), 'second')
    expect(readPacked('dist/index.js')).toBe('second')
  },
)

it("the benchmarks import a packed checkout from its package, not from the checkout's files", async () => {
  const checkout = checkoutWith("export const origin = 'checkout'")
  usePackages({ [checkout]: checkoutWith("export const origin = 'package'") })
  onTestFinished(() => usePackages({}))
  expect(await importFrom(checkout, '.')).toHaveProperty('origin', 'package')
})
