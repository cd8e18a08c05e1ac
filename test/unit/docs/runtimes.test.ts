// The table of runtimes comes from `npm run runtimes`, which runs by hand and before a release. Here: that it is about what that tries now.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

const file = (path: string): URL => new URL(`../../../${path}`, import.meta.url)

interface Tried {
  readonly name: string
  readonly version: string
}

it('the compatibility table has a row for each tested runtime and a column for each tested feature', async () => {
  const { FEATURES, RUNTIMES } = (await import(file('scripts/runtimes/list.mjs').href)) as {
    FEATURES: readonly Tried[]
    RUNTIMES: readonly Tried[]
  }
  const page = readFileSync(file('docs/reference/compatibility.md'), 'utf8')
  const [head = [], , ...rows] = page
    .slice(page.indexOf('<!-- by npm run runtimes -->'), page.indexOf('<!-- end -->'))
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .map((line) => line.split('|').map((cell) => cell.trim()))
  expect(head.slice(2, -1)).toEqual(FEATURES.map(({ name }) => name))
  expect(rows.map(([, name]) => name)).toEqual(RUNTIMES.map(({ name, version }) => `${name} ${version}`))
})

it('the oldest Node.js versions that package.json allows are among the tested runtimes', async () => {
  const { engines } = JSON.parse(readFileSync(file('package.json'), 'utf8')) as { engines: { node: string } }
  const oldest = engines.node.match(/\d+\.\d+\.\d+/g) ?? []
  const { RUNTIMES } = (await import(file('scripts/runtimes/list.mjs').href)) as { RUNTIMES: readonly Tried[] }
  expect(oldest.length).toBeGreaterThan(0)
  expect(RUNTIMES.map(({ version }) => version)).toEqual(expect.arrayContaining(oldest))
})
